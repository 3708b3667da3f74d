// The nodes that other VMs should avoid, so that required affinity groups can grow.
//
// A group claims up to kNodesPerGroup nodes of its domain: all of a typical rack, but little of a
// zone. Claims start at the highest row, because packing fills the lowest rows first.
#ifndef BLIXARD_SCHEDULER_STATE_HEADROOM_H_
#define BLIXARD_SCHEDULER_STATE_HEADROOM_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/types/span.h"
#include "scheduler/state/node_partition.h"

namespace blixard::scheduler {

// Copyable. Not thread-safe.
class Headroom {
 public:
  static constexpr size_t kNodesPerGroup = 32;

  // Some of the groups in one domain, which are numbered from 0.
  struct Groups {
    size_t first = 0;
    size_t count = 0;
  };

  // Each adds claims if `sign` is 1, and removes them if it is -1. The rows of `domain` must not
  // change in between.
  void ClaimNode(size_t row, int32_t sign);
  void ClaimInDomain(absl::Span<const NodePartition::Word> domain, const Groups& groups,
                     int32_t sign);

  bool Contains(size_t row) const { return row < claims_.size() && claims_[row] > 0; }
  size_t size() const { return size_; }
  // A bitmap of the claimed rows. It may end before the fleet's last row.
  absl::Span<const uint64_t> words() const { return words_; }

 private:
  std::vector<int32_t> claims_;  // by row
  std::vector<uint64_t> words_;
  size_t size_ = 0;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_STATE_HEADROOM_H_
