// The public path of state/tenants.h.
#ifndef BLIXARD_SCHEDULER_CORE_TENANTS_H_
#define BLIXARD_SCHEDULER_CORE_TENANTS_H_

#include "scheduler/state/tenants.h"  // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_TENANTS_H_
