// Best-first search of the NodeTree.
#ifndef BLIXARD_SCHEDULER_SEARCH_TREE_SEARCH_H_
#define BLIXARD_SCHEDULER_SEARCH_TREE_SEARCH_H_

#include <optional>

#include "scheduler/index/node_set.h"
#include "scheduler/search/candidate.h"
#include "scheduler/search/query.h"

namespace blixard::scheduler {

struct TreeSearchOptions {
  // Stricter than the query's, and met by every member of the set that fits. Null: the query's.
  const Thresholds* thresholds = nullptr;
  size_t max_misses = SIZE_MAX;  // gives up after rejecting this many promising nodes
  float cutoff = kInfeasible;    // ignores the nodes whose base score is above this
};

// Returns the best member of `set`, ignoring soft constraints; its row is kNoRow if none fits.
// Gives up and returns nullopt once it has cost about as much as a scan. That happens when most of
// the promising nodes are not in `set`.
std::optional<Candidate> SearchTree(const Query& query, const NodeSet& set,
                                    const TreeSearchOptions& options = {});

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SEARCH_TREE_SEARCH_H_
