// What agents say about their hosts and guests, and how that changes the records.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_REPORTS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_REPORTS_H_

#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

using Reported = stored::LifecycleRequest::Report::Guest;

// Applies the host's status in a join or report. `record` is the node's, which the caller stores.
void ReportHost(Editor& editor, NodeId node, stored::NodeRecord& record);
// For a guest that the node has an assignment for, other than to remove it.
void ReportGuest(Editor& editor, NodeId node, PlacedVmRecord guest, const Reported& reported);
// Applies and stores the state that an agent or owner reports, outside a migration.
void ApplyGuestState(Editor& editor, PlacedVmRecord& guest, stored::VmState state,
                     Reported::Exit exit);
void ReportTermination(Editor& editor, NodeId node, const Reported& reported);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_REPORTS_H_
