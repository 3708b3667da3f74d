// The public path of model/resources.h.
#ifndef BLIXARD_SCHEDULER_CORE_RESOURCES_H_
#define BLIXARD_SCHEDULER_CORE_RESOURCES_H_

#include "scheduler/model/resources.h"  // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_RESOURCES_H_
