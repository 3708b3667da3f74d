// The public path of state/fleet.h.
#ifndef BLIXARD_SCHEDULER_CORE_FLEET_H_
#define BLIXARD_SCHEDULER_CORE_FLEET_H_

#include "scheduler/state/fleet.h"  // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_FLEET_H_
