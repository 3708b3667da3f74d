#include "scheduler/search/select_node.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "absl/types/span.h"
#include "scheduler/index/set_kernels.h"
#include "scheduler/search/candidate.h"
#include "scheduler/search/column_scan.h"
#include "scheduler/search/query.h"
#include "scheduler/search/tree_search.h"

namespace blixard::scheduler {
namespace {

// Soft constraints split the nodes into tiers of equal penalty. The search descends through the
// constraints, takes the tiers of each from the lowest penalty up, and skips a tier if its penalty
// rules out beating the best node so far. Usually the first tier decides.
class TierSearch {
 public:
  explicit TierSearch(const Query& query)
      : query_(query), engine_(query.engine()), soft_(query.constraints().soft()) {
    const NodeTree& tree = engine_.index.tree();
    least_score_ = query.Base(tree.bounds(tree.root())) + query.LeastFragmentation();
  }

  size_t Run(const NodeSet& eligible) {
    Descend(eligible, query_.thresholds(), 0, 0);
    return best_.row;
  }

 private:
  // Scoring this few nodes one by one is cheaper than any search.
  static constexpr size_t kFewNodes = 16;
  // Bounds the time and memory of a request with very many tiers.
  static constexpr size_t kMaxSplits = 512;
  // The tree would reject this many nodes for each one that it accepts.
  static constexpr size_t kSparse = 128;
  // In a fleet up to this size, a scan costs about as much as a search of the tree.
  static constexpr size_t kCheapScan = 4096;
  // Rejecting this many nodes in the tree costs about as much as ScanTightFits.
  static constexpr size_t kMaxMisses = 32;

  // All of `set` has `penalty` from the soft constraints before `depth`.
  void Descend(NodeSet set, const Thresholds& thresholds, size_t depth, float penalty) {
    const memory::ArenaScope scope(engine_.scratch);
    if (set.count <= kFewNodes) return ScoreEach(set);
    if (depth == soft_.size()) return Offer(Search(set, thresholds), penalty);
    const Constraint& constraint = *soft_[depth];
    if (constraint.is_checked_per_node()) return DescendPerNode(set, thresholds, depth, penalty);
    if (constraint.is_rarely_violated() && depth + 1 == soft_.size()) {
      return SearchOptimistically(set, thresholds, penalty);
    }
    bool has_dropped_full_nodes = false;
    for (uint32_t level = 0;;) {
      if (++splits_ > kMaxSplits) return ScoreEach(set);
      engine_.work += set.words.size() / 16;
      const NodeSet tier = constraint.Keep(set, level);
      Thresholds stricter = thresholds;
      constraint.RequireWithin(level, stricter);
      Descend(tier, stricter, depth + 1, penalty + constraint.Penalty(level));
      if (tier.count == set.count) return;
      level = constraint.NextLevel(level);
      if (least_score_ + (penalty + constraint.Penalty(level)) > best_.score) return;
      if (tier.count == 0) continue;
      set = Subtract(set, tier.words, engine_.scratch);
      // Preferred tiers fill up first. One pass is cheaper than a failed search in each of them.
      if (best_.row == kNoRow && level > 1 && !std::exchange(has_dropped_full_nodes, true)) {
        engine_.work += set.words.size() / 8;
        set = KeepRoughlyMeeting(set, engine_.index.columns(), thresholds, engine_.scratch);
      }
    }
  }

  // Searches for a node that complies, and then for any. The second search overrates those that
  // comply, but the first has found their best.
  void DescendPerNode(const NodeSet& set, const Thresholds& thresholds, size_t depth,
                      float penalty) {
    const Constraint& constraint = *soft_[depth];
    {
      Thresholds stricter = thresholds;
      constraint.RequireWithin(0, stricter);
      const Query::Enforcement enforcement(query_, constraint);
      Descend(set, stricter, depth + 1, penalty);
    }
    penalty += constraint.Penalty(1);
    if (least_score_ + penalty <= best_.score) Descend(set, thresholds, depth + 1, penalty);
  }

  // Ignores the last constraint at first, and looks again only if the result violates it.
  void SearchOptimistically(const NodeSet& set, const Thresholds& thresholds, float penalty) {
    const Constraint& constraint = *soft_.back();
    const Candidate first = Search(set, thresholds);
    if (first.row == kNoRow) return;
    const uint32_t violations = constraint.Violations(first.row);
    Offer(first, penalty + constraint.Penalty(violations));
    if (violations == 0) return;
    engine_.work += set.words.size() / 16;
    Offer(Search(constraint.Keep(set, 0), thresholds), penalty);
  }

