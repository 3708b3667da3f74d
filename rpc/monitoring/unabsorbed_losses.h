// Finds the nodes whose VMs could not all be recovered, by the plan of `cluster capacity`.
#ifndef BLIXARD_RPC_MONITORING_UNABSORBED_LOSSES_H_
#define BLIXARD_RPC_MONITORING_UNABSORBED_LOSSES_H_

#include "absl/functional/function_ref.h"
#include "rpc/monitoring/problem_list.h"
#include "scheduler/replicated/leader/placement_planner.h"

namespace blixard::rpc {

// Ignores VMs that are stopped or may not move, since no reserve is meant for them, and nodes that
// have failed already. Plans on a copy of the state. Returns nothing once it is cancelled.
ProblemList FindUnabsorbedLosses(const scheduler::PlacementPlanner& planner,
                                 absl::FunctionRef<bool()> is_cancelled);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_MONITORING_UNABSORBED_LOSSES_H_
