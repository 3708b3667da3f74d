// Detects that the cluster was started on an older copy of its data. Only the agents know, so the
// first entry after all replicas were down marks a cold start. Until every agent has reported, new
// VMs get no assignment: the lost history may have given their IDs, and so their disks, to others.
//
// An agent has evidence if its last listing was of a state that this history never had, or if it
// has a guest with an ID that this history never sent to a host. The hold that follows cancels
// recoveries, so both tests are exact, and count only under the cluster's own owner ID.
#ifndef BLIXARD_SCHEDULER_REPLICATED_STORE_COLD_STARTS_H_
#define BLIXARD_SCHEDULER_REPLICATED_STORE_COLD_STARTS_H_

#include <cstdint>

#include "raft/core/types.h"
#include "raft/runtime/log_clock.h"
#include "scheduler/model/types.h"
#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::scheduler {

struct ColdStartTimes {
  int64_t unix_ms = 0;
  raft::LogTime now{};
  raft::LogIndex previous_index{};
};
stored::ColdStart MarkColdStart(const LifecycleTable& table, VmId next_vm,
                                const ColdStartTimes& times);

inline bool AwaitsAgents(const stored::ClusterRecord& cluster) {
  return cluster.cold_start().first_vm() != 0;
}
// Whether the VM gets no assignment yet.
inline bool IsWithheld(const LifecycleTable& table, uint64_t vm) {
  return AwaitsAgents(table.cluster()) && vm >= table.cluster().cold_start().first_vm();
}
bool OwesColdStartReport(const LifecycleTable& table, const stored::NodeRecord& node);
// Takes a complete report, which must have been checked for evidence.
void NoteColdStartReport(const LifecycleTable& table, const stored::LifecycleRequest& command,
                         stored::NodeRecord& node);
// Whether the cluster still waits, although all agents have reported or its time is over.
// O(nodes) while it waits.
bool IsAgentWaitOver(const LifecycleTable& table, raft::LogTime now);

// `last` is the index of the state's last entry with decisions.
stored::Position PositionOf(const LifecycleTable& table, raft::LogIndex last);
// The state must be current: a follower that is behind has not reached every position.
bool IsLostPosition(const LifecycleTable& table, raft::LogIndex last,
                    const stored::Position& position);
// The highest ID of a guest in the node's report that only a lost history can have made, or 0.
uint64_t FindLostGuest(const LifecycleTable& table, VmId next_vm, const stored::NodeRecord& node,
                       const stored::LifecycleRequest::Report& report);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_STORE_COLD_STARTS_H_
