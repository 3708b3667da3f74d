// The replicated state, with the ledger and the generated records.
#include "scheduler/replicated/machine/placement_state_machine.h"
