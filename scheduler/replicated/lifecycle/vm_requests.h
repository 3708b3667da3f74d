// The requests that concern one placed VM, and the restart of failed VMs.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_VM_REQUESTS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_VM_REQUESTS_H_

#include "scheduler/replicated/lifecycle/editor.h"

namespace blixard::scheduler::lifecycle {

Result SetDesiredState(Editor& editor, Guest guest, stored::VmState desired);
Result SetOptions(Editor& editor, Guest guest, const stored::VmOptions& options);
Result Migrate(Editor& editor, Guest guest, const stored::LifecycleRequest::Migrate& request);
Result Confirm(Editor& editor, Guest guest, const stored::LifecycleRequest::Confirm& confirm);

// Restarts the failed VMs whose backoff has passed. If another node turns out to run such a VM, as
// after a restore from backup, the record follows the guest instead.
void RestartFailedVms(Editor& editor);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_VM_REQUESTS_H_
