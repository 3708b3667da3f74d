// The public path of legacy/inventory.h.
#ifndef BLIXARD_SCHEDULER_CORE_INVENTORY_H_
#define BLIXARD_SCHEDULER_CORE_INVENTORY_H_

#include "scheduler/legacy/inventory.h"  // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_INVENTORY_H_
