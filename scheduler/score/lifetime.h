// The scores of lifetime-aware placement. terms.h has the contract of a term.
#ifndef BLIXARD_SCHEDULER_SCORE_LIFETIME_H_
#define BLIXARD_SCHEDULER_SCORE_LIFETIME_H_

#include <algorithm>
#include <array>
#include <cstdint>

#include "absl/strings/string_view.h"
#include "scheduler/score/score_input.h"

namespace blixard::scheduler {

// Prefers nodes whose VMs end no sooner than this one, so that other nodes can become empty. Scores
// each step by which the VM extends the node's use, and most for an empty node.
struct Lifetime {
  static constexpr absl::string_view kName = "lifetime";
  static constexpr std::array<uint32_t, 5> kStepSeconds = {0, 3600, 6 * 3600, 86'400, 7 * 86'400};

  static bool Applies(const ScoreInput& in) { return in.until > 0; }

  // The VM count, and partly the fit, are guesses at which nodes stay in use, so known end times
  // replace them. A step weighs as much as stranding 2% of a node's vCPUs, or 2% of a GPU.
  static void SetWeights(ScoreInput& in) {
    in.weights.few_vms = 0;
    in.weights.left /= 2;
    in.lifetime_step = in.gpus > 0 ? 0.02F : 0.001F;
  }

  [[gnu::always_inline]] static float Of(const ScoreInput& in, const auto& node) {
    int32_t steps = 0;
    for (const uint32_t seconds : kStepSeconds) {
      steps += node.most(Most::kBusyUntil) < ToSignedTime(in.until - std::min(in.until, seconds));
    }
    return in.lifetime_step * static_cast<float>(node.most(Most::kCrowd) == 0
                                                     ? int32_t{kStepSeconds.size() + 1}
                                                     : steps);
  }
};

// Best fit in time: scores each step by which the node outlasts the VM. That keeps the long-lived
// nodes for long-lived VMs, which would extend the use of any other. The index has no bound for
// this score, so it only ranks the shortlist.
inline float LifetimeSlack(const ScoreInput& in, const NodeBounds& node) {
  constexpr float kWeight = 0.25F;  // relative to extending the node's use
  const int64_t slack = int64_t{node.most(Most::kBusyUntil)} - ToSignedTime(in.until);
  const auto steps = std::ranges::count_if(Lifetime::kStepSeconds,
                                           [&](uint32_t seconds) { return slack > seconds; });
  return kWeight * in.lifetime_step * static_cast<float>(steps);
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SCORE_LIFETIME_H_
