// Lets a prediction call the rules of the controllers outside of a command.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_STATE_READER_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_STATE_READER_H_

#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// Has a controller state of its own, which does not follow later changes. Not thread-safe.
class StateReader {
 public:
  // `state` must outlive this object.
  explicit StateReader(PlannedState& state)
      : controller_state_(state),
        context_{request_, state, controller_state_, decision_, batch_, IsNeverCancelled} {}

  const Editor& editor() const { return editor_; }

 private:
  static bool IsNeverCancelled() { return false; }

  const Request request_{};
  ControllerState controller_state_;
  stored::Decision decision_;
  VmBatchReader batch_;
  const CommandContext context_;
  Editor editor_{context_, stored::LifecycleRequest::default_instance()};
};

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_STATE_READER_H_
