// What drains and recoveries share. Each VM that must leave the node is a task of its own, so that
// the agenda ranks the VMs of all nodes together and retries only those that may be unblocked. The
// operation's own task lists those VMs, and a third kind of task sums up its progress.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_EVACUATION_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_EVACUATION_H_

#include <cstdint>
#include <optional>

#include "scheduler/replicated/lifecycle/editor/blocker.h"
#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// Makes the operation's tasks match the VMs on its node, and wakes its Tier::kStatus task.
void ListEvacuees(Editor& editor, uint64_t operation);
// Forgets those tasks.
void EndEvacuation(Editor& editor, uint64_t operation);

// Runs the task of one VM. `move` says why the VM stays for now.
using MoveVmAway = std::optional<Blocker> (*)(Editor& editor, uint64_t operation,
                                              const PlacedVmRecord& guest);
void EvacuateVm(Editor& editor, const Task& task, MoveVmAway move);

// The most urgent VM's blocker, or failing that its wait.
std::optional<Blocker> FindWorstOfVms(const Editor& editor, uint64_t operation);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_EVACUATION_H_
