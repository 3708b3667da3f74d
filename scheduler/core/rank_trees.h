// The public path of legacy/rank_trees.h.
#ifndef BLIXARD_SCHEDULER_CORE_RANK_TREES_H_
#define BLIXARD_SCHEDULER_CORE_RANK_TREES_H_

#include "scheduler/legacy/rank_trees.h"  // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_RANK_TREES_H_
