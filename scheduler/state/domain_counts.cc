#include "scheduler/state/domain_counts.h"

#include <algorithm>

namespace blixard::scheduler {

void DomainCounts::Add(uint32_t domain, int32_t members) {
  const auto entry = occupied_.try_emplace(domain, 0).first;
  AddToHistogram({.count = entry->second, .domains = -1});
  entry->second += static_cast<uint32_t>(members);
  AddToHistogram({.count = entry->second, .domains = 1});
  if (entry->second == 0) occupied_.erase(entry);
}

uint32_t DomainCounts::NextCountAbove(uint32_t count) const {
  const auto next = std::ranges::upper_bound(histogram_, count, {}, &Bucket::count);
  return next == histogram_.end() ? 0 : next->count;
}

uint32_t DomainCounts::NextCountBelow(uint32_t count) const {
  const auto next = std::ranges::lower_bound(histogram_, count, {}, &Bucket::count);
  return next == histogram_.begin() ? 0 : (next - 1)->count;
}

void DomainCounts::AddToHistogram(const Bucket& change) {
  if (change.count == 0) return;
  const auto bucket = std::ranges::lower_bound(histogram_, change.count, {}, &Bucket::count);
  if (bucket == histogram_.end() || bucket->count != change.count) {
    histogram_.insert(bucket, change);
    return;
  }
  bucket->domains += change.domains;
  if (bucket->domains == 0) histogram_.erase(bucket);
}

}  // namespace blixard::scheduler
