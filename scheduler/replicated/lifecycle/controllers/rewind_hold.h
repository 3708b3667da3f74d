// Holds a running cluster that has gone back, as a restore does offline (editor/restore.h).
//
// The evidence or the forced quorum leaves a pending hold in the cluster's record. The next entry
// skips the IDs (store/rewinds.h), which ends every incarnation. The leader then adapts the records
// over as many entries as they need, and refuses all other requests meanwhile.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_REWIND_HOLD_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_REWIND_HOLD_H_

#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// Begins a hold, and returns true, if the join or report has evidence (store/cold_starts.h).
bool DetectRewind(Editor& editor);
// Does the next part of the pending hold.
void AdvanceHold(Editor& editor);

// Sends the withheld VMs to their hosts, if the wait after a cold start is over.
void EndAgentWait(Editor& editor);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_REWIND_HOLD_H_
