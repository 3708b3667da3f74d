// The one check of preconditions and of the `if_version` of patches. It runs before every command.
#ifndef BLIXARD_SCHEDULER_REPLICATED_COMMANDS_PRECONDITIONS_H_
#define BLIXARD_SCHEDULER_REPLICATED_COMMANDS_PRECONDITIONS_H_

#include "scheduler/replicated/commands/commands.h"

namespace blixard::scheduler::commands {

// kStaleVersion: the object was changed or replaced. kNotFound: it is gone. kBadArgument: the
// precondition does not apply to `subject`. Allocates only to compare a version, or to refuse.
Result CheckPreconditions(const Editor& editor, Subject subject);

}  // namespace blixard::scheduler::commands

#endif  // BLIXARD_SCHEDULER_REPLICATED_COMMANDS_PRECONDITIONS_H_
