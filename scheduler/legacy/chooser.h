// Chooses nodes by scanning a Fleet. Kept for programs written against release 0.1.0; Scheduler is
// faster and does not use it.
#ifndef BLIXARD_SCHEDULER_LEGACY_CHOOSER_H_
#define BLIXARD_SCHEDULER_LEGACY_CHOOSER_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "memory_optimization/split_mix.h"
#include "scheduler/legacy/node_scores.h"
#include "scheduler/legacy/rank_trees.h"
#include "scheduler/model/demand.h"
#include "scheduler/model/policies.h"
#include "scheduler/model/vm_spec.h"
#include "scheduler/state/fleet.h"
#include "scheduler/state/position_index.h"
#include "scheduler/state/slot_set.h"
#include "scheduler/state/spec_table.h"

namespace blixard::scheduler {

// Not thread-safe.
class Chooser {
 public:
  // Shapes that no VM has any more are remembered up to here, for those who ask again.
  static constexpr size_t kMaxIdleShapes = 1024;

  // `fleet` must outlive it. `seed` is for the policy "random".
  explicit Chooser(const Fleet& fleet, uint64_t seed = 1)
      : fleet_(fleet), scores_(fleet), random_(seed) {}

  // kInvalidArgument as ValidateVm, or for a policy that is unknown. Each call is undone by one of
  // Release; a VM that runs needs its shape.
  absl::StatusOr<ShapeId> Hold(const VmSpec& vm);
  // One that is held.
  void HoldAgain(ShapeId shape, uint32_t times = 1) { shapes_[Index(shape)]->holders += times; }
  void Release(ShapeId shape);

  const VmSpec& spec(ShapeId shape) const { return shapes_[Index(shape)]->spec; }
  // Changes when numbers may have been given to other shapes than before.
  uint64_t numbers_version() const { return numbers_version_; }
  const Policy& policy(ShapeId shape) const { return *shapes_[Index(shape)]->policy; }
  const Demand& demand(ShapeId shape) { return UpToDate(shape).demand; }

  void AddScore(CustomScore score) { scores_.AddCustom(std::move(score)); }

  // The node is about to change. Nodes are all over the memory: it is fetched while there is other
  // work.
  void PrepareChange(NodeId node) { __builtin_prefetch(&fleet_.room(Fleet::RowOf(node))); }

  // The best node, or kNoNode. `extra(row)` is what speaks against a node beside the shape, 0 or
  // more, kNever to leave it out.
  template <class Extra>
  NodeId Choose(ShapeId shape, const Extra& extra) {
    Shape& asked = UpToDate(shape);
    scores_.NoteAsked(asked, shapes_);
    const size_t row =
        asked.policy->order == Order::kBest ? FindBest(asked, extra) : FindInTurn(asked, extra);
    if (row == RankTrees::kNoRow) return kNoNode;
    last_row_ = row;
    return Fleet::IdOfRow(row);
  }
  NodeId Choose(ShapeId shape) {
    return Choose(shape, [](size_t) { return 0.0F; });
  }

  // Hints for batches, which a scan does not need: ChooseAlike predicts no rows.
  void BeginBatch() {}
  void EndBatch() {}
  const std::vector<uint32_t>& ChooseAlike(ShapeId /*shape*/, size_t /*most*/) { return no_rows_; }

  // The node with the best score. Does not count as a request.
  NodeId ChooseByScan(ShapeId shape);

  // What keeps the shape from a node; the score of one that will do.
  Misfit Examine(ShapeId shape, NodeId node);
  float Score(ShapeId shape, NodeId node);
  // One of the embedding program's scores is kNever.
  bool IsFilteredOut(ShapeId shape, NodeId node) const;
  // They add up to that; those that are 0 are left out.
  std::vector<ScorePiece> ScorePieces(ShapeId shape, NodeId node);

 private:
  static size_t Index(ShapeId shape) { return static_cast<uint32_t>(shape); }
  Shape& UpToDate(ShapeId shape);
  void DropIdleShapes();

  template <class Extra>
  size_t FindBest(Shape& shape, const Extra& extra) {
    RankTrees::Best best;
    for (size_t row = 0; row < fleet_.rows(); ++row) {
      float score = scores_.Of(shape, row);
      if (score < best.score) score += extra(row);
      if (score < best.score) best = {.row = row, .score = score};
    }
    return best.row;
  }

  template <class Extra>
  size_t FindInTurn(Shape& shape, const Extra& extra) {
    const size_t rows = fleet_.rows();
    const size_t start = shape.policy->order == Order::kNext ? last_row_ + 1 : random_.Next();
    for (size_t i = 0; i < rows; ++i) {
      const size_t row = (start + i) % rows;
      if (scores_.Of(shape, row) < RankTrees::kNever && extra(row) < RankTrees::kNever) return row;
    }
    return RankTrees::kNoRow;
  }

  const Fleet& fleet_;
  std::vector<std::unique_ptr<Shape>> shapes_;
  SlotSet numbers_;
  PositionIndex by_content_;
  size_t idle_shapes_ = 0;
  uint64_t numbers_version_ = 1;
  NodeScores scores_;
  std::vector<uint32_t> no_rows_;
  size_t last_row_ = static_cast<size_t>(-1);
  memory::SplitMix random_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_LEGACY_CHOOSER_H_
