// One replica with everything around it: log on disk, state machine, planner, peers, gRPC server.
#ifndef BLIXARD_RPC_DAEMON_REPLICA_SERVER_H_
#define BLIXARD_RPC_DAEMON_REPLICA_SERVER_H_

#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "raft/core/types.h"
#include "raft/runtime/leadership_listener.h"
#include "rpc/client/placement_client.h"
#include "rpc/daemon/service_options.h"
#include "rpc/server/call_counts.h"
#include "rpc/server/client_limits.h"

namespace blixard::scheduler {
class PlacementStateMachine;
}  // namespace blixard::scheduler

namespace blixard::rpc {

class ReplicaServer {
 public:
  // Recovers the log, joins its peers and serves. `on_failure` is called once, from another thread,
  // if the replica has to stop by itself: its disk failed, or its state is another than that of a
  // majority of the replicas. It still leads then, if it did: Stop hands over. The caller has
  // validated `options`. `leadership` may be null, and outlives the server. Errors: those of
  // Wal::Open, and kUnavailable when it cannot listen.
  static absl::StatusOr<std::unique_ptr<ReplicaServer>> Start(
      const EmbeddedServiceOptions& options, std::function<void(const absl::Status&)> on_failure,
      raft::LeadershipListener* leadership = nullptr);
  ~ReplicaServer();  // stops

  // Hands the leadership over (hand_over_ms), serves on (shutdown_delay_ms), answers the calls
  // under way, those it cannot carry out any more with UNAVAILABLE, then closes every connection.
  void Stop();

  void Change(const ClientLimit& limit);

  // False while the replica is stalled, and once it has failed. Waits for the protocol thread.
  bool IsLive();

  // As in EmbeddedService.
  raft::ReplicaId leader() const;
  std::unique_ptr<PlacementClient> NewClient(const ClientOptions& options = {}) const;
  void RefreshPlugins();

  const scheduler::PlacementStateMachine& state() const;
  raft::LogIndex applied_index() const;
  ForwardingCounts CountForwarded() const;

 private:
  struct Parts;
  explicit ReplicaServer(std::unique_ptr<Parts> parts);

  std::unique_ptr<Parts> parts_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_DAEMON_REPLICA_SERVER_H_
