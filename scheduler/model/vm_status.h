// The states of a VM's life as texts, for status reports, labels and messages: handles that compare
// in one instruction, valid before main.
#ifndef BLIXARD_SCHEDULER_MODEL_VM_STATUS_H_
#define BLIXARD_SCHEDULER_MODEL_VM_STATUS_H_

#include <array>

#include "memory_optimization/intern.h"
#include "memory_optimization/interned_constant.h"
#include "memory_optimization/interned_string.h"

namespace blixard::scheduler::vm_status {

using memory::vm_status::kAll;
using memory::vm_status::kCreating;
using memory::vm_status::kFailed;
using memory::vm_status::kRunning;
using memory::vm_status::kStarting;
using memory::vm_status::kStopped;
using memory::vm_status::kStopping;

}  // namespace blixard::scheduler::vm_status

#endif  // BLIXARD_SCHEDULER_MODEL_VM_STATUS_H_
