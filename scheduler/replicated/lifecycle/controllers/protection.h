// Protection from deletion. A VM ends only by a deletion, or with its pending request.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_PROTECTION_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_PROTECTION_H_

#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// kProtected if the VM with these options may not be deleted.
inline Result CheckUnprotected(const VmKey& key, const stored::VmOptions& options) {
  if (!options.protected_()) return {};
  return Refuse(OutcomeCode::kProtected, "cannot delete VM \"", key.name,
                "\": it is protected; lift that with blixardctl vm set ",
                key.tenant.empty() ? kDefaultTenant : key.tenant, "/", key.name,
                " --protected=false");
}

// A deadline would delete a protected VM. The VMs of a pending gang share their options, so their
// protection could not be lifted one by one.
inline Result CheckProtectedMayWait(const stored::Submission& request) {
  if (!request.options().protected_() || (!request.wait() && !request.preempt())) return {};
  if (request.wait_seconds() == 0 && ReadBatch(request.batch()).size() == 1) return {};
  return Refuse(OutcomeCode::kUnsuitable,
                "a protected VM cannot wait in the pending queue with a deadline or in a gang; "
                "protect it once it is placed");
}

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_PROTECTION_H_
