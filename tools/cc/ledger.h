// The state of the scheduler library.
#include "scheduler/state/ledger.h"
#include "scheduler/state/transaction.h"
