// The public path of legacy/chooser.h.
#ifndef BLIXARD_SCHEDULER_CORE_CHOOSER_H_
#define BLIXARD_SCHEDULER_CORE_CHOOSER_H_

#include "scheduler/legacy/chooser.h"    // IWYU pragma: export
#include "scheduler/legacy/inventory.h"  // as in release 0.1.0

#endif  // BLIXARD_SCHEDULER_CORE_CHOOSER_H_
