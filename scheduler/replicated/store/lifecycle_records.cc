#include "scheduler/replicated/store/lifecycle_records.h"

namespace blixard::scheduler {

const stored::Record* LifecycleRecords::Find(RecordKind kind, uint64_t id) const {
  const auto page = pages_.find({kind, id / kPageSize});
  if (page == pages_.end()) return nullptr;
  const SharedRecord& record = (*page->second)[id % kPageSize];
  return record ? &record->value : nullptr;
}

SharedRecord LifecycleRecords::Replace(RecordKind kind, uint64_t id, SharedRecord record) {
  const auto [slot, is_new] = pages_.try_emplace({kind, id / kPageSize});
  const auto page = is_new ? std::make_shared<Page>() : std::make_shared<Page>(*slot->second);
  record.swap((*page)[id % kPageSize]);
  slot->second = page;
  if (*page == Page{}) pages_.erase(slot);
  return record;
}

uint64_t LifecycleRecords::FindLastId(RecordKind kind) const {
  auto page = pages_.upper_bound({kind, UINT64_MAX});
  if (page == pages_.begin() || (--page)->first.first != kind) return 0;
  uint64_t slot = kPageSize - 1;
  while ((*page->second)[slot] == nullptr) --slot;  // no page is empty
  return page->first.second * kPageSize + slot;
}

void LifecycleRecords::Scan(RecordKind kind, uint64_t first_id,
                            absl::FunctionRef<bool(const stored::Record&)> visit) const {
  for (auto page = pages_.lower_bound({kind, first_id / kPageSize});
       page != pages_.end() && page->first.first == kind; ++page) {
    for (const SharedRecord& record : *page->second) {
      if (record && record->value.id() >= first_id && !visit(record->value)) return;
    }
  }
}

void LifecycleRecords::ForEach(absl::FunctionRef<void(const LifecycleRecord&)> visit) const {
  for (const auto& [key, page] : pages_) {
    for (const SharedRecord& record : *page) {
      if (record) visit(*record);
    }
  }
}

}  // namespace blixard::scheduler
