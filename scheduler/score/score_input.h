// What the score terms know about a request.
#ifndef BLIXARD_SCHEDULER_SCORE_SCORE_INPUT_H_
#define BLIXARD_SCHEDULER_SCORE_SCORE_INPUT_H_

#include <array>
#include <cstddef>
#include <cstdint>

#include "scheduler/index/node_bounds.h"
#include "scheduler/model/policies.h"

namespace blixard::scheduler {

// From 0 to 1 for each bit of NodeBounds::gpu_models.
using ModelScarcity = std::array<float, 32>;

struct ScoreInput {
  Weights weights{};
  std::array<float, 3> wanted{};  // in the order of kDimensions
  float gpus = 0;
  uint32_t until = 0;                       // 0 unless the policy uses lifetimes
  float lifetime_step = 0;                  // the score of one step of the Lifetime term
  const ModelScarcity* scarcity = nullptr;  // null: no model is scarce
  // Whether any node has them. False only saves work.
  bool fleet_has_disks = true;
  bool fleet_has_gpus = true;
};

// Unlike std::max, this compiles to one vector instruction.
[[gnu::always_inline]] inline float Larger(float a, float b) { return a > b ? a : b; }

// Bounds on the fraction of a resource that stays free once the VM is placed. They are equal for a
// single node that fits.
[[gnu::always_inline]] inline float LeastLeft(const ScoreInput& in, const auto& node,
                                              size_t dimension) {
  return Larger(node.least(Least::kFree, dimension) - in.wanted[dimension], 0) *
         node.least(Least::kPerUnit, dimension);
}
[[gnu::always_inline]] inline float MostLeft(const ScoreInput& in, const auto& node,
                                             size_t dimension) {
  return Larger(static_cast<float>(node.most(Most::kVcpu, dimension)) - in.wanted[dimension], 0) *
         -node.least(Least::kNegatedPerUnit, dimension);
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SCORE_SCORE_INPUT_H_
