// The public path of state/position_index.h.
#ifndef BLIXARD_SCHEDULER_CORE_POSITION_INDEX_H_
#define BLIXARD_SCHEDULER_CORE_POSITION_INDEX_H_

#include "scheduler/state/position_index.h"  // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_POSITION_INDEX_H_
