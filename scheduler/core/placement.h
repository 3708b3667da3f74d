// The public path of legacy/placement.h.
#ifndef BLIXARD_SCHEDULER_CORE_PLACEMENT_H_
#define BLIXARD_SCHEDULER_CORE_PLACEMENT_H_

#include "scheduler/legacy/placement.h"  // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_PLACEMENT_H_
