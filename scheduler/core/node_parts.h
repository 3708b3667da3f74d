// The public path of state/node_parts.h.
#ifndef BLIXARD_SCHEDULER_CORE_NODE_PARTS_H_
#define BLIXARD_SCHEDULER_CORE_NODE_PARTS_H_

#include "scheduler/state/node_parts.h"  // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_NODE_PARTS_H_
