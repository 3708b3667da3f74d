// The number of a group's members in each topology domain.
#ifndef BLIXARD_SCHEDULER_STATE_DOMAIN_COUNTS_H_
#define BLIXARD_SCHEDULER_STATE_DOMAIN_COUNTS_H_

#include <cstddef>
#include <cstdint>

#include "absl/container/inlined_vector.h"
#include "memory_optimization/flat_map.h"

namespace blixard::scheduler {

// Copyable. Not thread-safe.
class DomainCounts {
 public:
  void Add(uint32_t domain, int32_t members);

  uint32_t at(uint32_t domain) const {
    const auto found = occupied_.find(domain);
    return found == occupied_.end() ? 0 : found->second;
  }
  // Domains with at least one member. The order is unspecified.
  const memory::FlatMap<uint32_t, uint32_t>& occupied() const { return occupied_; }

  // The lowest count of any domain above `count`, or 0 if there is none.
  uint32_t NextCountAbove(uint32_t count) const;
  // The highest count of any domain below `count`, or 0 if there is none.
  uint32_t NextCountBelow(uint32_t count) const;
  // The lowest count in a topology of `domains` domains.
  uint32_t Minimum(size_t domains) const {
    return occupied_.size() < domains ? 0 : NextCountAbove(0);
  }

 private:
  struct Bucket {
    uint32_t count = 0;
    int32_t domains = 0;
  };

  void AddToHistogram(const Bucket& change);

  memory::FlatMap<uint32_t, uint32_t> occupied_;
  absl::InlinedVector<Bucket, 4> histogram_;  // sorted by count
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_STATE_DOMAIN_COUNTS_H_
