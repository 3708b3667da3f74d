#include "rpc/client/placement_client.h"

#include <glog/logging.h>
#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <atomic>
#include <future>
#include <mutex>
#include <optional>
#include <type_traits>
#include <utility>

#include "absl/random/random.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "rpc/client/callback_queue.h"
#include "rpc/client/endpoints.h"
#include "rpc/client/field_levels.h"
#include "rpc/client/last_answer.h"
#include "rpc/client/level_error.h"
#include "rpc/client/limited_context.h"
#include "rpc/client/local_client.h"
#include "rpc/client/open_calls.h"
#include "rpc/client/recheck.h"
#include "rpc/client/steady_timer.h"
#include "rpc/client/untyped_call.h"
#include "rpc/client/write_outcome.h"
#include "rpc/net/host_port.h"
#include "rpc/proto/membership.grpc.pb.h"
#include "rpc/proto/placement.grpc.pb.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {
namespace {

using AsyncStub = v1::Placement::StubInterface::async_interface;

using internal::Delivery;

using Ended = std::function<void(grpc::Status)>;

#define BLIXARD_PLACEMENT_CALL(name)                                                         \
  void Send(AsyncStub& stub, grpc::ClientContext* context, const v1::name##Request& request, \
            v1::name##Response* response, Ended ended) {                                     \
    stub.name(context, &request, response, std::move(ended));                                \
  }
BLIXARD_UNARY_PLACEMENT_CALLS(BLIXARD_PLACEMENT_CALL)
#undef BLIXARD_PLACEMENT_CALL

// A stream with one batch in it. Deletes itself.
class LoneBatch : public grpc::ClientBidiReactor<v1::PlaceVmsRequest, v1::PlaceVmsResponse> {
 public:
  explicit LoneBatch(Ended ended) : ended_(std::move(ended)) {}

  void OnReadDone(bool ok) override { is_answered_ = ok; }
  void OnDone(const grpc::Status& status) override {
    const bool is_cut = status.ok() && !is_answered_;
    ended_(is_cut ? grpc::Status(grpc::StatusCode::UNAVAILABLE, "no response was received")
                  : status);
    delete this;
  }

 private:
  const Ended ended_;
  bool is_answered_ = false;
};

void Send(AsyncStub& stub, grpc::ClientContext* context, const v1::PlaceVmsRequest& request,
          v1::PlaceVmsResponse* response, Ended ended) {
  auto* const batch = new LoneBatch(std::move(ended));
  stub.PlaceVms(context, batch);
  batch->StartWriteLast(&request, grpc::WriteOptions());
  batch->StartRead(response);
  batch->StartCall();
}

// Reads have no request id: asking twice does no harm.
template <class Request>
constexpr bool kIsChange = requires(Request request) { request.mutable_request_id(); };

template <class Request>
constexpr bool kIsUntyped = std::is_base_of_v<internal::UntypedCall, Request>;

template <class Request>
absl::Duration ExtraTime([[maybe_unused]] const Request& request) {
  if constexpr (kIsUntyped<Request>) return request.extra_time;
  return absl::ZeroDuration();
}

template <class Request>
absl::string_view PathOf() {
  static const std::string& path = *new std::string(absl::StrCat(
      "/blixard.v1.Placement/", absl::StripSuffix(Request::descriptor()->name(), "Request")));
  return path;
}

constexpr absl::Duration kLearnMembersEvery = absl::Seconds(5);
// Node agents are many, and would otherwise list the members with every heartbeat.
constexpr absl::Duration kAgentsLearnMembersEvery = absl::Minutes(1);

// Each listing costs the leader a call, and may move the client to another replica.
constexpr absl::Duration kSpreadEvery = absl::Minutes(10);

absl::Duration RandomUpTo(absl::Duration limit) {
  absl::BitGen random;
  return limit * absl::Uniform(random, 0.0, 1.0);
}

std::optional<uint64_t> SeedFor(Routing routing) {
  absl::BitGen random;
  return routing == Routing::kLeader ? std::nullopt
                                     : std::optional(absl::Uniform<uint64_t>(random));
}

struct Listing {
  explicit Listing(absl::Duration limit) : context(limit) {}

