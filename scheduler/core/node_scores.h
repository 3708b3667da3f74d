// The public path of legacy/node_scores.h.
#ifndef BLIXARD_SCHEDULER_CORE_NODE_SCORES_H_
#define BLIXARD_SCHEDULER_CORE_NODE_SCORES_H_

#include "scheduler/legacy/inventory.h"    // as in release 0.1.0
#include "scheduler/legacy/node_scores.h"  // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_NODE_SCORES_H_
