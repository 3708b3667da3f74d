// The public path of model/no_fit.h.
#ifndef BLIXARD_SCHEDULER_CORE_NO_FIT_H_
#define BLIXARD_SCHEDULER_CORE_NO_FIT_H_

#include "scheduler/model/no_fit.h"  // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_NO_FIT_H_
