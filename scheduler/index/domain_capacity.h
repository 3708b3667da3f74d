// The free capacity of each domain of a label, such as each rack.
#ifndef BLIXARD_SCHEDULER_INDEX_DOMAIN_CAPACITY_H_
#define BLIXARD_SCHEDULER_INDEX_DOMAIN_CAPACITY_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/types/span.h"
#include "scheduler/state/groups.h"
#include "scheduler/state/ledger.h"
#include "scheduler/state/node_partition.h"

namespace blixard::scheduler {

// Not thread-safe.
class DomainCapacity {
 public:
  // vCPU, memory and disk in the order of kDimensions, then thousandths of GPUs.
  using Amounts = std::array<int64_t, 4>;

  // Catches up with the ledger. Returns the number of rows read.
  size_t Sync(const Ledger& ledger, const GroupTable::TopologyView& topology);

  // The totals of the uncordoned nodes, by domain.
  absl::Span<const Amounts> free() const { return free_; }

  size_t ComputeBytes() const {
    return shares_.capacity() * sizeof(Share) + free_.capacity() * sizeof(Amounts);
  }

 private:
  struct Share {
    uint32_t domain = NodePartition::kNoDomain;
    std::array<int32_t, 4> free{};
  };

  void Add(const Share& share, int64_t sign);

  std::vector<Share> shares_;  // by row: what it has added to free_
  std::vector<Amounts> free_;
  uint64_t topology_serial_ = 0;
  uint64_t changes_seen_ = 0;
  uint64_t node_changes_seen_ = 0;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_INDEX_DOMAIN_CAPACITY_H_
