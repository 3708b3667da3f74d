#include "scheduler/planners/explain.h"

#include <algorithm>
#include <cstdint>
#include <tuple>

#include "scheduler/index/set_kernels.h"
#include "scheduler/search/select_node.h"

namespace blixard::scheduler {
namespace {

bool IsCapacity(Misfit reason) { return reason >= Misfit::kVcpu && reason <= Misfit::kDisk; }

void FindNearest(const Query& query, NodeSet too_full, Refusal& refusal) {
  // An overcommitted node that is physically too small may lack no free amount at all.
  for (const auto& [constraint, reason] : query.constraints().hard()) {
    if (IsCapacity(reason) && constraint->stage() == Constraint::Stage::kPrefilter) {
      too_full = constraint->Keep(too_full, 0);
    }
  }
  if (too_full.count == 0) return;
  const Engine& engine = query.engine();
  const Resources& want = query.constraints().claim().demand.resources;
  const size_t row = FindSmallestShortfall(too_full, engine.index.columns(), want);
  refusal.nearest = Fleet::IdOfRow(row);
  for (size_t i = 0; i < kDimensions.size(); ++i) {
    const double wanted = want.*kDimensions[i].amount;
    const double free = engine.ledger.fleet().room(row).free[i];
    if (wanted > 0 && wanted > free) refusal.lacks += (wanted - free) / wanted;
  }
}

}  // namespace

Refusal CountReasons(Engine& engine, const Claim& claim, Nearest nearest) {
  const Query query(engine, claim);
  Refusal refusal = {.nodes = static_cast<uint32_t>(engine.ledger.fleet().size())};
  const auto count = [&](Misfit reason, size_t nodes) {
    refusal.reasons[static_cast<size_t>(reason)] += static_cast<uint32_t>(nodes);
  };
  NodeSet left = engine.index.schedulable();
  count(Misfit::kCordoned, refusal.nodes - left.count);
  NodeSet before_capacity;
  NodeSet after_capacity;
  for (const auto& [constraint, reason] : query.constraints().hard()) {
    if (left.count == 0) break;
    const NodeSet kept = constraint->Keep(left, 0);
    count(reason, left.count - kept.count);
    if (IsCapacity(reason) && before_capacity.count == 0) before_capacity = left;
    if (IsCapacity(reason)) after_capacity = kept;
    left = kept;
    engine.work += left.words.size() / 32;
  }
  count(Misfit::kNone, left.count);
  if (nearest == Nearest::kFind && after_capacity.count < before_capacity.count) {
    FindNearest(query, Subtract(before_capacity, after_capacity.words, engine.scratch), refusal);
    engine.work += left.words.size() / 2;
  }
  return refusal;
}

Misfit MostCommonReason(const Refusal& refusal) {
  return static_cast<Misfit>(std::ranges::max_element(refusal.reasons) - refusal.reasons.begin());
}

Explanation::Explanation(Engine& engine, const Claim& claim, NodeId node)
    : transaction_(engine.journal),
      chosen_(node != kNoNode ? node : SelectNode(engine, transaction_, claim)),
      query_(engine, claim) {}

std::vector<RankedNode> Explanation::BestNodes(size_t count) const {
  std::vector<RankedNode> nodes;
  if (count == 0 || chosen_ == kNoNode) return nodes;
  query_.engine().index.schedulable().ForEach([&](size_t row) {
    if (query_.constraints().FindViolated(row) != nullptr) return;
    nodes.push_back({.node = Fleet::IdOfRow(row), .score = query_.Score(row)});
  });
  const auto end = nodes.begin() + static_cast<std::ptrdiff_t>(std::min(count, nodes.size()));
  std::ranges::partial_sort(nodes, end, {}, [&](const RankedNode& each) {
    return std::tuple(each.node != chosen_, each.score, each.node);
  });
  nodes.erase(end, nodes.end());
  return nodes;
}

}  // namespace blixard::scheduler
