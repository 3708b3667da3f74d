// The one definition of whether a VM may leave its node, for controllers and predictions.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_MOVE_BLOCKER_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_MOVE_BLOCKER_H_

#include <cstdint>
#include <optional>

#include "scheduler/model/vm_identity.h"
#include "scheduler/replicated/lifecycle/editor/blocker.h"
#include "scheduler/replicated/lifecycle/editor/vm_ref.h"
#include "scheduler/replicated/planned/planned_state.h"

namespace blixard::scheduler::lifecycle {

// Why VMs move, and what the request allows.
struct MoveRules {
  enum class Stage : uint8_t {
    kForecast,  // a rebalancing plan or a capacity check, whose moves come later
    kNow,
    kQueued,  // the VM's own migration is about to start
  };

  PlacementReason reason = PlacementReason::kMigrate;
  NodeId restarts_on = kNoNode;  // a drain's fallback: the running VMs of this node restart
  uint64_t moved_disks = 0;      // the VM whose local disks an operator has moved
  Stage stage = Stage::kNow;

  // Whether a drain stops the guest for the move.
  bool Restarts(const stored::VmRecord& vm) const;
  // Whether the running guest moves along.
  bool IsLive(const stored::VmRecord& vm) const;
};

// Says why a placed VM must stay on its node, whatever the target. PlacementReason::kPreempted asks
// whether it can be evicted. Migration slots and disruption budgets only pace moves, and are not
// considered.
std::optional<Blocker> FindMoveBlocker(const PlannedState& state, const VmRef& vm,
                                       const MoveRules& rules);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_MOVE_BLOCKER_H_
