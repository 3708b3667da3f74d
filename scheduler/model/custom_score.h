// Scores supplied by the embedding program. Lower scores are better.
#ifndef BLIXARD_SCHEDULER_MODEL_CUSTOM_SCORE_H_
#define BLIXARD_SCHEDULER_MODEL_CUSTOM_SCORE_H_

#include <functional>
#include <limits>

#include "absl/strings/string_view.h"
#include "scheduler/model/types.h"
#include "scheduler/model/vm_spec.h"

namespace blixard::scheduler {

class Fleet;

// The score of a node that must not get the VM.
inline constexpr float kInfeasible = std::numeric_limits<float>::infinity();

// Returns 0 for the best nodes, more for worse ones, and kInfeasible to reject a node. It must not
// be negative, and must depend only on the node and the spec.
using CustomScore = std::function<float(const Fleet& fleet, NodeId node, const VmSpec& vm)>;

// One term of a node's score.
struct ScorePiece {
  absl::string_view name;
  float value = 0;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_MODEL_CUSTOM_SCORE_H_
