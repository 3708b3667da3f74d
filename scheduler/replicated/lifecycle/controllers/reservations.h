// Capacity that is held for a tenant until a deadline, as slots of one size on concrete nodes.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_RESERVATIONS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_RESERVATIONS_H_

#include <cstdint>

#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// Reserves all slots or none. They are subject to the constraints, but not to the quota.
Result Reserve(Editor& editor, const stored::LifecycleRequest::Reserve& request);

// Moves slots off nodes that take no VMs, and finishes the reservation once all are used.
void AdvanceReservation(Editor& editor, uint64_t id);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_RESERVATIONS_H_
