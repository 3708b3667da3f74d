// What must hold after every entry, recomputed from the VMs and records without the leader's code.
#ifndef BLIXARD_TESTS_SCHEDULER_LIFECYCLE_INVARIANTS_H_
#define BLIXARD_TESTS_SCHEDULER_LIFECYCLE_INVARIANTS_H_

#include "scheduler/replicated/store/cluster_state.h"

namespace blixard::scheduler::lifecycle {

// CHECKs that each node's booked capacity equals its VMs plus its holds, that every hold has an
// owner, that only nominations overbook a node, and that migrations are within their limits.
void CheckInvariants(const ClusterState& state);

// CHECKs that no node has more booked than it has, apart from nominations.
void CheckNoNodeIsOverfull(const ClusterState& state);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_TESTS_SCHEDULER_LIFECYCLE_INVARIANTS_H_
