// The public path of score/request_mix.h.
#ifndef BLIXARD_SCHEDULER_CORE_REQUEST_MIX_H_
#define BLIXARD_SCHEDULER_CORE_REQUEST_MIX_H_

#include "scheduler/legacy/inventory.h"   // as in release 0.1.0
#include "scheduler/score/request_mix.h"  // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_REQUEST_MIX_H_
