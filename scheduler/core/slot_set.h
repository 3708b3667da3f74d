// The public path of state/slot_set.h.
#ifndef BLIXARD_SCHEDULER_CORE_SLOT_SET_H_
#define BLIXARD_SCHEDULER_CORE_SLOT_SET_H_

#include "scheduler/state/slot_set.h"  // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_SLOT_SET_H_
