// The problems of a node whose host or guests the cluster cannot account for.
#ifndef BLIXARD_RPC_MONITORING_OWNERSHIP_PROBLEMS_H_
#define BLIXARD_RPC_MONITORING_OWNERSHIP_PROBLEMS_H_

#include "rpc/monitoring/problem_list.h"
#include "scheduler/replicated/store/cluster_state.h"

namespace blixard::rpc {

// A missing report after a restore, unknown guests, and a second host with the node's name.
void AddOwnershipProblems(const scheduler::ClusterState& state, scheduler::NodeId node,
                          ProblemList& list);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_MONITORING_OWNERSHIP_PROBLEMS_H_
