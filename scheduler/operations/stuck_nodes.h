// Explains why the search of RebalanceGoal::kLoad has left nodes overloaded.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_STUCK_NODES_H_
#define BLIXARD_SCHEDULER_OPERATIONS_STUCK_NODES_H_

#include <vector>

#include "absl/types/span.h"
#include "scheduler/operations/draft.h"
#include "scheduler/operations/node_loads.h"
#include "scheduler/operations/rebalance_plan.h"

namespace blixard::scheduler {

// The one reason that leaves no doubt about the direct moves, whose obstacles are listed too.
inline constexpr char kChainsCutShort[] = "the search for VMs that could make room was cut short";

// Returns those of `overloads` that no move of the draft leaves. `unfinished` has, by row, null or
// the reason why the search has not tried everything. Scans the nodes once for each of the others.
std::vector<StuckNode> ExplainStuckNodes(Draft& draft, absl::Span<const Overload> overloads,
                                         absl::Span<const char* const> unfinished);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_STUCK_NODES_H_
