// Books the changes of a logged decision.
//
// No placement rule is checked here, so that rules can change without a new format. The checks
// cover only what the state's own invariants need: that objects exist, are the ones that the leader
// saw, and have the NUMA cells and GPUs that the decision names.
#ifndef BLIXARD_SCHEDULER_REPLICATED_MACHINE_APPLY_CHANGES_H_
#define BLIXARD_SCHEDULER_REPLICATED_MACHINE_APPLY_CHANGES_H_

#include "scheduler/replicated/format/records.pb.h"
#include "scheduler/replicated/store/cluster_state.h"

namespace blixard::scheduler {

// Returns false, with no node, VM or definition changed, if a check fails. The exception is a
// failed step: what came before it stays applied, on every replica alike.
bool ApplyChanges(const stored::Decision& decision, ClusterState& state);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_MACHINE_APPLY_CHANGES_H_
