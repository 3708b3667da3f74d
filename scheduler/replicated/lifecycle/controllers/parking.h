// Keeps VMs stopped for a drain. A parked VM keeps its desired state and its node, and runs again
// when it has moved or the node is uncordoned.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_PARKING_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_PARKING_H_

#include <cstdint>

#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// These issue the orders. The caller stores the record.
void Park(const LifecycleTable& table, stored::VmRecord& vm);
void Unpark(const LifecycleTable& table, stored::VmRecord& vm);

// The task of a parked VM.
void ResumeParkedVm(Editor& editor, uint64_t id);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_PARKING_H_
