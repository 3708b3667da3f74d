// Forwards calls that need the leader, so that clients need no leader discovery.
#ifndef BLIXARD_RPC_SERVICE_FORWARDER_H_
#define BLIXARD_RPC_SERVICE_FORWARDER_H_

#include <google/protobuf/message.h>
#include <grpcpp/channel.h>
#include <grpcpp/support/status.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "raft/core/types.h"
#include "rpc/monitoring/repeating_thread.h"
#include "rpc/net/tls.h"
#include "rpc/proto/cluster.pb.h"
#include "rpc/server/call_counts.h"
#include "rpc/server/handler.h"
#include "rpc/service/forwarded_call.h"

namespace blixard::rpc {

class ForwardBatcher;
class ReplicaChannel;

struct ForwarderOptions {
  raft::ClusterId cluster{0};
  raft::ReplicaId self = raft::kNoReplica;
  bool is_enabled = true;
  TlsFiles tls = {};  // of this replica toward its peers
  // Both are thread-safe. `leader` runs for every write and must not allocate.
  std::function<raft::ReplicaId()> leader;
  std::function<std::string(raft::ReplicaId)> find_address;                  // empty: unknown
  std::function<std::vector<raft::ReplicaId>()> awaited_founders = nullptr;  // as raft::Replica's
};

// A call takes at most one hop, which is never retried here. The hop uses TLS exactly if the client
// does, so the leader applies the same rules as to a direct call. The connection is replaced when
// the TLS files change or the leader rejects it. Thread-safe; outlives the server.
class Forwarder {
 public:
  explicit Forwarder(ForwarderOptions options);
  ~Forwarder();

  const ForwarderOptions& options() const { return options_; }

  // Whether `call` may be forwarded, whoever leads.
  bool MayForward(const CallContext& call) const;
  // Whether another replica leads and `call` may be forwarded to it.
  bool ShouldForward(const CallContext& call) const;

  // Sends `request` to the leader and finishes `call` with the leader's response. An unknown
  // outcome is UNAVAILABLE. NotLeader means that the leader does not support forwarding.
  // A unary call joins a batch if the stream to the leader is open and has room.
  void Forward(ServerCall& call, const google::protobuf::Message& request,
               google::protobuf::Message& response);
  // Likewise, but as a gRPC call of its own, which can also carry a message of a stream.
  void ForwardSingly(ServerCall& call, const google::protobuf::Message& request,
                     google::protobuf::Message& response, StreamPosition position);

  // The calls that this thread forwards between these two are written together. Others leave at
  // once.
  void Gather();
  void Flush();

  ForwardingCounts Count() const;

  // Calls the leader in this replica's own name, and waits for the result.
  grpc::Status CallLeader(const std::string& path, const google::protobuf::Message& request,
                          google::protobuf::Message& response, std::chrono::nanoseconds timeout);

  // The status for a call that this replica did not execute because it does not lead: NotLeader if
  // the call may not be forwarded, otherwise NOT_EXECUTED, which the server holds.
  grpc::Status RefusalStatus(const CallContext& call) const;

  v1::NotLeader FindLeader() const;
  bool IsLeader() const { return options_.leader() == options_.self; }

 private:
  struct Hop;
  struct CachedChannel {
    std::unique_ptr<ReplicaChannel> leader;
    std::shared_ptr<grpc::Channel> channel;  // of the latest call, perhaps to an earlier leader
    std::chrono::steady_clock::time_point created_at;
    bool is_stale = false;  // its handshake predates the current certificates, or was rejected
  };

  // Needs mutex_. kUnavailable while the name is not resolved.
  absl::StatusOr<std::shared_ptr<grpc::Channel>> ChannelTo(
      const std::string& address, bool is_secured, std::shared_ptr<grpc::Channel>& replaced);
  void Complete(Hop& hop, const grpc::Status& status);
  void CancelAbandonedHops();
  void FollowCertificates();

  const ForwarderOptions options_;
  const std::unique_ptr<ForwardBatcher> batcher_;
  std::atomic<uint64_t> single_calls_{0};
  TlsFilesWatch tls_watch_{options_.tls};  // used only by sweeper_
  std::mutex mutex_;
  // Guarded by mutex_.
  CachedChannel plaintext_;
  CachedChannel secured_;
  absl::flat_hash_map<const Hop*, std::shared_ptr<Hop>> hops_;

  RepeatingThread sweeper_;  // last, because it uses the other members
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_FORWARDER_H_
