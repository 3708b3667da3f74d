// Predicts a rolling maintenance for its dry run and its first check. It runs all controllers
// through the whole operation on a copy of the state, so each drain finds the room that earlier
// drains and the pending queue have left.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LEADER_ROLLOUT_PREVIEW_H_
#define BLIXARD_SCHEDULER_REPLICATED_LEADER_ROLLOUT_PREVIEW_H_

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "absl/functional/function_ref.h"
#include "scheduler/replicated/leader/dry_run.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/lifecycle/planning/spare_quorum.h"

namespace blixard::scheduler {

struct RolloutPreview {
  Prediction prediction{};     // with the nodes in their order, each after the VMs that stop for it
  std::string failure{};       // names a node that cannot be emptied
  std::set<uint64_t> stops{};  // the IDs of those VMs
};

// Of the operation that `start` would begin, or if that is null, of the one that awaits its check.
// The replicas' health affects only the waits of the prediction. Returns nullopt if it was
// cancelled.
std::optional<RolloutPreview> PreviewRollout(const PlacementPlanner& planner, const Request* start,
                                             const lifecycle::Replicas& replicas,
                                             absl::FunctionRef<bool()> is_cancelled);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_LEADER_ROLLOUT_PREVIEW_H_
