// The score term of lifetime-aware placement. terms.h has its contract.
#ifndef BLIXARD_SCHEDULER_SCORE_LIFETIME_H_
#define BLIXARD_SCHEDULER_SCORE_LIFETIME_H_

#include <algorithm>
#include <array>
#include <cstdint>

#include "absl/strings/string_view.h"
#include "scheduler/score/score_input.h"

namespace blixard::scheduler {

// Prefers nodes whose VMs end no sooner than this one, so that other nodes can become empty. Scores
// one point for each step by which the VM extends the node's use, and most for an empty node.
struct Lifetime {
  static constexpr absl::string_view kName = "lifetime";
  static constexpr std::array<uint32_t, 5> kStepSeconds = {0, 3600, 6 * 3600, 86'400, 7 * 86'400};

  static bool Applies(const ScoreInput& in) { return in.until > 0; }
  [[gnu::always_inline]] static float Of(const ScoreInput& in, const auto& node) {
    int32_t steps = 0;
    for (const uint32_t seconds : kStepSeconds) {
      steps += node.most(Most::kBusyUntil) < ToSignedTime(in.until - std::min(in.until, seconds));
    }
    return static_cast<float>(node.most(Most::kCrowd) == 0 ? int32_t{kStepSeconds.size() + 1}
                                                           : steps);
  }
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SCORE_LIFETIME_H_
