// The public path of state/ledger.h.
#ifndef BLIXARD_SCHEDULER_CORE_LEDGER_H_
#define BLIXARD_SCHEDULER_CORE_LEDGER_H_

#include "scheduler/legacy/inventory.h"  // as in release 0.1.0
#include "scheduler/state/ledger.h"      // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_LEDGER_H_