  LimitedContext context;
  v1::ListMembersRequest request;
  v1::ListMembersResponse response;
};

std::vector<std::string> AddressesOf(const v1::ListMembersResponse& members) {
  std::vector<std::string> addresses;
  for (const v1::Member& member : members.members()) {
    if (!member.address().empty()) addresses.push_back(member.address());
  }
  return addresses;
}

std::vector<std::string> ServingAddressesOf(const v1::ListMembersResponse& members) {
  std::vector<std::string> addresses;
  for (const v1::Member& member : members.members()) {
    const bool keeps_up =
        member.active() && !member.lost_data() && !member.lagging() && member.state() != "snapshot";
    if (!member.address().empty() && (keeps_up || member.leads()))
      addresses.push_back(member.address());
  }
  return addresses;
}

}  // namespace

class PlacementClient::Impl {
 public:
  explicit Impl(const ClientOptions& options)
      : options_(options),
        endpoints_(options.endpoints, options.tls, SeedFor(options.routing)),
        open_(options.call_timeout) {}

  internal::OpenCalls& open() { return open_; }

  template <class Request, class Response>
  void Start(Request request, Callback<Response> done, Delivery delivery) {
    open_.callbacks().Expect(delivery);
    open_.BeginCall();
    if constexpr (kIsChange<Request>) open_.BeginWrite(*request.mutable_request_id());
    (new Call<Request, Response>(*this, std::move(request), std::move(done), delivery))->Attempt();
  }

  absl::Status Watch(v1::WatchRequest request,
                     const std::function<bool(const v1::WatchResponse&)>& visit,
                     const std::stop_token& stop) {
    LastAnswer last_answer;
    SteadyTime give_up_at = After(options_.call_timeout);
    while (!stop.stop_requested()) {
      const Endpoints::Endpoint* const endpoint = endpoints_.Leader();
      grpc::ClientContext context;
      const std::stop_callback cancel(stop, [&] { context.TryCancel(); });
      const auto stream = endpoint->stub->Watch(&context, request);
      v1::WatchResponse response;
      while (stream->Read(&response)) {
        // A response that repeats the position only shows that the watch is alive.
        const bool advances = response.applied_index() > request.after_index();
        request.set_after_index(response.applied_index());
        give_up_at = After(options_.call_timeout);
        if (!advances || stop.stop_requested() || visit(response)) continue;
        context.TryCancel();
        stream->Finish();
        return absl::OkStatus();
      }
      const grpc::Status status = stream->Finish();
      if (stop.stop_requested()) break;
      last_answer.Note(endpoint->address, FromGrpcStatus(status));
      if (endpoints_.Learn(endpoint, status) == Endpoints::Meaning::kFinal) {
        return FromGrpcStatus(status);
      }
      if (absl::Status tls = endpoints_.CheckHandshakes(last_answer); !tls.ok()) return tls;
      if (TimeUntil(give_up_at) <= absl::ZeroDuration()) {
        return absl::UnavailableError(
            absl::StrCat("cannot watch any replica; ", last_answer.ToString()));
      }
      SleepUnlessStopped(options_.retry_pause, stop);
    }
    return internal::WatchCancelledError();
  }

  ClientCounters counters() const {
    return {
        .attempts = attempts_.load(), .retries = retries_.load(), .redirects = redirects_.load()};
  }

 private:
  struct LevelProbe {
    explicit LevelProbe(absl::Duration limit) : context(limit) {
      request.set_consistency(v1::CONSISTENCY_STALE);
    }

    LimitedContext context;
    v1::GetFeatureLevelRequest request;
    v1::GetFeatureLevelResponse response;
  };

  // One call over all its attempts; deletes itself after its callback.
  template <class Request, class Response>
  class Call final : private internal::Completion {
   public:
    Call(Impl& client, Request request, Callback<Response> done, Delivery delivery)
        : client_(client),
          request_(std::move(request)),
          done_(std::move(done)),
          delivery_(delivery),
          limit_((kIsChange<Request> ? client.open_.write_timeout() : client.open_.read_timeout()) +
                 ExtraTime(request_)),
          give_up_at_(After(limit_)) {}

    void Attempt() {
      if (IsCancelled()) return End(absl::CancelledError("the call was cancelled"));
      client_.attempts_.fetch_add(1, std::memory_order_relaxed);
      if (attempts_++ > 0) client_.retries_.fetch_add(1, std::memory_order_relaxed);
      endpoint_ = client_.endpoints_.Leader();
      if (client_.known_level_.load() < NeededLevel()) return CheckServer();
      if (!kIsChange<Request>) return SendRequest();
      EnsureConnected(endpoint_->channel, AttemptTimeout(), [this](const grpc::Status& connected) {
        if (connected.ok()) return SendRequest();
        Retry(connected, client_.endpoints_.Learn(endpoint_, connected));
      });
    }

   private:
    bool IsCancelled() const {
      if constexpr (kIsUntyped<Request>) return request_.canceller->is_cancelled();
      return false;
    }

