// The public path of model/vm_spec.h.
#ifndef BLIXARD_SCHEDULER_CORE_VM_SPEC_H_
#define BLIXARD_SCHEDULER_CORE_VM_SPEC_H_

#include "scheduler/model/vm_spec.h"  // IWYU pragma: export

#endif  // BLIXARD_SCHEDULER_CORE_VM_SPEC_H_
