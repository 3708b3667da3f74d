// Restarts the VMs of a failed node elsewhere: all of them once it is fenced, and while it is only
// silent, those that accept the risk of running twice.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_RECOVERY_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_RECOVERY_H_

#include <cstdint>

#include "scheduler/replicated/lifecycle/editor.h"

namespace blixard::scheduler::lifecycle {

// Returns the node's running recovery if there is one.
uint64_t StartRecovery(Editor& editor, NodeId node);
void AdvanceRecovery(Editor& editor, uint64_t id);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_RECOVERY_H_
