// One replica of the placement service inside your own process (docs/embedding_service.md).
#ifndef BLIXARD_RPC_DAEMON_EMBEDDED_SERVICE_H_
#define BLIXARD_RPC_DAEMON_EMBEDDED_SERVICE_H_

#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "raft/core/types.h"
#include "rpc/client/placement_client.h"
#include "rpc/daemon/service_options.h"  // IWYU pragma: export

namespace blixard::rpc {

class CallbackThread;
class ReplicaServer;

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

  // Waits up to hand_over_ms for a leadership transfer, and for the rest of shutdown_delay_ms. Then
  // ends open calls, closes all connections and waits for a running callback. Not from a callback.
  ~EmbeddedService();

  // Returns a client of this replica that has the role operator and uses no socket. It also serves
  // an OperationsClient. Writes are forwarded while another replica leads. Only the timeouts
  // and the pause of `options` count. Once the service is destroyed, calls fail with
  // kUnavailable.
  std::unique_ptr<PlacementClient> NewClient(const ClientOptions& options = {}) const;

  // As far as this replica knows. In on_leadership, at least as recent as the event.
  raft::ReplicaId leader() const;
  bool HasLeader() const { return leader() != raft::kNoReplica; }

  // False while the replica is stalled and from `on_failure` on, e.g. for a watchdog. Waits for its
  // protocol thread.
  bool IsLive() const;

  // Call it after other data that a plug-in reads has changed. The leader then drops the cached
  // results, and retries pending VMs and blocked operations. Never blocks.
  void RefreshPlugins();

  // Applies log_level, log_format, client_calls and client_calls_per_second. The other settings
  // need a restart. kInvalidArgument changes nothing.
  absl::Status Reconfigure(const EmbeddedServiceOptions& options);

 private:
  explicit EmbeddedService(const EmbeddedServiceOptions& options);

  const std::unique_ptr<CallbackThread> callbacks_;
  std::unique_ptr<ReplicaServer> server_;  // null only if Start fails
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_DAEMON_EMBEDDED_SERVICE_H_
