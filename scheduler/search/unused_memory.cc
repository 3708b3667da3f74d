#include "scheduler/search/unused_memory.h"

#include <algorithm>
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
    for (const Guest& guest : list_(node)) sum += ComputeUnused(guest);
    sums_[id] = sum;
  }
  return sums_[id];
}

void UnusedMemory::Count(NodeId node, const Guest& guest, int32_t sign) {
  const auto id = static_cast<size_t>(node);
  if (id >= sums_.size()) return;
  if (std::optional<int64_t>& sum = sums_[id]) *sum += sign * ComputeUnused(guest);
}

void UnusedMemory::Invalidate(NodeId node) {
  if (const auto id = static_cast<size_t>(node); id < sums_.size()) sums_[id].reset();
}

int64_t UnusedMemory::ComputeUnused(const Guest& guest) const {
  if (guest.is_stopped) return guest.booked_mib;
  const uint32_t used = summary_->FindLoad(guest.id)[1];
  return used == 0 ? 0 : guest.booked_mib - std::min(used, guest.booked_mib);
}

}  // namespace blixard::scheduler
