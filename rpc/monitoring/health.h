// Whether a replica serves, and why not.
#ifndef BLIXARD_RPC_MONITORING_HEALTH_H_
#define BLIXARD_RPC_MONITORING_HEALTH_H_

#include "absl/status/status.h"
#include "raft/runtime/replica_status.h"

namespace blixard::rpc {

// OK, or the reason in words.
struct Health {
  absl::Status runs;    // its disk and state are sound, and it is not stalled
  absl::Status reads;   // it also knows a leader, which confirms them
  absl::Status writes;  // it also leads, and its disk has room
};

Health HealthOf(const raft::ReplicaStatus& status);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_MONITORING_HEALTH_H_
