// The states of a VM's life as texts, for status reports, labels and messages: handles that compare
// in one instruction, valid before main.
#ifndef BLIXARD_SCHEDULER_MODEL_VM_STATUS_H_
#define BLIXARD_SCHEDULER_MODEL_VM_STATUS_H_

#include <array>

#include "memory_optimization/intern.h"
#include "memory_optimization/interned_constant.h"
#include "memory_optimization/interned_string.h"

namespace blixard::scheduler {

// An alias, so that the name is unambiguous for a program that uses both namespaces.
namespace vm_status = memory::vm_status;

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_MODEL_VM_STATUS_H_
