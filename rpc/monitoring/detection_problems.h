// The problems that the leader's failure detector has recorded: doubts and expiring certificates.
#ifndef BLIXARD_RPC_MONITORING_DETECTION_PROBLEMS_H_
#define BLIXARD_RPC_MONITORING_DETECTION_PROBLEMS_H_

#include "rpc/monitoring/problem_list.h"
#include "scheduler/replicated/store/cluster_state.h"

namespace blixard::rpc {

void AddReplicaNotes(const scheduler::ClusterState& state, ProblemList& list);
void AddLeaseProblems(const scheduler::ClusterState& state, scheduler::NodeId node,
                      ProblemList& list);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_MONITORING_DETECTION_PROBLEMS_H_
