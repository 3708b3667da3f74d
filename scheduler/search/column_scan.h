// A linear search, which bounds the cost of a decision when the tree does not help.
#ifndef BLIXARD_SCHEDULER_SEARCH_COLUMN_SCAN_H_
#define BLIXARD_SCHEDULER_SEARCH_COLUMN_SCAN_H_

#include "scheduler/index/node_set.h"
#include "scheduler/search/candidate.h"
#include "scheduler/search/query.h"

namespace blixard::scheduler {

// Returns the best member of `set`, ignoring soft constraints; its row is kNoRow if none fits.
Candidate ScanColumns(const Query& query, const NodeSet& set);

// The same for a set that lacks the fleet's tightest fits. Nodes that most requests cannot use keep
// their gaps, and a search of the tree would have to reject them one by one. So this scores the
// set's few members with the least free vCPU, and searches the tree only above them.
Candidate ScanTightFits(const Query& query, const NodeSet& set, const Thresholds& thresholds);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SEARCH_COLUMN_SCAN_H_
