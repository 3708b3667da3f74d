// The public path of model/demand.h.
#ifndef BLIXARD_SCHEDULER_CORE_DEMAND_H_
#define BLIXARD_SCHEDULER_CORE_DEMAND_H_

#include "scheduler/model/demand.h"  // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_DEMAND_H_
