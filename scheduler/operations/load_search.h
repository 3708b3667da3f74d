// Lowers the overload score (node_loads.h) with few moves.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_LOAD_SEARCH_H_
#define BLIXARD_SCHEDULER_OPERATIONS_LOAD_SEARCH_H_

#include "scheduler/operations/draft.h"
#include "scheduler/operations/rebalance_plan.h"

namespace blixard::scheduler {

// Appends moves to `draft`, which must be balancing and have none, and fills in the measure, the
// gains, the stuck nodes and `is_truncated` of `plan`.
void RelieveOverload(Draft& draft, const RebalanceOptions& options, RebalancePlan& plan);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_LOAD_SEARCH_H_
