// One replica of the map: its database, its sessions and its Raft server.
#ifndef BLIXARD_EXAMPLES_SQLITE_KV_SERVER_H_
#define BLIXARD_EXAMPLES_SQLITE_KV_SERVER_H_

#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "examples/sqlite_kv/store.h"
#include "raft/runtime/replica.h"
#include "raft/runtime/replica_config.h"
#include "raft/runtime/session_request.h"
#include "raft/runtime/session_state_machine.h"
#include "raft/storage/file.h"
#include "rpc/transport/raft_server.h"
#include "rpc/transport/tcp_transport.h"

namespace blixard::sqlite_kv {

// The settings that suit a Store, with checkpoints.
raft::ReplicaConfig DefaultConfig();

// Changes those settings so that every snapshot copies the map, for a comparison.
void TurnOffCheckpoints(raft::ReplicaConfig& config);

// Thread-safe. Concurrent writes share log entries, and so transactions.
class Server {
 public:
  // `options.directory` gets the database, and Raft's files in raft/.
  static absl::StatusOr<std::unique_ptr<Server>> Start(
      rpc::RaftServerOptions options, const rpc::TcpTransportOptions& transport = {});

  // Returns the response to a request, as --help describes them.
  std::string Handle(absl::string_view request);

  // The same for a registration or a command of the Store, also with retry terms.
  std::string Propose(const raft::SessionRequest& request);

  raft::Replica& replica() { return raft_->replica(); }

 private:
  Server(std::unique_ptr<raft::DirectoryLock> lock, std::unique_ptr<Store> store)
      : lock_(std::move(lock)), store_(std::move(store)) {}

  std::string Get(absl::string_view key);
  std::string BackUp(absl::string_view file);
  std::string AddMember(absl::string_view arguments);
  std::string RemoveMember(absl::string_view number);

  const std::unique_ptr<raft::DirectoryLock> lock_;
  const std::unique_ptr<Store> store_;
  raft::SessionStateMachine sessions_{*store_, {}};
  std::unique_ptr<rpc::RaftServer> raft_;  // last, so that it stops first
};

}  // namespace blixard::sqlite_kv

#endif  // BLIXARD_EXAMPLES_SQLITE_KV_SERVER_H_
