// Soft constraints that leave room for required affinity groups.
//
// The first member of such a group fixes the domain for all others, and packing would pick a nearly
// full one. So the first member prefers a domain with room, and other VMs then avoid that domain.
#ifndef BLIXARD_SCHEDULER_SEARCH_AFFINITY_ROOM_H_
#define BLIXARD_SCHEDULER_SEARCH_AFFINITY_ROOM_H_

#include "scheduler/filter/constraint.h"

namespace blixard::scheduler {

// Call this after the filters have added their constraints. The index must be in sync.
void AddAffinityRoom(Constraints& constraints);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SEARCH_AFFINITY_ROOM_H_
