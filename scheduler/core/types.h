// The public path of model/types.h.
#ifndef BLIXARD_SCHEDULER_CORE_TYPES_H_
#define BLIXARD_SCHEDULER_CORE_TYPES_H_

#include "scheduler/model/types.h"  // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_TYPES_H_
