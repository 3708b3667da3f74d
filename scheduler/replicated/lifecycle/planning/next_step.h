// The one place that turns the cause of a blocker into the operator's next step.
//
// A step is one or more clauses that "; " separates. A command is whole, and ends its clause. If it
// stops a VM or weakens a rule, the words before it say so. Where no command helps, the step says
// what to wait for. It names nothing that varies while the cause stays, because each new text is a
// write to the log.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_NEXT_STEP_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_NEXT_STEP_H_

#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"
#include "scheduler/replicated/lifecycle/editor/blocker.h"
#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// Returns the blocker's reason, followed by its next step if it has one. `operation` is the blocked
// one, or 0 for a refusal. The running task then waits for the step to change. O(nodes) if no node
// fits. Not within a trial.
std::string ExplainBlocker(const Editor& editor, const Blocker& blocker, uint64_t operation = 0);

// Returns the step for a node whose agent does not do its work. No other text advises a fence.
enum class MassFailure : bool { kNo, kYes };
std::string AdviseOnFailedHost(const Fleet& fleet, const LifecycleTable& table, NodeId node,
                               MassFailure mass_failure);

// Returns the step that empties a group, or nothing if no placed VM belongs to it.
std::string AdviseOnMembers(const Editor& editor, absl::string_view group);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_NEXT_STEP_H_
