// What predictions assume: every step succeeds, and takes no time.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LEADER_INSTANT_STEPS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LEADER_INSTANT_STEPS_H_

#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// Plays the nodes' part in the guest's current step, if it has one.
void CompleteStep(Editor& editor, PlacedVmRecord guest);
// Lifts the limits that only delay an operation.
void LiftDelays(Editor& editor);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LEADER_INSTANT_STEPS_H_
