// The table of the terms of a node's base score. Lower is better.
//
// A term has a `kName`, `Applies(input)` and `Of(input, node)`, where `node` is a NodeBounds or a
// ColumnRow. For one node, `Of` returns the term's value. For the bounds of many, it must not
// exceed the value of any of them that fits. So one definition serves the tree search, the vector
// scan and explanations.
#ifndef BLIXARD_SCHEDULER_SCORE_TERMS_H_
#define BLIXARD_SCHEDULER_SCORE_TERMS_H_

#include "scheduler/score/lifetime.h"
#include "scheduler/score/packing.h"
#include "scheduler/score/scarcity.h"
#include "scheduler/score/score_input.h"

namespace blixard::scheduler {

template <class... Terms>
struct TermList {
  // Calls `visit(term)` for the terms that apply.
  [[gnu::always_inline]] static void ForEach(const ScoreInput& in, const auto& visit) {
    ((Terms::Applies(in) ? visit(Terms{}) : void()), ...);
  }

  [[gnu::always_inline]] static float Sum(const ScoreInput& in, const auto& node) {
    float sum = 0;
    ((Terms::Applies(in) ? void(sum += Terms::Of(in, node)) : void()), ...);
    return sum;
  }
};

using BaseScore =
    TermList<FreeCapacity<Fit::kBest, 2>, FreeCapacity<Fit::kBest, 3>, FreeCapacity<Fit::kWorst, 2>,
             FreeCapacity<Fit::kWorst, 3>, LowVmCount, Imbalance, UnneededDisk, UnneededGpus,
             StrandedGpus, ScarceGpuModel, Cost, Lifetime>;

// Whether the base score can differ within a uniform subtree of the NodeTree.
inline bool VariesAmongIdenticalNodes(const ScoreInput& in) {
  return Cost::Applies(in) || Lifetime::Applies(in);
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SCORE_TERMS_H_
