// One running replica with its transport and its files: what a daemon embeds.
//
//   auto server = RaftServer::Start({.id = id, .peers = peers, .directory = "data"}, counter);
//   auto outcome = raft::ProposeAndWait((*server)->replica(), "5");  // on the leader
//
// With mutual TLS, include grpc_transport.h and call Start<GrpcTransport>(options, counter,
// {.tls = tls}). Without TLS, an address beyond loopback needs {.trusted_network = true} there.
#ifndef BLIXARD_RPC_TRANSPORT_RAFT_SERVER_H_
#define BLIXARD_RPC_TRANSPORT_RAFT_SERVER_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "raft/core/types.h"
#include "raft/runtime/replica_on_disk.h"
#include "rpc/transport/tcp_transport.h"

namespace blixard::rpc {

struct RaftServerOptions {
  raft::ReplicaId id = raft::kNoReplica;
  // The host:port of each replica, including this one, which listens there. Unless `join` or
  // `config.voters` is set, an empty directory records them as the group's initial voters, so all
  // of those need the same list. Only a founder's own entry may differ, e.g. 0.0.0.0:PORT.
  std::map<raft::ReplicaId, std::string> peers{};
  std::string directory{};  // for this replica's log and snapshots; created if missing
  bool join = false;        // waits to be added to a running group, instead of founding one

  // Not owned. As in raft::ReplicaOnDiskParts.
  raft::Planner* planner = nullptr;
  raft::LeadershipListener* leadership = nullptr;
  // Called once, on the replica's thread, if the replica has stopped itself, e.g. after a disk
  // error. It must not destroy the server. By default, the error is logged.
  std::function<void(const absl::Status&)> on_failure{};

  // Further settings. `id` and `directory` above replace theirs, and the default cluster ID is 1.
  raft::ReplicaConfig config{};
  raft::DiskOptions disk{};
  absl::Duration handover_timeout = absl::Seconds(5);  // of the destructor
};

namespace internal {
template <class Result, class Options>
Options ListenOptionsOf(Result (*listen)(const Options&));
}  // namespace internal

class RaftServer {
 public:
  // Listens, recovers the directory and starts the replica. The state machine must be empty,
  // except for its database with `config.checkpoints`. It, the planner and the listener must
  // outlive the server. The cluster, ID and addresses of `transport` are filled in. Errors: as
  // Transport::Listen and raft::ReplicaOnDisk::Start.
  template <class Transport = TcpTransport>
  static absl::StatusOr<std::unique_ptr<RaftServer>> Start(
      RaftServerOptions options, raft::StateMachine& state_machine,
      decltype(internal::ListenOptionsOf(&Transport::Listen)) transport = {}) {
    if (absl::Status valid = Complete(options); !valid.ok()) return valid;
    transport.cluster = options.config.cluster;
    transport.self = options.id;
    transport.addresses = options.peers;
    absl::StatusOr<std::unique_ptr<Transport>> listening = Transport::Listen(transport);
    if (!listening.ok()) return listening.status();
    Transport& network = **listening;
    auto server = std::unique_ptr<RaftServer>(
        new RaftServer(*std::move(listening), [&network] { network.Stop(); }));
    if (absl::Status started = server->StartReplica(options, state_machine); !started.ok())
      return started;
    network.Serve(server->replica());
    return server;
  }

  // Transfers leadership if this replica leads, ends all pending requests, and stops as
  // raft::Replica::Stop does. Not from a callback of the replica (CHECKed).
  ~RaftServer();

  RaftServer(const RaftServer&) = delete;
  RaftServer& operator=(const RaftServer&) = delete;

  // Thread-safe, and valid as long as the server.
  raft::Replica& replica() { return on_disk_->replica(); }
  const raft::Replica& replica() const { return on_disk_->replica(); }

 private:
  RaftServer(std::unique_ptr<raft::Transport> transport, std::function<void()> stop_transport)
      : transport_(std::move(transport)), stop_transport_(std::move(stop_transport)) {}

  // Validates the options, and fills in `config`, `disk` and `on_failure`.
  static absl::Status Complete(RaftServerOptions& options);
  absl::Status StartReplica(const RaftServerOptions& options, raft::StateMachine& state_machine);

  const std::unique_ptr<raft::Transport> transport_;
  const std::function<void()> stop_transport_;  // raft::Transport has no Stop
  std::unique_ptr<raft::ReplicaOnDisk> on_disk_;
  absl::Duration handover_timeout_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_TRANSPORT_RAFT_SERVER_H_
