// Explains what the placement planner would do.
#ifndef BLIXARD_SCHEDULER_PLANNERS_EXPLAIN_H_
#define BLIXARD_SCHEDULER_PLANNERS_EXPLAIN_H_

#include <cstddef>
#include <string>
#include <vector>

#include "scheduler/model/custom_score.h"
#include "scheduler/model/refusal.h"
#include "scheduler/search/engine.h"
#include "scheduler/search/query.h"
#include "scheduler/state/transaction.h"

namespace blixard::scheduler {

// Counts every node under the first reason that rejects it. Exact. Finding the node that is closest
// to fitting costs more than the counts.
enum class Nearest : uint8_t { kFind, kSkip };
Refusal CountReasons(Engine& engine, const Claim& claim, Nearest nearest = Nearest::kFind);

// Without the nodes that the VM may not use however empty they are. What the rest lack says more
// than how many others there are.
Refusal AmongEligibleNodes(Refusal refusal);

Misfit MostCommonReason(const Refusal& refusal);

// Empty unless `reason` concerns a pool, CPU feature or exclusion, or a named filter has rejected a
// node. That is named even beside another `reason`, because its nodes would otherwise have fit.
std::string DescribeMainFilter(const Refusal& refusal, Misfit reason);

struct RankedNode {
  NodeId node = kNoNode;
  float score = 0;
};

// Runs the real search and rolls it back on destruction, so the scores are those that a placement
// would see. Nothing else may use the engine meanwhile.
class Explanation {
 public:
  // `claim` must outlive this object. `node` is the one that the request names, if any.
  Explanation(Engine& engine, const Claim& claim, NodeId node = kNoNode);

  // Up to `count` nodes that fit: the one that a placement would get, then the others by score.
  // O(nodes).
  std::vector<RankedNode> BestNodes(size_t count) const;

  const Query& query() const { return query_; }

 private:
  Transaction transaction_;
  const NodeId chosen_;
  const Query query_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_PLANNERS_EXPLAIN_H_
