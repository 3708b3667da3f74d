// Looks at the other replicas of the cluster. Do they still have one state, or did this one go
// astray: by a fault of its memory, its disk or its program, or with the disk of another cluster?
#ifndef BLIXARD_RPC_DAEMON_STATE_WATCH_H_
#define BLIXARD_RPC_DAEMON_STATE_WATCH_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "raft/core/types.h"
#include "rpc/client/replica_client.h"
#include "rpc/client/state_differences.h"
#include "rpc/daemon/confirmed_differences.h"
#include "rpc/monitoring/repeating_thread.h"
#include "rpc/net/tls.h"
#include "rpc/proto/cluster.pb.h"

namespace blixard::rpc {

// Asks the other members every few seconds, in a thread of its own, for their status.
// Differences between others, and those that no majority decides, are written into the log of the
// process.
class StateWatch {
 public:
  // `missed_leader`: the leader's address gave no response at all, not even an error.
  using OnPolled =
      std::function<void(const v1::ReplicaStatus& self, const std::vector<v1::ReplicaStatus>& peers,
                         bool missed_leader)>;

  // All are called from that thread until the destructor returns. `get_status` fills an empty
  // message with the status of this replica, `address_of` says where a member is reached (empty =
  // not known). `on_odd` is told how this replica differs from a majority, and may not wait for
  // this object. `on_polled` gets the statuses of each round.
  StateWatch(std::function<void(v1::ReplicaStatus&)> get_status,
             std::function<std::string(raft::ReplicaId)> address_of,
             std::function<void(const StateDifference&)> on_odd,

             const TlsFiles& tls, OnPolled on_polled);

 private:
  void Look();
  bool AskPeers(const v1::ReplicaStatus& self);  // returns `missed_leader`

  const std::function<void(v1::ReplicaStatus&)> get_status_;
  const std::function<std::string(raft::ReplicaId)> address_of_;
  const std::function<void(const StateDifference&)> on_odd_;
  const TlsFiles tls_;
  TlsFilesWatch tls_watch_{tls_};
  const OnPolled on_polled_;
  std::map<std::string, std::unique_ptr<ReplicaClient>> clients_;  // of members, by address
  // Kept from round to round for their memory: a status has hundreds of strings.
  v1::ReplicaStatus self_;
  std::vector<v1::ReplicaStatus> peers_;
  ConfirmedDifferences differences_;
  RepeatingThread thread_;  // after what it uses
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_DAEMON_STATE_WATCH_H_
