// Decides which nodes are listed as overloaded. Only the leader has samples, so it logs the changes
// of NodeRecord.overload, and every replica lists the problem from there.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LEADER_OVERLOAD_MARKS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LEADER_OVERLOAD_MARKS_H_

#include <set>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "raft/core/types.h"
#include "scheduler/operations/node_loads.h"
#include "scheduler/operations/rebalance_plan.h"
#include "scheduler/replicated/planned/planned_state.h"

namespace blixard::scheduler {

// What one round of the balancer has found. Owns only the set.
struct OverloadFindings {
  absl::Span<const Overload> overloads{};
  const RebalancePlan* plan = nullptr;  // null if the balancer is off or waits
  absl::string_view waiting_for{};
  std::set<NodeId> awaiting_samples{};  // these keep their marks
};

// Returns bodies of RequestOp::kLifecycle that are valid only in `term`.
std::vector<std::string> ListOverloadChanges(const PlannedState& state,
                                             const OverloadFindings& findings, raft::Term term);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_LEADER_OVERLOAD_MARKS_H_
