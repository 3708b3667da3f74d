// The public path of model/policies.h.
#ifndef BLIXARD_SCHEDULER_CORE_POLICIES_H_
#define BLIXARD_SCHEDULER_CORE_POLICIES_H_

#include "scheduler/model/policies.h"  // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_POLICIES_H_
