// The search behind the goals consolidate and defragment.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_PACKING_SEARCH_H_
#define BLIXARD_SCHEDULER_OPERATIONS_PACKING_SEARCH_H_

#include <cstddef>

#include "scheduler/operations/draft.h"
#include "scheduler/operations/packing_goals.h"

namespace blixard::scheduler {

// Extends the draft to at most `max_moves` moves in all. Adds none unless they raise the measure.
// Returns false if the work ran out before one pass was complete.
bool ImprovePacking(Draft& draft, PackingGoal& goal, size_t max_moves);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_PACKING_SEARCH_H_
