// The public path of legacy/shortage.h.
#ifndef BLIXARD_SCHEDULER_CORE_SHORTAGE_H_
#define BLIXARD_SCHEDULER_CORE_SHORTAGE_H_

#include "scheduler/legacy/shortage.h"  // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_SHORTAGE_H_
