// Restarts failed VMs, and follows guests that turn out to run elsewhere.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_RESTARTS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_RESTARTS_H_

#include <cstdint>

#include "scheduler/replicated/lifecycle/editor/editor.h"
#include "scheduler/replicated/lifecycle/editor/vm_states.h"

namespace blixard::scheduler::lifecycle {

// Restarts the VM once its backoff has passed, on another node if it keeps failing to start. If
// another node was running it when the cluster was restored, the record follows the guest instead.
void RestartFailedVm(Editor& editor, uint64_t id);

// Confirms an unconfirmed VM once all nodes have reported and its guest matches its record. A
// record follows a moved guest as above, and the report of the new node then confirms it.
void CompareWithHosts(Editor& editor, uint64_t id);

// Lets a VM that was started again count as available, once its guest has had time to boot.
void AwaitBoot(Editor& editor, uint64_t id);

// Records that the guest is on `node`, regardless of capacity and rules. Returns false if the node
// lacks the VM's NUMA cells, GPUs or extended resources.
bool FollowGuest(Editor& editor, PlacedVmRecord& guest, NodeId node, PowerState state);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_RESTARTS_H_
