// Reads the health of the replicas for the rules that protect the quorum.
#ifndef BLIXARD_RPC_OPERATIONS_REPLICA_SURVEY_H_
#define BLIXARD_RPC_OPERATIONS_REPLICA_SURVEY_H_

#include <chrono>
#include <map>
#include <string>

#include "raft/core/node_status.h"
#include "raft/core/types.h"
#include "rpc/client/replica_client.h"
#include "rpc/operations/service_parts.h"
#include "rpc/proto/cluster.pb.h"
#include "scheduler/replicated/lifecycle/planning/spare_quorum.h"

namespace blixard::rpc {

// Empty if the replica is ready.
std::string ExplainNotReady(const v1::ReplicaStatus& status);

// Not thread-safe.
class ReplicaSurvey {
 public:
  explicit ReplicaSurvey(const ServiceParts& parts) : parts_(parts) {}

  // A peer is up to date if it has stored what was committed about two seconds ago. Under load it
  // is always a little behind the present, so call this repeatedly. It asks each voter that
  // looks healthy for its status, and waits up to two seconds for each.
  scheduler::lifecycle::Replicas Take();
  // For a caller that does not repeat it: gives the peers half a second to catch up.
  scheduler::lifecycle::Replicas TakeOnce();
  // The next survey then asks for everything that is committed by that time.
  void Restart() { sampled_at_ = {}; }

 private:
  void Ask(raft::ReplicaId peer, const raft::NodeStatus& leader,
           scheduler::lifecycle::ReplicaHealth& health);

  const ServiceParts parts_;
  std::map<raft::ReplicaId, ReplicaClient> clients_;
  std::chrono::steady_clock::time_point sampled_at_;
  raft::LogIndex sample_;   // the commit index at that time
  raft::LogIndex barrier_;  // the sample before it, if that is recent
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_OPERATIONS_REPLICA_SURVEY_H_
