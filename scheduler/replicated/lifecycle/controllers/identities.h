// Gives the cluster its owner ID, and binds nodes to hosts. store/ownership.h has the rules.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_IDENTITIES_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_IDENTITIES_H_

#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// Draws the owner ID, unless the cluster has one.
void EnsureOwner(Editor& editor);

// For a join. Either records the command's host in `record`, which the caller stores, or stores its
// refusal and returns false.
bool BindHost(Editor& editor, NodeId node, stored::NodeRecord& record);

// Lets the VM take the domain and disks that exist without a mark.
void ClaimUnmarked(stored::VmRecord& vm);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_IDENTITIES_H_
