// The follower's end of PeerForwarding.ForwardCalls (rpc/proto/forwarding.proto).
#ifndef BLIXARD_RPC_SERVICE_FORWARD_STREAM_H_
#define BLIXARD_RPC_SERVICE_FORWARD_STREAM_H_

#include <google/protobuf/message.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <string>
#include <vector>

#include "raft/core/types.h"
#include "rpc/net/tls.h"
#include "rpc/proto/cluster.pb.h"
#include "rpc/proto/forwarding.pb.h"
#include "rpc/server/handler.h"
#include "rpc/server/message_reader.h"
#include "rpc/transport/grpc_wire.h"
#include "rpc/transport/peer_link.h"

namespace blixard::rpc {

// One stream to one leader, with its calls in flight. It may take several attempts to open, but it
// never reopens, so no call can be sent twice.
class ForwardStream final : private ResponseListener {
 public:
  using Clock = std::chrono::steady_clock;

  // Of the calls without a result. With the minimum charge, these are 8,192 calls, which take half
  // of a connection's memory budget at the leader.
  static constexpr size_t kMaxBytesInFlight = size_t{4} << 20;
  static constexpr size_t kMinCallBytes = 512;

  // Without `tls` files it uses plaintext. `poller` and `lookup` outlive it.
  ForwardStream(raft::ClusterId cluster, const v1::NotLeader& leader, const TlsFiles& tls,
                SocketPoller& poller, NameLookup& lookup);

  // These are thread-safe.
  const v1::NotLeader& leader() const { return leader_; }
  // Queues the call, and finishes it later on the poller's thread. Returns false, and leaves the
  // call alone, unless the stream is open and has room for it.
  bool TryAdd(ServerCall& call, const google::protobuf::Message& request,
              google::protobuf::Message& response);
  bool Flush();  // returns whether anything was queued
  // Allows one more attempt to open it, unless it is backing off. Returns whether Poll is due.
  bool Connect(Clock::time_point now);
  // It takes no more calls, and closes after the last result.
  void Retire() { is_retired_ = true; }
  bool is_retired() const { return is_retired_; }
  bool is_connecting() const { return state_ == State::kConnecting; }

  // Only for the poller's thread, after each Wait. Returns false once the stream has closed.
  bool Poll(Clock::time_point now, raft::ReplicaId current_leader);
  // Likewise. The calls in flight get an unknown outcome.
  void Close(const std::string& reason);

 private:
  enum class State : uint8_t { kIdle, kConnecting, kOpen };
  struct Slot {
    ServerCall* call = nullptr;  // null once it is cancelled
    google::protobuf::Message* response = nullptr;
    size_t bytes = 0;  // 0: the slot is free
  };

  void OnHello() override { state_ = State::kOpen; }
  void OnResponseBytes(absl::string_view bytes) override;
  void OnOutdated() override { Retire(); }

  void OnDisconnect();
  void TakeResults();
  Slot ReleaseSlot(int32_t id);
  void Finish(ServerCall& call, const grpc::Status& status);
  void Sweep(raft::ReplicaId current_leader);
  bool IsDrained();

  const raft::ClusterId cluster_;
  const v1::NotLeader leader_;
  std::atomic<State> state_{State::kIdle};
  std::atomic<bool> is_retired_{false};
  std::atomic<Clock::time_point> retry_at_{};
  std::atomic<uint64_t> dropped_{0};  // stays 0, because the link's queue is not used
  PeerLink link_;

  std::mutex mutex_;  // taken before the link's
  // Guarded by mutex_.
  std::vector<Slot> slots_;  // by ID
  std::vector<int32_t> free_ids_;
  size_t bytes_in_flight_ = 0;
  v1::BatchedCall message_;
  std::string batch_;

  // Used only by the poller's thread.
  MessageReader results_;
  v1::BatchedResult result_;
  std::string failure_;  // why it has to close
  std::chrono::milliseconds backoff_{100};
  Clock::time_point sweep_at_{};
  int sweeps_after_leader_change_ = 0;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_FORWARD_STREAM_H_
