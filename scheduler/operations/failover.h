// Checks whether the cluster can absorb the loss of any one node, rack or zone.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_FAILOVER_H_
#define BLIXARD_SCHEDULER_OPERATIONS_FAILOVER_H_

#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "scheduler/operations/evacuation_plan.h"
#include "scheduler/operations/resident_vm.h"
#include "scheduler/search/engine.h"

namespace blixard::scheduler {

// For each value of the node label `label`, or each node if it is empty: takes those nodes out of
// service and moves their VMs by PackLostVms. Pinned VMs are always left over, and nodes without
// the label are never lost. An absorbed loss is proven by that packing, or by SpareNodes; a better
// packing may exist for one that is not. `on_last_resort` gets the ID of each VM that fits only
// such a node.
//
// Returns the domains by name, or kCancelled once `is_cancelled` returns true. Changes nothing.
absl::StatusOr<std::vector<DomainLoss>> PlanFailover(
    Engine& engine, absl::Span<const ResidentVm> vms, absl::string_view label,
    absl::FunctionRef<bool()> is_cancelled,
    absl::FunctionRef<void(uint64_t)> on_last_resort = [](uint64_t) {});

// The moves of that check for the loss of `nodes`, whose VMs are `vms`. Changes nothing.
RecoveryPlan PlanRecovery(Engine& engine, absl::Span<const NodeId> nodes,
                          absl::Span<const ResidentVm> vms);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_FAILOVER_H_
