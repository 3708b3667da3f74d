// The controllers that advance operations.
//
// They are level-triggered: they compare the planned state with what operations ask for, and keep
// nothing that cannot be rebuilt from it. They run on the planning thread within a command, so they
// cannot race with other commands, and their steps commit like any decision.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_CONTROLLERS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_CONTROLLERS_H_

#include <cstdint>
#include <memory>

#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// Holds the controller state for one planned state. Not thread-safe.
class Controllers {
 public:
  // `state` must outlive this object.
  explicit Controllers(PlannedState& state) : state_(state) {}

  // Call this whenever leadership begins, and with a term of 0 when it ends.
  void Reset(raft::Term term);

  PlannedState& state() { return state_; }
  // Rebuilds it if it is outdated, or the planned state was copied again.
  ControllerState& controller_state();

  // Drops the plug-ins' cached results, and wakes everything that waits.
  void RefreshPlugins();
  void WakeAll();

  // Whether nothing is waiting or in progress.
  bool IsIdle() const;
  // Whether Reconcile could change anything at that log time.
  bool HasWork(raft::LogTime now) const;
  // The same, except for events that would only begin another round.
  bool HasBacklog(raft::LogTime now) const;

 private:
  bool is_up_to_date() const {
    return controller_state_ != nullptr && !controller_state_->is_outdated &&
           copies_ == state_.copies();
  }

  PlannedState& state_;
  raft::Term term_;
  uint64_t copies_ = 0;  // of the planned state, when the controller state was built
  std::unique_ptr<ControllerState> controller_state_;
};

// One bounded pass over the awake work, in the order of Tier and up to `last`.
void Reconcile(Editor& editor, Tier last = Tier::kStatus);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_CONTROLLERS_H_
