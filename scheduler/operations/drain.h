// Plans to move chosen VMs, and takes tied VMs along where affinity demands it. Both functions
// change nothing and cost O(vms), which must include the VMs to move and all that are tied to them.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_DRAIN_H_
#define BLIXARD_SCHEDULER_OPERATIONS_DRAIN_H_

#include <cstddef>

#include "absl/types/span.h"
#include "scheduler/operations/evacuation_plan.h"
#include "scheduler/operations/relocation.h"
#include "scheduler/operations/resident_vm.h"
#include "scheduler/search/engine.h"

namespace blixard::scheduler {

// Moves `vms[vm]` to `target`, or to the best node if that is kNoNode.
Relocation PlanMigration(Engine& engine, absl::Span<const ResidentVm> vms, size_t vm,
                         NodeId target);

// Moves or stops the node's VMs, largest first, as if it were cordoned. A VM that cannot leave by
// its own strategy gets `fallback`.
DrainPlan PlanDrain(Engine& engine, absl::Span<const ResidentVm> vms, NodeId node,
                    EvictionStrategy fallback = EvictionStrategy::kMigrate);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_DRAIN_H_
