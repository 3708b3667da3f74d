// Passes the heartbeats that a follower or learner receives to the leader, in batches.
//
// The leader's cost then follows the number of replicas rather than of agents. A heartbeat is
// acknowledged only once the leader has counted it. Each batch also reports the refused agents.
#ifndef BLIXARD_RPC_OPERATIONS_HEARTBEAT_RELAY_H_
#define BLIXARD_RPC_OPERATIONS_HEARTBEAT_RELAY_H_

#include <chrono>
#include <functional>
#include <mutex>
#include <optional>
#include <vector>

#include "absl/types/span.h"
#include "rpc/monitoring/repeating_thread.h"
#include "rpc/operations/service_parts.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/server/handler.h"

namespace blixard::rpc {

// Thread-safe. Outlives the server.
class HeartbeatRelay {
 public:
  using Clock = std::chrono::steady_clock;

  struct Heartbeat {
    ServerCall* call = nullptr;
    const v1::HeartbeatRequest* request = nullptr;
    v1::HeartbeatResponse* response = nullptr;
    Clock::time_point received_at = Clock::now();
  };

  // `serve_singly` takes over a heartbeat that the leader has rejected, or that is still waiting
  // when this replica becomes the leader.
  HeartbeatRelay(const ServiceParts& parts, std::function<void(const Heartbeat&)> serve_singly);

  // Returns false, and leaves the call alone, if it cannot be relayed. Otherwise it finishes the
  // call; with UNAVAILABLE if no leader has counted it within two seconds.
  bool Add(const Heartbeat& heartbeat);

  // Fails the waiting heartbeats. Call it before the replica's transport is destroyed.
  void Stop();

 private:
  void Flush();
  grpc::Status Send(absl::Span<const Heartbeat> batch);
  void RetryOrFail(absl::Span<const Heartbeat> batch, const grpc::Status& error);

  const ServiceParts parts_;
  const std::function<void(const Heartbeat&)> serve_singly_;
  std::optional<Clock::time_point> last_call_;  // used only by the thread
  std::mutex mutex_;
  bool is_stopped_ = false;                // guarded by mutex_
  std::vector<Heartbeat> waiting_;         // guarded by mutex_
  std::optional<RepeatingThread> thread_;  // last, because it uses the other members
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_OPERATIONS_HEARTBEAT_RELAY_H_
