// Score terms for packing vCPU, memory and disk. terms.h has their contract.
#ifndef BLIXARD_SCHEDULER_SCORE_PACKING_H_
#define BLIXARD_SCHEDULER_SCORE_PACKING_H_

#include <cstddef>
#include <cstdint>

#include "absl/strings/string_view.h"
#include "scheduler/score/score_input.h"
#include "scheduler/state/fleet.h"

namespace blixard::scheduler {

// Best fit, or worst fit with a negative weight. The variants are separate terms, because g++ does
// not vectorize a loop with these branches.
enum class Fit : uint8_t { kBest, kWorst };
template <Fit kFit, size_t kResources>
struct FreeCapacity {
  static constexpr absl::string_view kName = "free capacity";
  static constexpr float kMemoryAndDiskWeight = 0.25;  // vCPUs usually run out first

  static bool Applies(const ScoreInput& in) {
    return (kFit == Fit::kBest ? in.weights.left > 0 : in.weights.left < 0) &&
           in.fleet_has_disks == (kResources == 3);
  }
  [[gnu::always_inline]] static float Of(const ScoreInput& in, const auto& node) {
    const float disk = kResources == 3 ? Left(in, node, 2) : 0;
    return in.weights.left *
           (Left(in, node, 0) + kMemoryAndDiskWeight * (Left(in, node, 1) + disk));
  }

 private:
  [[gnu::always_inline]] static float Left(const ScoreInput& in, const auto& node,
                                           size_t dimension) {
    return kFit == Fit::kBest ? LeastLeft(in, node, dimension) : MostLeft(in, node, dimension);
  }
};

// Avoids nodes with few VMs, which may soon become empty.
struct LowVmCount {
  static constexpr absl::string_view kName = "low VM count";

  static bool Applies(const ScoreInput& in) { return in.weights.few_vms > 0; }
  [[gnu::always_inline]] static float Of(const ScoreInput& in, const auto& node) {
    return in.weights.few_vms *
           static_cast<float>(int32_t{NodeRoom::kMostCrowded} - node.most(Most::kCrowd));
  }
};

// Keeps the free fractions of vCPU and memory close, so that neither is stranded.
struct Imbalance {
  static constexpr absl::string_view kName = "vCPU/memory imbalance";

  static bool Applies(const ScoreInput& in) { return in.weights.uneven > 0; }
  [[gnu::always_inline]] static float Of(const ScoreInput& in, const auto& node) {
    const float more_vcpu = LeastLeft(in, node, 0) - MostLeft(in, node, 1);
    const float more_memory = LeastLeft(in, node, 1) - MostLeft(in, node, 0);
    return in.weights.uneven * Larger(Larger(more_vcpu, more_memory), 0);
  }
};

// The numeric node label "cost".
struct Cost {
  static constexpr absl::string_view kName = "cost";

  static bool Applies(const ScoreInput& in) { return in.weights.cost > 0; }
  [[gnu::always_inline]] static float Of(const ScoreInput& in, const auto& node) {
    return in.weights.cost * node.least(Least::kCost);
  }
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SCORE_PACKING_H_
