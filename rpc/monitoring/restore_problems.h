// The differences between a held restore and the hosts, each with the command that settles it.
#ifndef BLIXARD_RPC_MONITORING_RESTORE_PROBLEMS_H_
#define BLIXARD_RPC_MONITORING_RESTORE_PROBLEMS_H_

#include "rpc/monitoring/problem_list.h"
#include "scheduler/replicated/store/cluster_state.h"

namespace blixard::rpc {

// The node itself, its VMs, and its guests that have no record.
void AddRestoreProblems(const scheduler::ClusterState& state, scheduler::NodeId node,
                        ProblemList& list);

// The pending requests of the backup. O(those that are held).
void AddHeldRequests(const scheduler::ClusterState& state, ProblemList& list);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_MONITORING_RESTORE_PROBLEMS_H_
