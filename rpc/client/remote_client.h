// A PlacementClient that reaches its replicas over gRPC. Not public API.
#ifndef BLIXARD_RPC_CLIENT_REMOTE_CLIENT_H_
#define BLIXARD_RPC_CLIENT_REMOTE_CLIENT_H_

#include <grpcpp/support/status.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "rpc/client/endpoints.h"
#include "rpc/client/last_answer.h"
#include "rpc/client/limited_context.h"
#include "rpc/client/open_calls.h"
#include "rpc/client/placement_client.h"
#include "rpc/client/replica_stubs.h"
#include "rpc/client/steady_timer.h"
#include "rpc/client/untyped_call.h"
#include "rpc/client/write_outcome.h"

namespace blixard::rpc::internal {

// Thread-safe.
class RemoteClient {
 public:
  class Call;

  explicit RemoteClient(const ClientOptions& options);

  // Close it before destroying the client.
  OpenCalls& open() { return open_; }

  absl::Status Invoke(const UntypedCall& call);
  absl::Status Watch(v1::WatchRequest request,
                     const std::function<bool(const v1::WatchResponse&)>& visit,
                     const std::stop_token& stop);

  ClientCounters counters() const {
    return {
        .attempts = attempts_.load(), .retries = retries_.load(), .redirects = redirects_.load()};
  }

 private:
  void LearnMembers(const Endpoints::Endpoint& endpoint, const ReplicaStubs::Stubs& stubs,
                    absl::Duration interval);
  bool seeks_leader() const { return options_.routing == Routing::kLeader; }

  const ClientOptions options_;
  Endpoints endpoints_;
  OpenCalls open_;
  std::atomic<uint32_t> known_level_{0};
  std::atomic<uint64_t> attempts_{0};
  std::atomic<uint64_t> retries_{0};
  std::atomic<uint64_t> redirects_{0};
  std::mutex mutex_;
  // Guarded by mutex_.
  SteadyTime learn_at_{};
  const Endpoints::Endpoint* listed_at_ = nullptr;  // the replica of the latest listing
};

// The retry loop of one call. It knows no message type, so that it is compiled only once.
class RemoteClient::Call {
 public:
  using Ended = std::function<void(grpc::Status)>;

 protected:
  struct Options {
    v1::RequestId* id = nullptr;  // within the request; null for a read
    uint32_t level = 0;           // see field_levels.h
    absl::Duration extra_time{};
    const Canceller* canceller = nullptr;
    absl::Duration learn_members_every = absl::Seconds(5);
  };

  explicit Call(RemoteClient& client) : client_(client) {}
  ~Call() = default;

  // Fills in the request ID and starts the first attempt. Finish runs exactly once, on any thread,
  // and possibly before this returns.
  void Begin(const Options& options);

  virtual void SendTo(const ReplicaStubs::Stubs& stubs, LimitedContext& context, Ended ended) = 0;
  // May destroy this object.
  virtual void Finish(const absl::Status& status) = 0;

  CallbackQueue& callbacks() const { return client_.open_.callbacks(); }

 private:
  bool is_write() const { return options_.id != nullptr; }
  void Attempt();
  bool IsCancelled() const;
  absl::Duration AttemptTimeout() const;
  void CheckServer();
  void NoteReason(const grpc::Status& error);
  void OnFailedCheck(const grpc::Status& status);
  void SendRequest();
  void Answer(const grpc::Status& status);
  void Retry(const grpc::Status& status, Endpoints::Meaning meaning);
  std::string Outcome() const;
  absl::Duration PauseAfter(Endpoints::Meaning meaning);
  void End(const absl::Status& status);

  RemoteClient& client_;
  Options options_;
  bool is_level_too_low_ = false;  // by the last answer
  bool needs_current_level_ = false;
  absl::Duration limit_;
  SteadyTime give_up_at_;
  int attempts_ = 0;
  WriteOutcome outcome_;
  LastAnswer last_answer_;
  const Endpoints::Endpoint* endpoint_ = nullptr;
  std::shared_ptr<const ReplicaStubs::Stubs> stubs_;  // of endpoint_
  std::optional<LimitedContext> context_;
};

}  // namespace blixard::rpc::internal

#endif  // BLIXARD_RPC_CLIENT_REMOTE_CLIENT_H_
