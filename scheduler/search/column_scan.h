// A linear search, which bounds the cost of a decision when the tree does not help.
#ifndef BLIXARD_SCHEDULER_SEARCH_COLUMN_SCAN_H_
#define BLIXARD_SCHEDULER_SEARCH_COLUMN_SCAN_H_

#include "scheduler/index/node_set.h"
#include "scheduler/search/candidate.h"
#include "scheduler/search/query.h"

namespace blixard::scheduler {

// Returns the best member of `set`, ignoring soft constraints; its row is kNoRow if none fits.
Candidate ScanColumns(const Query& query, const NodeSet& set);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SEARCH_COLUMN_SCAN_H_
