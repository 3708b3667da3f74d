// The search behind the goal balance.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_BALANCE_SEARCH_H_
#define BLIXARD_SCHEDULER_OPERATIONS_BALANCE_SEARCH_H_

#include <cstddef>

#include "scheduler/operations/draft.h"

namespace blixard::scheduler {

// The population standard deviation of the schedulable nodes' load, in percentage points. A node's
// load is the mean of its allocated shares of vCPU and memory.
double ComputeLoadDeviation(const Draft& draft);

// Extends the draft to at most `max_moves` moves in all. Every step lowers the deviation. Returns
// false if the work ran out.
bool ImproveBalance(Draft& draft, size_t max_moves);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_BALANCE_SEARCH_H_
