// Writes what changes in a replica into the log of the process.
#ifndef BLIXARD_RPC_DAEMON_STATUS_LOG_H_
#define BLIXARD_RPC_DAEMON_STATUS_LOG_H_

#include <functional>
#include <string>

#include "raft/core/types.h"
#include "raft/runtime/replica_status.h"
#include "rpc/monitoring/repeating_thread.h"

namespace blixard::rpc {

// Looks at the replica once a second, in a thread of its own.
class StatusLog {
 public:
  // Both functions are called from that thread until the destructor returns.
  StatusLog(std::function<raft::ReplicaStatus()> get_status,
            std::function<std::string(raft::ReplicaId)> address_of);

 private:
  void Look();

  const std::function<raft::ReplicaStatus()> get_status_;
  const std::function<std::string(raft::ReplicaId)> address_of_;
  raft::ReplicaStatus last_;
  RepeatingThread thread_;  // after what it uses
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_DAEMON_STATUS_LOG_H_
