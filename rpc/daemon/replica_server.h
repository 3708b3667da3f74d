// One replica with everything around it: log on disk, state machine, planner, peers, gRPC server.
#ifndef BLIXARD_RPC_DAEMON_REPLICA_SERVER_H_
#define BLIXARD_RPC_DAEMON_REPLICA_SERVER_H_

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "raft/core/types.h"
#include "raft/runtime/replica_config.h"
#include "rpc/net/tls.h"
#include "rpc/operations/fence_command.h"
#include "rpc/server/client_limits.h"
#include "scheduler/core/node_scores.h"

namespace blixard::rpc {

struct ReplicaServerOptions {
  // Voters and seed are filled in; requests may be as large as a batch of VMs. Planning and tasks
  // are always asynchronous.
  raft::ReplicaConfig replica = {.cluster = raft::ClusterId{1}, .stall_timeout = absl::Seconds(10)};
  std::string listen = {};  // host:port of the gRPC server
  // host:port of every replica, this one included. Those that the log gives an address are found
  // there instead (rpc/transport/peer_addresses.h).
  std::map<raft::ReplicaId, std::string> peers = {};
  bool join = false;  // `peers` did not begin the cluster with this one: it was, or is
                      // to be, added to them (blixardctl cluster add)
  bool force_peer_addresses = false;  // `peers` take precedence over the log
  std::string data_directory = {};    // of this replica alone; made if missing
  bool reuse_port = false;            // see ReservedPort
  ServerTls tls = {};
  ClientLimit client_limit = {};
  bool forward_writes = true;  // to the leader, when this replica follows
  std::string audit_log = {};  // a file (rpc/service/audit_log.h); empty: none
  std::string http = {};       // host:port of the dashboard, probes and metrics; empty: none

  uint64_t disk_reserve_bytes = uint64_t{64} << 20;  // with less room changes are refused

  // For how long this replica leads while its disk is far slower than another's (slow_disk.h); 0 =
  // for ever.
  absl::Duration slow_disk_patience = absl::Seconds(30);

  // How long Stop waits for another replica to lead, when this one does. 0 = not at all.
  absl::Duration hand_over_limit = absl::ZeroDuration();

  std::vector<scheduler::CustomScore> scores = {};  // see EmbeddedServiceOptions
  size_t scheduler_cache_bytes = size_t{64} << 20;  // budget of the scheduler's indexes and caches
  FenceCommand fence = {};
  size_t max_connections = 8192;  // each node agent needs one

  // host:port of the separate listeners for Raft traffic. A replica without an entry is reached at
  // its address in `peers` or in the log.
  std::map<raft::ReplicaId, std::string> raft_addresses = {};
  std::string raft_listen = {};  // host:port; empty: this replica's entry, if it has one

  // kInvalidArgument naming the setting, what is wanted and what was given.
  absl::Status Validate() const;
};

class ReplicaServer {
 public:
  // Recovers the log, joins its peers and serves. `on_failure` is called once, from another thread,
  // if the replica has to stop by itself: its disk failed, or its state is another than that of a
  // majority of the replicas. It still leads then, if it did: Stop hands over. Errors: those of
  // Validate, of Wal::Open, and kUnavailable when it cannot listen.
  static absl::StatusOr<std::unique_ptr<ReplicaServer>> Start(
      const ReplicaServerOptions& options, std::function<void(const absl::Status&)> on_failure);
  ~ReplicaServer();  // stops

  // Hands the leadership over (hand_over_limit), answers the calls under way, those it cannot carry
  // out any more with UNAVAILABLE, then closes every connection.
  void Stop();

  void Change(const ClientLimit& limit);

  // False while the replica is stalled. Blocks until the protocol thread responds.
  bool IsLive();

  // Whether some replica leads, as far as this one knows.
  bool HasLeader() const;

  raft::LogIndex applied_index() const;

 private:
  struct Parts;
  explicit ReplicaServer(std::unique_ptr<Parts> parts);

  std::unique_ptr<Parts> parts_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_DAEMON_REPLICA_SERVER_H_
