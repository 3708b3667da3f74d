#include "scheduler/search/unused_memory.h"

#include <cstddef>

namespace blixard::scheduler {

std::optional<int64_t> UnusedMemory::Find(const std::shared_ptr<const LoadSummary>& summary,
                                          NodeId node) {
  if (!list_) return std::nullopt;
  if (summary_ != summary) {
    summary_ = summary;
    sums_.clear();
  }
  const auto id = static_cast<size_t>(node);
  if (id >= sums_.size()) sums_.resize(id + 1);
  if (!sums_[id]) {
    int64_t sum = 0;
    list_(node, [&](const Guest& guest) { sum += guest.FindUnusedMib(*summary); });
    sums_[id] = sum;
  }
  return sums_[id];
}

void UnusedMemory::Count(NodeId node, const Guest& guest, int32_t sign) {
  const auto id = static_cast<size_t>(node);
  if (id >= sums_.size()) return;
  if (std::optional<int64_t>& sum = sums_[id]) *sum += sign * guest.FindUnusedMib(*summary_);
}

void UnusedMemory::Invalidate(NodeId node) {
  if (const auto id = static_cast<size_t>(node); id < sums_.size()) sums_[id].reset();
}

int64_t UnusedMemory::Guest::FindUsedMib(const LoadSummary& summary) const {
  if (is_stopped) return 0;
  const uint32_t measured = summary.FindLoad(id)[1];
  return measured != 0 ? measured : booked_mib;
}

}  // namespace blixard::scheduler
