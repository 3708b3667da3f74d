// One replica of the placement service inside your own process (docs/embedding_service.md).
#ifndef BLIXARD_RPC_DAEMON_EMBEDDED_SERVICE_H_
#define BLIXARD_RPC_DAEMON_EMBEDDED_SERVICE_H_

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "raft/core/types.h"
#include "rpc/net/tls.h"
#include "scheduler/core/node_scores.h"

namespace blixard::rpc {

class ReplicaServer;

// Settings of `blixardd serve` that are not listed here have their defaults.
struct EmbeddedServiceOptions {
  raft::ClusterId cluster{1};
  raft::ReplicaId id = raft::kNoReplica;
  std::map<raft::ReplicaId, std::string> peers = {};  // host:port of every replica, including `id`
  std::string listen = {};  // host:port; empty: this replica's address in `peers`
  bool join = false;        // wait to be added to a running cluster instead of bootstrapping
  std::string data_directory = {};  // created if missing
  ServerTls tls = {};
  std::string http = {};       // host:port for probes and metrics; empty: disabled
  std::string audit_log = {};  // path; empty: disabled

  // Added to the policy's score of each feasible node; lower is better. They run on the service's
  // threads, so they must be thread-safe and must not block. Use the same ones on all replicas.
  std::vector<scheduler::CustomScore> scores = {};
  size_t scheduler_cache_bytes = size_t{64} << 20;  // budget of the scheduler's indexes and caches
  std::string fence_command = {};  // as blixardd serve --fence-command; empty: disabled
};

// Serves the API of blixardd on its own threads until it is destroyed. Thread-safe.
class EmbeddedService {
 public:
  // Recovers the data directory and starts listening. Does not wait for a leader.
  //
  // `on_failure` is called at most once, on a thread of the service, after a disk error or state
  // divergence. The owner must then destroy the service, from another thread.
  //
  // Errors: kInvalidArgument for invalid options, kUnavailable if it cannot listen, and those of
  // raft::Wal::Open.
  static absl::StatusOr<std::unique_ptr<EmbeddedService>> Start(
      const EmbeddedServiceOptions& options, std::function<void(const absl::Status&)> on_failure);

  // Waits up to 5 s for a leadership transfer, then ends open calls and closes all connections.
  ~EmbeddedService();

  // Whether this replica knows of a leader.
  bool HasLeader() const;

 private:
  explicit EmbeddedService(std::unique_ptr<ReplicaServer> server);

  const std::unique_ptr<ReplicaServer> server_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_DAEMON_EMBEDDED_SERVICE_H_
