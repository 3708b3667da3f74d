// Keeps the lifecycle consistent with the ordinary commands, which know nothing of it.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_SIDE_EFFECTS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_SIDE_EFFECTS_H_

#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/lifecycle/editor.h"

namespace blixard::scheduler::lifecycle {

// Runs the command, unless it conflicts with an operation. A placement allocates nothing here,
// except for a tenant with reservations.
OutcomeCode RunWithSideEffects(Editor& editor, commands::Run& command);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_SIDE_EFFECTS_H_
