// The checks of ProblemFinder that have files of their own.
#ifndef BLIXARD_RPC_MONITORING_PROBLEM_CHECKS_H_
#define BLIXARD_RPC_MONITORING_PROBLEM_CHECKS_H_

#include "rpc/monitoring/problem_list.h"
#include "scheduler/replicated/store/cluster_state.h"

namespace blixard::rpc {

// What the leader's failure detector has recorded: doubts and expiring certificates.
void AddReplicaNotes(const scheduler::ClusterState& state, ProblemList& list);
void AddLeaseProblems(const scheduler::ClusterState& state, scheduler::NodeId node,
                      ProblemList& list);

// A missing report after a restore, unknown guests, and a second host with the node's name.
void AddOwnershipProblems(const scheduler::ClusterState& state, scheduler::NodeId node,
                          ProblemList& list);

// What differs from a held restore: the node itself, its VMs, and its guests that have no record.
void AddRestoreProblems(const scheduler::ClusterState& state, scheduler::NodeId node,
                        ProblemList& list);

// The pending requests of the backup. O(those that are held).
void AddHeldRequests(const scheduler::ClusterState& state, ProblemList& list);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_MONITORING_PROBLEM_CHECKS_H_
