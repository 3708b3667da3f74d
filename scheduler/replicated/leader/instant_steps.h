// What predictions assume: every step succeeds, and takes no time.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LEADER_INSTANT_STEPS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LEADER_INSTANT_STEPS_H_

#include <set>

#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// Plays the nodes' part in the guest's current step, if it has one.
void CompleteStep(Editor& editor, PlacedVmRecord guest);
// Lifts the limits that only delay an operation.
void LiftDelays(Editor& editor);
// Plays the leader's next load summary: on these nodes, VMs that have arrived count with their
// measured load instead of their size. The engine must have a summary with samples. O(all VMs).
void FollowLoad(const Editor& editor, const std::set<NodeId>& nodes);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LEADER_INSTANT_STEPS_H_
