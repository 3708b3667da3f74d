// The guests that nodes report without an assignment, and the reports that end a restore.
//
// One report per node is not enough after a restore. A source that has yet to join still follows
// the discarded history, and can send a guest to a target that has reported already. An agent's
// report is complete only once it sends nothing. So when all nodes have reported, no guest moves
// any more, and each node joins and reports a second time. Agents without `checks_owner` cannot be
// asked to.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_UNKNOWN_GUESTS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_UNKNOWN_GUESTS_H_

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// These two change the node's record, which the caller stores.
void ScheduleSecondReport(const Editor& editor, stored::NodeRecord& joined);
void ApplyCompleteReport(const Editor& editor, const stored::LifecycleRequest::Report& report,
                         absl::FunctionRef<bool(uint64_t vm)> is_assigned,
                         stored::NodeRecord& record);

// Whether the VM comes from a backup. It may then have run or moved without its records saying so.
bool PredatesRestore(const Editor& editor, uint64_t vm);
// Clears `never_ran` of each such VM for which the node's stored record lists a guest.
void NoteRunsSinceBackup(Editor& editor, NodeId node);

// Disks can be moved by hand after the backup, and a copy can stay behind. Firmware and TPM state
// moves with a live migration. These two block such a VM until an operator says where its data is.
// The first looks for stopped domains on other storage in the node's stored record, and the second
// takes a report of the VM's own node.
void BlockIfDefinedElsewhere(Editor& editor, NodeId node, const stored::NodeRecord& before);
void DoubtDisksIfDomainIsGone(Editor& editor, PlacedVmRecord& guest,
                              const stored::LifecycleRequest::Report::Guest& reported);
// Disks that are declared neither local nor shared block no VM, since any migration removes a
// domain. But after this, their release is unproven until the guest has run again.
void ForgetHostOfUndeclaredDisks(Editor& editor, const PlacedVmRecord& guest);
// Whether the node owes a report after a restore, or was fenced before it had joined.
bool IsUnseenSinceRestore(const Editor& editor, const stored::NodeRecord& node);
bool HaveAllHostsReported(const Editor& editor);  // no node is

// Checks that the node's guest with the ID `request.vm()` can become a VM, and gives the request
// the guest's state.
Result PrepareAdoption(const Editor& editor, NodeId node, stored::Submission& request);
// For a guest that now has an assignment on the node.
void ForgetUnknownGuest(Editor& editor, NodeId node, uint64_t vm);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_UNKNOWN_GUESTS_H_
