// Places submitted VMs, at once or from the pending queue.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_SUBMISSION_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_SUBMISSION_H_

#include <cstdint>

#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// Returns an operation's ID if the VMs wait or preempt, and 0 if they were placed.
Result Submit(Editor& editor, stored::Submission request, absl::string_view user_data);

// Makes an unknown guest a VM under the guest's own ID, so that its agent recognizes it. O(VMs).
Result AdoptGuest(Editor& editor, stored::Submission request);

// Gives a VM of a pending request the size, constraints and labels of `changed`.
Result ReplacePendingVm(Editor& editor, uint64_t id, const NewVm& changed);

// Tries a request whose turn has come.
void AdvanceRequest(Editor& editor, uint64_t id);

// Checks the priority against the cap of the request's tenant. Does not allocate for priority 0.
Result CheckPriority(const Editor& editor, int32_t priority);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_SUBMISSION_H_
