// The public path of model/vm_config.h.
#ifndef BLIXARD_SCHEDULER_CORE_VM_CONFIG_H_
#define BLIXARD_SCHEDULER_CORE_VM_CONFIG_H_

#include "scheduler/model/vm_config.h"  // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_VM_CONFIG_H_
