// Writes what changes in a replica into the log of the process.
#ifndef BLIXARD_RPC_DAEMON_STATUS_LOG_H_
#define BLIXARD_RPC_DAEMON_STATUS_LOG_H_

#include <functional>
#include <string>
#include <utility>

#include "raft/core/types.h"
#include "raft/runtime/replica_status.h"

namespace blixard::rpc {

// Not thread-safe.
class StatusLog {
 public:
  explicit StatusLog(std::function<std::string(raft::ReplicaId)> address_of)
      : address_of_(std::move(address_of)) {}

  // Logs how `now` differs from the status of the last call.
  void Update(raft::ReplicaStatus now);

 private:
  const std::function<std::string(raft::ReplicaId)> address_of_;
  raft::ReplicaStatus last_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_DAEMON_STATUS_LOG_H_
