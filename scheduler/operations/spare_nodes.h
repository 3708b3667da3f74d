// Proves that every packing of some lost VMs succeeds, at a fraction of the cost of one.
//
// A VM finds no node only if the VMs before it have blocked each of its feasible nodes, and each
// of them lands on one node. So it is safe if blocking them all takes more VMs than there are. That
// holds in any order and under any policy, so it also holds for PackLostVms and for the recovery.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_SPARE_NODES_H_
#define BLIXARD_SCHEDULER_OPERATIONS_SPARE_NODES_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/types/span.h"
#include "scheduler/operations/resident_vm.h"
#include "scheduler/search/engine.h"

namespace blixard::scheduler {

// Not thread-safe.
class SpareNodes {
 public:
  // Picks the nodes with the most free capacity. O(nodes). `engine` must outlive it.
  explicit SpareNodes(Engine& engine);

  // True if each of `vms`, whose nodes are unavailable, fits wherever the others go, and needs no
  // node of last resort. False proves nothing. Changes nothing.
  bool SurelyAbsorb(absl::Span<const ResidentVm* const> vms);

 private:
  bool InteractBeyondNodes(absl::Span<const ResidentVm* const> vms) const;
  void SumLargest(absl::Span<const ResidentVm* const> vms);
  bool CannotBeBlocked(const ResidentVm& vm, size_t others);
  size_t CountToBlock(const Demand& demand, size_t row) const;

  Engine& engine_;
  std::vector<uint32_t> rows_;  // the most free capacity first
  // By dimension: [i] is the sum of the i + 1 largest amounts among the lost VMs.
  std::array<std::vector<int64_t>, kDimensions.size()> sums_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_SPARE_NODES_H_
