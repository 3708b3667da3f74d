// The public path of state/groups.h.
#ifndef BLIXARD_SCHEDULER_CORE_GROUPS_H_
#define BLIXARD_SCHEDULER_CORE_GROUPS_H_

#include "scheduler/legacy/inventory.h"  // as in release 0.1.0
#include "scheduler/state/groups.h"      // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_GROUPS_H_
