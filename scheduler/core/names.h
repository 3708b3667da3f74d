// The public path of model/names.h.
#ifndef BLIXARD_SCHEDULER_CORE_NAMES_H_
#define BLIXARD_SCHEDULER_CORE_NAMES_H_

#include "scheduler/model/names.h"  // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_NAMES_H_
