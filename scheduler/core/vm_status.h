// The public path of model/vm_status.h.
#ifndef BLIXARD_SCHEDULER_CORE_VM_STATUS_H_
#define BLIXARD_SCHEDULER_CORE_VM_STATUS_H_

#include "scheduler/model/vm_status.h"  // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_VM_STATUS_H_
