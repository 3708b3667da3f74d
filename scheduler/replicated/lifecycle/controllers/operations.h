// What all kinds of operations share: advancing, blockers, cancelling and deadlines.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_OPERATIONS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_OPERATIONS_H_

#include <cstdint>
#include <optional>

#include "scheduler/replicated/lifecycle/editor/blocker.h"
#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// Runs one task of an operation, as far as the current state allows.
void AdvanceOperation(Editor& editor, const Task& task);

// Stores the blocker with its next step. Not within a trial.
void SetBlocker(Editor& editor, uint64_t id, const std::optional<Blocker>& blocker);

// Migrations in progress are aborted, so the operation may be CANCELLING for a while. VMs that have
// moved stay where they are, and a drained node stays cordoned. `id` must be unfinished.
void CancelOperation(Editor& editor, uint64_t id);

// A pending request or reservation whose deadline has passed, or 0.
uint64_t FindExpiredRequest(const LifecycleIndexes& index, const ControllerState& controller_state,
                            uint64_t now);
void ExpireRequests(Editor& editor);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_OPERATIONS_H_
