// Empties a node for maintenance. Each pass plans against the current state, so there is no stale
// plan, and a new leader simply continues.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_DRAIN_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_DRAIN_H_

#include <cstdint>

#include "scheduler/replicated/lifecycle/editor.h"

namespace blixard::scheduler::lifecycle {

// Cordons the node. Returns the running drain if there is one.
Result StartDrain(Editor& editor, NodeId node);
void AdvanceDrain(Editor& editor, uint64_t id);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_DRAIN_H_