    uint32_t NeededLevel() const {
      if constexpr (kIsUntyped<Request>) {
        return request_.level;
      } else {
        return LevelOfFields(request_);
      }
    }

    absl::Duration AttemptTimeout() const {
      return std::min(TimeUntil(give_up_at_),
                      client_.options_.attempt_timeout + ExtraTime(request_));
    }

    // Sends the request only if this replica knows its fields.
    void CheckServer() {
      const auto probe = std::make_shared<LevelProbe>(AttemptTimeout());
      Send(*endpoint_->stub->async(), probe->context.get(), probe->request, &probe->response,
           [this, probe](const grpc::Status& status) {
             if (!status.ok()) return OnFailedCheck(probe->context.Explain(status));
             const uint32_t level = probe->response.feature_level();
             if (level > client_.known_level_.load()) client_.known_level_.store(level);
             // A replica that has answered knows the fields of level 3, and refuses them itself.
             if (level >= NeededLevel() || NeededLevel() == 3) return SendRequest();
             // A new cluster is at level 0 for a moment, so that is worth a retry.
             OnFailedCheck(WithReason({level == 0 ? grpc::StatusCode::RESOURCE_EXHAUSTED
                                                  : grpc::StatusCode::FAILED_PRECONDITION,
                                       absl::StrCat("the request needs feature level ",
                                                    NeededLevel(), " and the cluster is at level ",
                                                    level, "; see blixardctl cluster members")},
                                      kLevelTooLowReason));
           });
    }

    // An attempt that times out says nothing new about the cause.
    void NoteReason(const grpc::Status& error) {
      if (error.error_code() != grpc::StatusCode::DEADLINE_EXCEEDED)
        is_level_too_low_ = FindReason(error) == kLevelTooLowReason;
    }

    void OnFailedCheck(const grpc::Status& status) {
      NoteReason(status);
      if (status.error_code() == grpc::StatusCode::UNIMPLEMENTED) {
        is_level_too_low_ = true;
        return End(outcome_.Qualify(absl::FailedPreconditionError(absl::StrCat(
            "the request needs feature level ", NeededLevel(), ", which the replica at ",
            endpoint_->address, " does not support; upgrade every replica"))));
      }
      const Endpoints::Meaning meaning = client_.endpoints_.Learn(endpoint_, status);
      if (meaning != Endpoints::Meaning::kFinal) return Retry(status, meaning);
      End(outcome_.Qualify(FromGrpcStatus(status)));
    }

    void SendRequest() {
      context_.emplace(AttemptTimeout());
      if (client_.seeks_leader()) context_->get()->AddMetadata(kNoForwardHeader, "1");
      const auto ended = [this](const grpc::Status& status) { Answer(context_->Explain(status)); };
      if constexpr (kIsUntyped<Request>) {
        request_.Send(endpoint_->channel, context_->shared(), ended);
      } else {
        response_.Clear();
        Send(*endpoint_->stub->async(), context_->get(), request_, &response_, ended);
      }
    }

    void Answer(const grpc::Status& status) {
      if (status.ok()) {
        client_.endpoints_.OnSuccess(endpoint_);
        client_.LearnMembers(*endpoint_,
                             kIsUntyped<Request> ? kAgentsLearnMembersEvery : kLearnMembersEvery);
        return End(std::move(response_));
      }
      if (IsCancelled()) return End(absl::CancelledError("the call was cancelled"));
      NoteReason(status);
      // Anything else may be asked again: the request id makes that safe.
      const Endpoints::Meaning meaning = client_.endpoints_.Learn(endpoint_, status);
      if (meaning == Endpoints::Meaning::kFinal) {
        return End(outcome_.Qualify(FromGrpcStatus(status)));
      }
      if (kIsChange<Request>) outcome_.RecordAttempt(status);
      Retry(status, meaning);
    }

    void Retry(const grpc::Status& status, Endpoints::Meaning meaning) {
      last_answer_.Note(endpoint_->address, FromGrpcStatus(status));
      const absl::Status tls = client_.endpoints_.CheckHandshakes(last_answer_);
      // Not on the first attempt, so that a caller that loops is paced by at least one pause.
      if (!tls.ok() && attempts_ > 1 && !outcome_.may_be_applied()) return End(tls);
      const absl::Duration pause = std::max(PauseAfter(meaning), FindRetryDelay(status));
      if (!outcome_.HasTimeToRetry(TimeUntil(give_up_at_) - pause, limit_)) {
        return End(TimeoutError(limit_, attempts_, Outcome()));
      }
      if (pause == absl::ZeroDuration()) return Attempt();
      SteadyTimer::Shared().Set(After(pause), [this] { Attempt(); });
    }

