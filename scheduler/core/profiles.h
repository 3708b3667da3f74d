// The public path of state/profiles.h.
#ifndef BLIXARD_SCHEDULER_CORE_PROFILES_H_
#define BLIXARD_SCHEDULER_CORE_PROFILES_H_

#include "scheduler/state/profiles.h"  // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_PROFILES_H_
