// Score terms that keep disks and GPUs available to the VMs that need them. terms.h has their
// contract.
#ifndef BLIXARD_SCHEDULER_SCORE_SCARCITY_H_
#define BLIXARD_SCHEDULER_SCORE_SCARCITY_H_

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>

#include "absl/strings/string_view.h"
#include "scheduler/score/score_input.h"

namespace blixard::scheduler {

// Outweighs the packing terms, so nodes without the unneeded hardware fill up first.
inline constexpr float kUnneededHardware = 0.05F;

struct UnneededDisk {
  static constexpr absl::string_view kName = "unneeded disk";

  static bool Applies(const ScoreInput& in) {
    return in.fleet_has_disks && in.weights.scarce > 0 && in.wanted[2] == 0;
  }
  [[gnu::always_inline]] static float Of(const ScoreInput& in, const auto& node) {
    return node.least(Least::kPerUnit, 2) > 0 ? in.weights.scarce * kUnneededHardware : 0;
  }
};

struct UnneededGpus {
  static constexpr absl::string_view kName = "unneeded GPUs";

  static bool Applies(const ScoreInput& in) {
    return in.fleet_has_gpus && in.weights.scarce > 0 && in.gpus == 0;
  }
  [[gnu::always_inline]] static float Of(const ScoreInput& in, const auto& node) {
    return node.least(Least::kFreeGpuFraction) >= 0 ? in.weights.scarce * kUnneededHardware : 0;
  }
};

// Avoids leaving a larger fraction of the GPUs free than of the vCPUs that they need.
struct StrandedGpus {
  static constexpr absl::string_view kName = "stranded GPUs";

  static bool Applies(const ScoreInput& in) { return in.fleet_has_gpus && in.weights.starved > 0; }
  [[gnu::always_inline]] static float Of(const ScoreInput& in, const auto& node) {
    const float gpus_left =
        node.least(Least::kFreeGpuFraction) + in.gpus * node.least(Least::kNegatedPerGpu);
    return in.weights.starved * Larger(gpus_left - MostLeft(in, node, 0), 0);
  }
};

// Avoids the models that other requests ask for by name.
struct ScarceGpuModel {
  static constexpr absl::string_view kName = "scarce GPU model";

  static bool Applies(const ScoreInput& in) {
    return in.scarcity != nullptr && in.weights.scarce > 0 && in.gpus > 0;
  }
  [[gnu::always_inline]] static float Of(const ScoreInput& in, const auto& node) {
    float lowest = 1;
    for (uint32_t models = node.gpu_models(); models != 0; models &= models - 1) {
      lowest = std::min(lowest, (*in.scarcity)[static_cast<size_t>(std::countr_zero(models))]);
    }
    return in.weights.scarce * in.gpus * lowest;
  }
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SCORE_SCARCITY_H_