    std::string Outcome() const {
      if (kIsChange<Request>) return outcome_.Describe(last_answer_);
      return absl::StrCat("nothing was read; ", last_answer_.ToString());
    }

    absl::Duration PauseAfter(Endpoints::Meaning meaning) {
      const bool redirected = meaning == Endpoints::Meaning::kRedirected;
      if (redirected) client_.redirects_.fetch_add(1, std::memory_order_relaxed);
      if (redirected && attempts_ == 1) return absl::ZeroDuration();
      // All clients of a lost replica come at once, and each needs a handshake at the next one.
      const bool moves = !client_.seeks_leader() && meaning == Endpoints::Meaning::kUnclear;
      const absl::Duration pause = client_.options_.retry_pause;
      return moves ? pause + RandomUpTo(9 * pause) : pause * std::min(attempts_, 10);
    }

    void End(absl::StatusOr<Response> result) {
      if constexpr (kIsChange<Request>) client_.open_.EndWrite(request_.request_id().sequence());
      if (!result.ok() && is_level_too_low_) result = MarkLevelTooLow(result.status());
      result_ = std::move(result);
      context_.reset();
      internal::OpenCalls& open = client_.open_;
      open.callbacks().Deliver(*this, delivery_);
      open.EndCall();
    }

    void Notify() override { done_(result_); }
    void Release() override { delete this; }

    Impl& client_;
    const Request request_;
    const Callback<Response> done_;
    const Delivery delivery_;
    bool is_level_too_low_ = false;
    const absl::Duration limit_;
    const SteadyTime give_up_at_;
    int attempts_ = 0;
    WriteOutcome outcome_;
    LastAnswer last_answer_;
    const Endpoints::Endpoint* endpoint_ = nullptr;
    std::optional<LimitedContext> context_;
    Response response_;
    absl::StatusOr<Response> result_;
  };

  // So that the cluster is found even after all whom the caller named were replaced. Whoever
  // executed a change leads, or did.
  void LearnMembers(const Endpoints::Endpoint& endpoint, absl::Duration interval) {
    {
      std::lock_guard lock(mutex_);
      if (TimeUntil(learn_at_) > absl::ZeroDuration()) return;
      learn_at_ = After(seeks_leader() ? interval : kSpreadEvery / 2 + RandomUpTo(kSpreadEvery));
    }
    open_.BeginCall();
    auto* const listing = new Listing(options_.attempt_timeout);
    if (seeks_leader()) listing->context.get()->AddMetadata(kNoForwardHeader, "1");
    endpoint.membership->async()->ListMembers(
        listing->context.get(), &listing->request, &listing->response,
        [this, listing](const grpc::Status& status) {
          if (status.ok()) endpoints_.FollowMembers(AddressesOf(listing->response));
          if (status.ok() && !seeks_leader())
            endpoints_.PreferAmong(ServingAddressesOf(listing->response));
          delete listing;
          open_.EndCall();
        });
  }

  bool seeks_leader() const { return options_.routing == Routing::kLeader; }

  const ClientOptions options_;
  Endpoints endpoints_;
  internal::OpenCalls open_;
  std::atomic<uint32_t> known_level_{0};
  std::atomic<uint64_t> attempts_{0};
  std::atomic<uint64_t> retries_{0};
  std::atomic<uint64_t> redirects_{0};
  std::mutex mutex_;
  SteadyTime learn_at_{};  // guarded by mutex_
};

absl::StatusOr<std::unique_ptr<PlacementClient>> PlacementClient::Create(
    const ClientOptions& options) {
  if (options.endpoints.empty()) {
    return absl::InvalidArgumentError("endpoints: at least one host:port is required");
  }
  for (const std::string& endpoint : options.endpoints) {
    if (absl::Status valid = CheckHostPort("endpoints", endpoint); !valid.ok()) return valid;
  }
  // An agent that did not start would get its host fenced.
  absl::Status valid = options.routing == Routing::kAnyReplica
                           ? options.tls.ValidateAllowingExpiry()
                           : options.tls.Validate();
  if (!valid.ok()) return valid;
  return std::unique_ptr<PlacementClient>(new PlacementClient(std::make_unique<Impl>(options)));
}

std::unique_ptr<PlacementClient> internal::LocalClient::Create(
    std::shared_ptr<LocalChannel> channel, const ClientOptions& options) {
  std::unique_ptr<PlacementClient> client(new PlacementClient(nullptr));
  client->local_ = std::make_shared<LocalClient>(std::move(channel), options);
  return client;
}