  Candidate Search(const NodeSet& set, const Thresholds& thresholds) const {
    if (set.count * kSparse < engine_.index.schedulable().count) return ScanColumns(query_, set);
    const bool is_large = engine_.index.schedulable().count > kCheapScan;
    const bool seeks_tight_fit = is_large && query_.input().weights.left > 0;
    const TreeSearchOptions options = {.thresholds = &thresholds,
                                       .max_misses = is_large ? kMaxMisses : SIZE_MAX};
    if (const auto found = SearchTree(query_, set, options)) return *found;
    return seeks_tight_fit ? ScanTightFits(query_, set, thresholds) : ScanColumns(query_, set);
  }

  void Offer(const Candidate& found, float penalty) {
    best_.KeepBetter({found.score + penalty, found.row});
  }

  void ScoreEach(const NodeSet& set) {
    engine_.work += set.count * (1 + soft_.size());
    set.ForEach([&](size_t row) {
      if (!engine_.index.tree().node(row).MayMeet(query_.thresholds())) return;
      if (PassesPerNodeChecks(query_, row)) best_.KeepBetter({query_.Score(row), row});
    });
  }

  const Query& query_;
  Engine& engine_;
  const absl::Span<const Constraint* const> soft_;
  float least_score_ = 0;  // of any node, without its penalty
  size_t splits_ = 0;
  Candidate best_;
};

NodeSet FindEligible(const Query& query) {
  const NodeIndex& index = query.engine().index;
  NodeSet set = index.schedulable();
  if (index.tree().root() == NodeTree::kNone ||
      !index.tree().bounds(index.tree().root()).MayMeet(query.thresholds())) {
    return {};
  }
  for (const auto& [constraint, reason] : query.constraints().hard()) {
    if (set.count == 0 || constraint->stage() != Constraint::Stage::kPrefilter) continue;
    set = constraint->Keep(set, 0);
    query.engine().work += set.words.size() / 32;
  }
  return set;
}

// The first node that fits from `start` on, wrapping around.
size_t FindNextFit(const Query& query, const NodeSet& eligible, size_t start) {
  Engine& engine = query.engine();
  const auto probe = [&](const NodeSet& set, size_t limit) {
    size_t row = start;
    for (size_t left = std::min(limit, set.count); left > 0; --left, ++row, ++engine.work) {
      row = set.FindFirst(row);
      if (row == kNoRow) row = set.FindFirst(0);
      if (engine.index.tree().node(row).MayMeet(query.thresholds()) &&
          PassesPerNodeChecks(query, row) && query.Custom(row) < kInfeasible) {
        return row;
      }
    }
    return kNoRow;
  };
  if (const size_t nearby = probe(eligible, kBlockRows); nearby != kNoRow) return nearby;
  engine.work += eligible.words.size();
  return probe(KeepMeeting(eligible, engine.index.columns(), query.thresholds(), engine.scratch),
               SIZE_MAX);
}

size_t FindRowAmong(const Query& query, const NodeSet& eligible, Transaction& transaction) {
  if (eligible.count == 0) return kNoRow;
  if (query.policy().order == Order::kBest) return TierSearch(query).Run(eligible);
  PolicyState& state = query.engine().policy_state;
  if (query.policy().order == Order::kRandom) {
    const size_t rows = query.engine().ledger.fleet().rows();
    return FindNextFit(query, eligible, transaction.Save(state.random).Below(rows));
  }
  const size_t row = FindNextFit(query, eligible, state.next_row);
  if (row != kNoRow) transaction.Save(state.next_row) = row + 1;
  return row;
}

size_t FindRow(const Query& query, Transaction& transaction) {
  const NodeSet eligible = FindEligible(query);
  if (const auto* last = query.constraints().claim().last_resort_rows; last && eligible.count > 0) {
    memory::Arena& arena = query.engine().scratch;
    const NodeSet first = Subtract(eligible, PadBitmap(*last, eligible.words.size(), arena), arena);
    if (const size_t row = FindRowAmong(query, first, transaction); row != kNoRow) return row;
  }
  return FindRowAmong(query, eligible, transaction);
}

}  // namespace

NodeId SelectNode(Engine& engine, Transaction& transaction, const Claim& claim) {
  engine.policy_state.workload.Observe(claim.demand, engine.ledger.fleet(), transaction);
  const PluginWatch plugins(engine.plugins);
  const size_t row = FindRow(Query(engine, claim), transaction);
  if (row == kNoRow || plugins.has_failed()) return kNoNode;
  engine.index.Prefetch(row);
  return Fleet::IdOfRow(row);
}

Holding SelectParts(const Engine& engine, const Claim& claim, NodeId node) {
  if (!claim.demand.needs_parts()) return {.node = node};
  const Fleet& fleet = engine.ledger.fleet();
  const size_t row = Fleet::RowOf(node);
  Holding holding = PickFittingParts(fleet.parts(row), claim.demand);
  holding.node = node;
  if (holding.cells != 0 && claim.policy().weights.unusable > 0) {
    holding.cells =
        engine.policy_state.workload.ChooseCells(claim.demand, fleet.room(row), fleet.parts(row));
  }
  return holding;
}

}  // namespace blixard::scheduler
