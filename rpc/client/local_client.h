// A PlacementClient whose replica is in the same process. Not public API.
//
// It needs no endpoints, because that replica forwards to the leader. Its calls are pooled and hold
// their request in serialized form, so a call with a callback allocates nothing in steady state.
#ifndef BLIXARD_RPC_CLIENT_LOCAL_CLIENT_H_
#define BLIXARD_RPC_CLIENT_LOCAL_CLIENT_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <type_traits>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/object_pool.h"
#include "rpc/client/callback_queue.h"
#include "rpc/client/last_answer.h"
#include "rpc/client/open_calls.h"
#include "rpc/client/placement_client.h"
#include "rpc/client/untyped_call.h"
#include "rpc/client/write_outcome.h"
#include "rpc/net/local_channel.h"

namespace blixard::rpc::internal {

// Thread-safe.
class LocalClient {
 public:
  static std::unique_ptr<PlacementClient> Create(std::shared_ptr<LocalChannel> channel,
                                                 const ClientOptions& options);

  LocalClient(std::shared_ptr<LocalChannel> channel, const ClientOptions& options)
      : channel_(std::move(channel)), options_(options), open_(options.call_timeout) {}

  // Close it before destroying the client.
  OpenCalls& open() { return open_; }

  template <class Response>
  void Start(absl::string_view path, const google::protobuf::Message& request,
             PlacementClient::Callback<Response> done, Delivery delivery) {
    open_.callbacks().Expect(delivery);
    CallbackCall<Response>* const call = CallbackCall<Response>::Pool().Acquire().Detach();
    call->done = std::move(done);
    call->delivery = delivery;
    call->Begin(*this, path, request,
                {.is_write = FindIdField(request) != nullptr, .needs_slot = true});
  }
  absl::Status Invoke(const UntypedCall& call);
  absl::Status Watch(v1::WatchRequest request,
                     const std::function<bool(const v1::WatchResponse&)>& visit,
                     const std::stop_token& stop);

  void Wake() { channel_->Wake(); }
  ClientCounters counters() const {
    return {.attempts = attempts_.load(), .retries = retries_.load()};
  }

 private:
  class BlockingCall;
  class WatchCall;

  static const google::protobuf::FieldDescriptor* FindIdField(
      const google::protobuf::Message& request);

  // One call over all its attempts.
  class RetriedCall : public LocalCall {
   public:
    struct Terms {
      bool is_write = false;
      bool needs_slot = false;  // one of kMaxActiveCalls
      absl::Duration extra_time{};
      const Canceller* canceller = nullptr;
    };
    void Begin(LocalClient& client, absl::string_view method,
               const google::protobuf::Message& message, const Terms& terms);

   protected:
    // Without any field, or with only empty ones.
    virtual google::protobuf::Message& ClearResponse() = 0;
    // May destroy this object.
    virtual void Finish(const absl::Status& status) = 0;

    CallbackQueue& callbacks() const { return client_->open_.callbacks(); }
    size_t response_bytes() const { return response_bytes_; }

   private:
    bool IsCancelled() const final {
      return terms_.canceller != nullptr && terms_.canceller->is_cancelled();
    }
    void OnResponse(absl::string_view message) final;
    void OnEnd(const grpc::Status& status) final;

    void Serialize(const google::protobuf::Message& message);
    void Attempt(absl::Duration pause);
    absl::Status TryAttempt(absl::Duration pause);
    void End(absl::Status status);

    LocalClient* client_ = nullptr;
    Terms terms_;
    uint64_t sequence_ = 0;
    absl::Duration limit_;
    Clock::time_point give_up_at_;
    int attempts_ = 0;
    bool has_response_ = false;
    size_t response_bytes_ = 0;
    WriteOutcome outcome_;
    LastAnswer last_answer_;
  };

  template <class Response>
  class CallbackCall final : public RetriedCall, private Completion {
   public:
    static memory::ObjectPool<CallbackCall>& Pool() {
      static auto& pool = *new memory::ObjectPool<CallbackCall>(
          absl::StrCat("local_", Response::descriptor()->name()),
          {.max_size = kMaxIdleCalls,
           .on_exhausted = memory::OnExhausted::kHeap,
           .exempt_from_registry_seal = true});
      return pool;
    }

    void Reset() {
      if (request.capacity() > kKeptBytes) std::string().swap(request);
      if (response_bytes() > kKeptBytes) result_ = absl::UnknownError("");
    }

    PlacementClient::Callback<Response> done;
    Delivery delivery = Delivery::kQueued;

   private:
    google::protobuf::Message& ClearResponse() override {
      if (!result_.ok()) return result_.emplace();
      // Clear would free the content of the oneof.
      if constexpr (std::is_same_v<Response, v1::CreateVmResponse>) {
        result_->mutable_placement()->Clear();
      } else {
        result_->Clear();
      }
      return *result_;
    }

    void Finish(const absl::Status& status) override {
      if (!status.ok()) result_ = status;
      callbacks().Deliver(*this, delivery);
    }

    void Notify() override { done(result_); }
    void Release() override {
      done = nullptr;  // runs the user's destructors, so not inside the pool
      Pool().Attach(this).Reset();
    }

    absl::StatusOr<Response> result_;
  };

  // False: the call is queued, and gets the slot of one that ends.
  bool TakeSlot(RetriedCall& call);
  RetriedCall* PassSlot();

  // Further calls with a callback wait in the client, because their retries would swamp the server.
  static constexpr size_t kMaxActiveCalls = 1024;
  static constexpr size_t kMaxIdleCalls = 256;
  static constexpr size_t kKeptBytes = size_t{32} << 10;

  const std::shared_ptr<LocalChannel> channel_;
  const ClientOptions options_;
  OpenCalls open_;
  std::mutex mutex_;
  size_t active_calls_ = 0;          // guarded by mutex_
  std::deque<RetriedCall*> queued_;  // guarded by mutex_
  std::atomic<uint64_t> attempts_{0};
  std::atomic<uint64_t> retries_{0};
};

}  // namespace blixard::rpc::internal

#endif  // BLIXARD_RPC_CLIENT_LOCAL_CLIENT_H_
