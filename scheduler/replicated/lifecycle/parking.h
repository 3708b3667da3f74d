// Keeps VMs stopped for a drain. A parked VM keeps its desired state and its node, and runs again
// when it has moved or the node is uncordoned.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PARKING_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PARKING_H_

#include <cstdint>
#include <optional>

#include "scheduler/replicated/lifecycle/blocker.h"
#include "scheduler/replicated/lifecycle/editor.h"

namespace blixard::scheduler::lifecycle {

// Says why the guest must not be stopped: it could not be started again where it is.
std::optional<Blocker> CheckStoppable(const Editor& editor, const Guest& guest);

// These issue the orders. The caller stores the record.
void Park(const LifecycleTable& table, stored::VmRecord& vm);
void Unpark(const LifecycleTable& table, stored::VmRecord& vm);

// The task of a parked VM.
void ResumeParkedVm(Editor& editor, uint64_t id);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PARKING_H_