PlacementClient::PlacementClient(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

PlacementClient::~PlacementClient() {
  if (local_ != nullptr) local_->open().Close();
  if (impl_ != nullptr) impl_->open().Close();
}

template <class Request>
void PlacementClient::Ask(Request request, Callback<ResponseTo<Request>> done) {
  if (local_ != nullptr) return AskWithoutCopy(request, std::move(done));
  impl_->Start<Request, ResponseTo<Request>>(std::move(request), std::move(done),
                                             Delivery::kQueued);
}

template <class Request>
void PlacementClient::AskWithoutCopy(const Request& request, Callback<ResponseTo<Request>> done) {
  if (local_ == nullptr) return Ask(request, std::move(done));
  local_->Start<ResponseTo<Request>>(PathOf<Request>(), request, std::move(done),
                                     Delivery::kQueued);
}

template void PlacementClient::AskWithoutCopy(const v1::CreateVmRequest&,
                                              Callback<v1::CreateVmResponse>);
template void PlacementClient::AskWithoutCopy(const v1::DeleteVmRequest&,
                                              Callback<v1::DeleteVmResponse>);

template <class Request>
absl::StatusOr<PlacementClient::ResponseTo<Request>> PlacementClient::Ask(Request request) {
  using Response = ResponseTo<Request>;
  if (absl::Status held = PreparePreconditions(request); !held.ok()) return held;
  std::promise<absl::StatusOr<Response>> promise;
  std::future<absl::StatusOr<Response>> result = promise.get_future();
  // Moves the promise out first, because this function returns as soon as it is set.
  const Callback<Response> done = [&promise](const absl::StatusOr<Response>& ended) {
    std::promise(std::move(promise)).set_value(ended);
  };
  if (local_ != nullptr) {
    local_->Start(PathOf<Request>(), request, done, Delivery::kInline);
  } else {
    impl_->Start(std::move(request), done, Delivery::kInline);
  }
  return result.get();
}

absl::Status PlacementClient::RecheckIfNeeded(google::protobuf::Message& request) {
  if (internal::HasClientVersion(request)) return internal::Recheck(*this, request);
  if (cluster_checks_preconditions_) return absl::OkStatus();
  const absl::StatusOr<bool> checks = internal::ChecksPreconditions(*this);
  if (!checks.ok()) return checks.status();
  if (!*checks) return internal::Recheck(*this, request);
  cluster_checks_preconditions_ = true;
  return absl::OkStatus();
}

void PlacementClient::OnCancel() {
  if (local_ != nullptr) local_->Wake();
}

absl::Status PlacementClient::Invoke(const internal::UntypedCall& call) {
  if (local_ != nullptr) return local_->Invoke(call);
  const auto promise = std::make_shared<std::promise<absl::Status>>();
  std::future<absl::Status> result = promise->get_future();
  const Callback<internal::NoResponse> done = [promise](const auto& ended) {
    promise->set_value(ended.status());
  };
  if (call.id != nullptr) {
    impl_->Start(internal::UntypedWrite{call}, done, Delivery::kInline);
  } else {
    impl_->Start(call, done, Delivery::kInline);
  }
  return result.get();
}

absl::Status PlacementClient::Watch(v1::WatchRequest request,
                                    const std::function<bool(const v1::WatchResponse&)>& visit) {
  return WatchUntil({}, std::move(request), visit);
}

absl::Status PlacementClient::WatchUntil(
    const std::stop_token& stop, v1::WatchRequest request,
    const std::function<bool(const v1::WatchResponse&)>& visit) {
  const auto watch = [&](const auto shared) {
    return shared->open().RunWatch(stop, [&](const std::stop_token& stop_or_close) {
      return shared->Watch(std::move(request), visit, stop_or_close);
    });
  };
  return local_ != nullptr ? watch(local_) : watch(impl_);
}

ClientCounters PlacementClient::counters() const {
  return local_ != nullptr ? local_->counters() : impl_->counters();
}

#define BLIXARD_PLACEMENT_CALL(name)                                                   \
  template void PlacementClient::Ask(v1::name##Request, Callback<v1::name##Response>); \
  template absl::StatusOr<v1::name##Response> PlacementClient::Ask(v1::name##Request);
BLIXARD_UNARY_PLACEMENT_CALLS(BLIXARD_PLACEMENT_CALL)
BLIXARD_PLACEMENT_CALL(PlaceVms)
#undef BLIXARD_PLACEMENT_CALL

}  // namespace blixard::rpc
