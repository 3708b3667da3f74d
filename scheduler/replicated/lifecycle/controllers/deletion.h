// The end of a deleted VM that has a template: wait until every copy of its guest is down, and then
// have a node that reaches its disks run the template's release program. That destroys data, so
// only a client starts a deletion, and it keeps the disks whenever a copy might still use them.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_DELETION_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_DELETION_H_

#include <cstdint>

#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

Result CheckDeletionLimit(const Editor& editor);
// For a placed VM whose termination has been ordered, and for a preempted one. They do nothing
// if no agent manages the VM.
void StartDeletion(Editor& editor, const PlacedVmRecord& guest);
void StartDeletion(Editor& editor, const stored::Submission& preempted);
// For a deleted VM whose disks are kept. Returns the operation.
Result StartRelease(Editor& editor, uint64_t vm);
void AdvanceDeletion(Editor& editor, uint64_t id);

// Applies a node's report for the TERMINATING hold of a deleted VM, before the hold is erased.
void ReportDeletion(Editor& editor, const stored::Hold& hold,
                    const stored::LifecycleRequest::Report::Guest& reported);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_DELETION_H_
