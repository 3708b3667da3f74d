// Finds the best node for a shape, without looking at all of them. Where labels and taints make no
// difference to a shape, what nodes look like is ranked, of which there are few; else the nodes
// are. Sixteen shapes share a ranking, which is repaired for the few that changed since one of them
// was asked for.
#ifndef BLIXARD_SCHEDULER_LEGACY_RANKINGS_H_
#define BLIXARD_SCHEDULER_LEGACY_RANKINGS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "scheduler/legacy/node_looks.h"
#include "scheduler/legacy/node_scores.h"
#include "scheduler/legacy/rank_trees.h"
#include "scheduler/state/change_log.h"

namespace blixard::scheduler {

// Of sixteen shapes.
struct Ranking {
  struct Penalties {
    uint64_t version = 0;  // of the profile; 0: not known yet
    RankTrees::Scores scores{};
  };

  bool is_of_looks = false;                            // else of rows
  std::array<Shape*, RankTrees::kTrees> shapes{};      // null: the tree is free
  std::array<uint64_t, RankTrees::kTrees> asked_at{};  // after so many changes of nodes
  uint32_t built = 0;                                  // a bit for each tree
  RankTrees trees{};
  // Where looks are ranked, their rows in the trees are given one after the other to those that
  // have nodes. Who loses the last one stays until that is in the way: most get another one soon.
  std::vector<uint32_t> looks{};                 // by row
  std::vector<uint32_t> row_of_look{};           // NodeLooks::kNone: it has none
  std::array<size_t, RankTrees::kTrees> best{};  // row in each tree, where it is known
  uint32_t best_known = 0;
  size_t given = RankTrees::kNoRow;  // the latest best: most had one node, which is now taken
  std::vector<RankTrees::Scores> judged{};  // by look: NodeScores::OfRoom
  std::vector<Penalties> penalties{};       // by number of the profile
  uint64_t judged_under = 0;                // the versions of all that it follows from, added up
  uint64_t changes_seen = 0;
  uint64_t built_under = 0;  // the same when the trees were built
};

// Not thread-safe. In steady state nothing is allocated.
class Rankings {
 public:
  // `scores` must outlive it.
  explicit Rankings(const NodeScores& scores);

  // The row with the lowest score + extra(row), or RankTrees::kNoRow. `extra` is never below 0.
  template <class Extra>
  size_t FindBest(Shape& shape, const Extra& extra) {
    Ranking& ranking = Follow(shape);
    const size_t best = BestOf(ranking, shape.tree);
    if (best == RankTrees::kNoRow) return best;
    if (!ranking.is_of_looks) {
      return extra(best) == 0 ? best : ranking.trees.Search(shape.tree, extra).row;
    }
    const RankTrees::Best there = looks_.FindRow(ranking.looks[best], extra);
    if (there.score == 0) {
      if (is_batch_) NoteTaken(ranking.looks[best], there.row);
      return there.row;
    }
    seen_.assign(1, {.at = best, .best = there});
    return SearchLooks(ranking, shape.tree, extra);
  }

  // Between the two FindBest is called for one shape alone, a VM of it is placed wherever it says,
  // and nothing else happens to nodes.
  void BeginBatch() {
    is_batch_ = true;
    run_ = {};
  }
  void EndBatch() { is_batch_ = false; }
  // In a batch, after a VM was placed: the rows that the next calls of FindBest would give, up to
  // `most`, as far as that is known. VMs must be placed there before the next call.
  const std::vector<uint32_t>& TakeAlike(size_t most);

  // The node in that row is about to change: what is known of it is fetched, and meanwhile the
  // latest changes are followed, which has to be done at some time.
  void PrepareChange(size_t row) {
    looks_.Prefetch(row);
    looks_.FollowLatest(scores_.fleet());
  }

  // Before the shape is gone.
  static void Leave(Shape& shape);

 private:
  // Up to date, with a tree for the shape.
  Ranking& Follow(Shape& shape);
  size_t BestOf(Ranking& ranking, size_t tree) const;
  // The first look was seen already.
  template <class Extra>
  size_t SearchLooks(Ranking& ranking, size_t tree, const Extra& extra) {
    const auto extra_of_look = [&](size_t at) {
      if (at == seen_.front().at) return seen_.front().best.score;
      const uint32_t look = ranking.looks[at];
      seen_.push_back({.at = at});
      if (looks_.has_nodes(look)) seen_.back().best = looks_.FindRow(look, extra);
      return seen_.back().best.score;
    };
    const size_t found = ranking.trees.Search(tree, extra_of_look).row;
    size_t row = RankTrees::kNoRow;
    for (const Seen& seen : seen_) {
      if (seen.at == found) row = seen.best.row;
      if (seen.best.row == RankTrees::kNoRow) TakeOut(ranking, seen.at);  // it has no nodes
    }
    return row;
  }
  static void TakeOut(Ranking& ranking, size_t at);
  void NoteTaken(uint32_t look, size_t row);
  void Join(Shape& shape, bool is_of_looks);
  Ranking& FindWithFreeTree(bool is_of_looks);
  Ranking& AddRanking(bool is_of_looks);
  void DropIdleTrees(Ranking& ranking) const;
  void ForgetOutdated(Ranking& ranking);
  void RepairOfRows(Ranking& ranking, size_t tree);
  void RepairOfLooks(Ranking& ranking, size_t tree);
  void RankLooks(Ranking& ranking);
  size_t MostRepairs() const;
  RankTrees::Scores ScoresOf(Ranking& ranking, size_t row);
  const RankTrees::Scores& Judge(Ranking& ranking, size_t look);
  const RankTrees::Scores& PenaltiesOn(Ranking& ranking, uint32_t profile) const;

  const NodeScores& scores_;
  NodeLooks looks_;
  std::vector<std::unique_ptr<Ranking>> rankings_;
  // VMs of a batch that went to one node, one after the other.
  struct Run {
    uint32_t look = NodeLooks::kNone;  // of the node before
    uint64_t versions = 0;             // of scores and looks, added up
    uint32_t row = 0;
    uint32_t vms_before = 0;  // on the node
    uint32_t vms = 0;         // that FindBest sent there; 0: there is no run
    // Of the run just before, if its node looked the same: this one will be as long.
    uint32_t model_vms = 0;
    uint32_t model_vms_before = 0;
    uint32_t model_look_after = NodeLooks::kNone;
  };
  static bool WillBeLikeItsModel(const Run& run, uint32_t vms_before);
  bool is_batch_ = false;
  Run run_;
  std::vector<uint32_t> alike_;  // of TakeAlike; keeps its room
  std::vector<uint32_t> taken_;  // the same
  // Of SearchLooks; keeps its room.
  struct Seen {
    size_t at = 0;
    RankTrees::Best best{};
  };
  std::vector<Seen> seen_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_LEGACY_RANKINGS_H_
