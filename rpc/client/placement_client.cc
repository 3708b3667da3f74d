#include "rpc/client/placement_client.h"

#include <grpcpp/grpcpp.h>

#include <future>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "rpc/client/callback_queue.h"
#include "rpc/client/field_levels.h"
#include "rpc/client/limited_context.h"
#include "rpc/client/local_client.h"
#include "rpc/client/remote_client.h"
#include "rpc/client/replica_stubs.h"
#include "rpc/client/untyped_call.h"
#include "rpc/net/host_port.h"
#include "rpc/proto/placement.grpc.pb.h"

namespace blixard::rpc {
namespace {

using AsyncStub = v1::Placement::StubInterface::async_interface;

using internal::Delivery;

using Ended = internal::RemoteClient::Call::Ended;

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
v1::RequestId* IdOf([[maybe_unused]] Request& request) {
  if constexpr (requires { request.mutable_request_id(); }) return request.mutable_request_id();
  return nullptr;
}

template <class Request>
absl::string_view PathOf() {
  static const std::string& path = *new std::string(absl::StrCat(
      "/blixard.v1.Placement/", absl::StripSuffix(Request::descriptor()->name(), "Request")));
  return path;
}

// A call of the Placement service. Deletes itself after its callback.
template <class Request, class Response = PlacementClient::ResponseTo<Request>>
class TypedCall final : private internal::RemoteClient::Call, private internal::Completion {
 public:
  TypedCall(internal::RemoteClient& client, Request request,
            PlacementClient::Callback<Response> done, Delivery delivery)
      : Call(client), request_(std::move(request)), done_(std::move(done)), delivery_(delivery) {}

  void Start() {
    callbacks().Expect(delivery_);
    Begin({.id = IdOf(request_), .level = LevelOfRequest(request_)});
  }

 private:
  void SendTo(const ReplicaStubs::Stubs& stubs, LimitedContext& context, Ended ended) override {
    Send(*stubs.placement->async(), context.get(), request_, &result_.emplace(), std::move(ended));
  }

  void Finish(const absl::Status& status) override {
    if (!status.ok()) result_ = status;
    callbacks().Deliver(*this, delivery_);
  }

  void Notify() override { done_(result_); }
  void Release() override { delete this; }

  Request request_;
  const PlacementClient::Callback<Response> done_;
  const Delivery delivery_;
  absl::StatusOr<Response> result_;
};

}  // namespace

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
  return std::unique_ptr<PlacementClient>(
      new PlacementClient(std::make_unique<internal::RemoteClient>(options)));
}

std::unique_ptr<PlacementClient> internal::LocalClient::Create(
    std::shared_ptr<LocalChannel> channel, const ClientOptions& options) {
  std::unique_ptr<PlacementClient> client(new PlacementClient(nullptr));
  client->local_ = std::make_shared<LocalClient>(std::move(channel), options);
  return client;
}

PlacementClient::PlacementClient(std::unique_ptr<internal::RemoteClient> remote)
    : remote_(std::move(remote)) {}

PlacementClient::~PlacementClient() {
  if (local_ != nullptr) local_->open().Close();
  if (remote_ != nullptr) remote_->open().Close();
}

template <class Request>
void PlacementClient::Ask(Request request, Callback<ResponseTo<Request>> done) {
  if (local_ != nullptr) return AskWithoutCopy(request, std::move(done));
  (new TypedCall<Request>(*remote_, std::move(request), std::move(done), Delivery::kQueued))
      ->Start();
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
  absl::StatusOr<Response> result;
  std::promise<void> promise;
  const std::future<void> has_ended = promise.get_future();
  // Moves the promise out first, because this function returns as soon as it is set.
  const Callback<Response> done = [&](const absl::StatusOr<Response>& ended) {
    result = ended;
    std::promise(std::move(promise)).set_value();
  };
  if (local_ != nullptr) {
    local_->Start(PathOf<Request>(), request, done, Delivery::kInline);
  } else {
    (new TypedCall<Request>(*remote_, std::move(request), done, Delivery::kInline))->Start();
  }
  has_ended.wait();
  return result;
}

void PlacementClient::OnCancel() {
  if (local_ != nullptr) local_->Wake();
}

absl::Status PlacementClient::Invoke(const internal::UntypedCall& call) {
  return local_ != nullptr ? local_->Invoke(call) : remote_->Invoke(call);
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
  return local_ != nullptr ? watch(local_) : watch(remote_);
}

ClientCounters PlacementClient::counters() const {
  return local_ != nullptr ? local_->counters() : remote_->counters();
}

#define BLIXARD_PLACEMENT_CALL(name)                                                   \
  template void PlacementClient::Ask(v1::name##Request, Callback<v1::name##Response>); \
  template absl::StatusOr<v1::name##Response> PlacementClient::Ask(v1::name##Request);
BLIXARD_UNARY_PLACEMENT_CALLS(BLIXARD_PLACEMENT_CALL)
BLIXARD_PLACEMENT_CALL(PlaceVms)
#undef BLIXARD_PLACEMENT_CALL

}  // namespace blixard::rpc
