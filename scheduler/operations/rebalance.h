// Plans migrations that repair violated group rules and then improve one goal.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_REBALANCE_H_
#define BLIXARD_SCHEDULER_OPERATIONS_REBALANCE_H_

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "scheduler/operations/rebalance_plan.h"
#include "scheduler/operations/resident_vm.h"
#include "scheduler/search/engine.h"

namespace blixard::scheduler {

// Every step passes PlanRelocation once the earlier steps have finished. A plan with moves strictly
// reduces the violations, or else strictly improves the measure, so repeated runs converge. For
// kLoad, it may instead end a shortage of memory, restore a preferred rule, or make room for the
// next run.
//
// Deterministic. Works on a copy of the engine's ledger. Errors: kInvalidArgument for an invalid
// `large_vm` or `load`; kCancelled once `is_cancelled` returns true.
absl::StatusOr<RebalancePlan> PlanRebalance(const Engine& engine, absl::Span<const ResidentVm> vms,
                                            const RebalanceOptions& options,
                                            absl::FunctionRef<bool()> is_cancelled);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_REBALANCE_H_
