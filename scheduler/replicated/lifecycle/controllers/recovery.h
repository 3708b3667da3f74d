// Restarts the VMs of a failed node elsewhere: all of them once it is fenced, and while it is only
// silent, those that accept the risk of running twice. A VM that fits no node may use its tenant's
// reservation, and then preempt. evacuation.h describes the three tasks.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_RECOVERY_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_RECOVERY_H_

#include <cstdint>
#include <optional>

#include "scheduler/replicated/lifecycle/editor/blocker.h"
#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

void AdvanceRecovery(Editor& editor, uint64_t id);
std::optional<Blocker> RecoverVm(Editor& editor, uint64_t id, const PlacedVmRecord& guest);
void SumUpRecovery(Editor& editor, uint64_t id);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_RECOVERY_H_
