#include "rpc/server/carrier_call.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc {
namespace {

constexpr size_t kResultBatchBytes = size_t{16} << 10;  // one DATA frame
constexpr size_t kEnvelopeBytes = 512;  // ample for the other fields of a message, also when parsed
constexpr size_t kMaxKeptCallerBytes = 1024;

}  // namespace

bool CarrierCall::CanWrite() const {
  return is_open() && output_buffer_bytes() < kResultBatchBytes;
}

void CarrierCall::React() {
  if (is_open() && carried_account_ == nullptr) Greet();
  while (CanWrite() && has_message() && TakeMessage(message_)) Dispatch();
  FailIfTruncated();
  if (is_open() && has_all_input() && !has_message() && carried_.empty()) Fail(grpc::Status::OK);
  if (is_open()) return ScheduleResults();
  ended_small_.clear();
  ended_large_.clear();
  for (const auto& [id, call] : std::exchange(carried_, {})) call->Close();
  if (is_closed() && !is_scheduled_) Leave();
}

void CarrierCall::Greet() {
  // Messages are parsed without AwaitTurn, so they must be cheap.
  if (context().head().encoding() != MessageEncoding::kIdentity) {
    return Fail({grpc::StatusCode::UNIMPLEMENTED, "forwarded calls cannot be compressed"});
  }
  carried_account_ = std::make_shared<MemoryAccount>(rules().client_memory);
  v1::BatchedResult hello;
  hello.set_cluster_id(method_.cluster_id);
  hello.set_replica_id(method_.replica_id);
  AppendOutput(hello);
  NotifyWire();
}

void CarrierCall::Dispatch() {
  if (parsed_bytes() > kMaxBatchedCallBytes + kEnvelopeBytes) {
    return Fail({grpc::StatusCode::INVALID_ARGUMENT,
                 absl::StrCat("forwarded call: want at most ", kMaxBatchedCallBytes, " bytes, got ",
                              message_.ByteSizeLong())});
  }
  if (const auto found = carried_.find(message_.id()); found != carried_.end()) {
    if (message_.cancel()) return found->second->Abort(grpc::Status::CANCELLED);
    return Fail({grpc::StatusCode::INVALID_ARGUMENT,
                 absl::StrCat("forwarded call ", message_.id(), " is already in flight")});
  }
  if (message_.cancel()) return;  // it has crossed the result
  const Route route = RouteCarried();
  if (route.method != nullptr) return StartCarried(*route.method);
  client_.reset();  // it may be too large to keep
  CountRejection(rules(), client_head_.path().empty() ? context().head() : client_head_,
                 route.status);
  AppendResult(message_.id(), route.status);
  NotifyWire();
}

Route CarrierCall::RouteCarried() {
  client_head_.Clear();
  // The follower's certificate may have been revoked since the stream began.
  Route route = FindAndAuthorize(rules(), context().origin(), context().head());
  if (route.method == nullptr) return route;
  if (client_ == nullptr) client_ = std::make_shared<CallOrigin>();
  const grpc::Status unwrapped =
      method_.unwrap(message_.caller(), context().origin(), *client_, client_head_);
  if (!unwrapped.ok()) return {.status = unwrapped};
  client_head_.CountBytes(message_.caller().size());
  if (message_.timeout_ns() > 0) client_head_.SetTimeout(message_.timeout_ns());
  route = FindAndAuthorize(rules(), *client_, client_head_);
  if (route.method == nullptr) return route;
  if (route.method->kind != CallKind::kUnary || route.method->make_call == nullptr) {
    return {.status = {grpc::StatusCode::INVALID_ARGUMENT, "only unary calls can be batched"}};
  }
  if (!HasRoomForCall(rules(), *carried_account_)) return {.status = OverBudgetStatus()};
  return route;
}

void CarrierCall::StartCarried(const Method& method) {
  Call& call = *method.make_call();
  carried_.emplace(message_.id(), &call);
  // Trades the origin for the one that this pooled call has used before.
  std::shared_ptr<CallOrigin> client = std::exchange(client_, std::move(call.kept_origin));
  call.kept_origin = message_.caller().size() <= kMaxKeptCallerBytes ? client : nullptr;
  call.Start({.thread = thread(),
              .wire = *this,
              .stream = message_.id(),
              .origin = std::move(client),
              .head = client_head_,
              .account = carried_account_,
              .rules = rules(),
              .counter = method.counter.get()});
  call.ReceiveOnly(message_.request());
  if (call.expires_at >= expires_at) return;
  expires_at = call.expires_at;
  NotifyWire();
}

// `expires_at` is the earliest deadline of the stream and its calls.
void CarrierCall::Expire(Clock::time_point now) {
  expires_at = context().deadline();
  if (expires_at <= now) return Call::Expire(now);
  for (const auto& [id, call] : carried_) {
    if (call->expires_at <= now) call->Expire(now);
    if (!call->has_ended()) expires_at = std::min(expires_at, call->expires_at);
  }
  NotifyWire();
}

// `call` is still running, so it cannot be closed here. An aborted call comes here twice.
void CarrierCall::Send(Call& call) {
  if (std::exchange(call.has_sent_headers, true)) return;
  (call.output_bytes() <= kSmallCallBytes ? ended_small_ : ended_large_).push_back(&call);
  ScheduleResults();
}

void CarrierCall::ScheduleResults() {
  const bool has_results = !ended_small_.empty() || !ended_large_.empty();
  if (!has_results || !CanWrite() || std::exchange(is_scheduled_, true)) return;
  thread().Submit(*this, {});
}

// Both sizes have a turn in every batch, so a backlog of large responses delays no small one.
void CarrierCall::Execute(const CallOps& /*ops*/) {
  is_scheduled_ = false;
  if (CanWrite()) {
    WriteResults(ended_small_);
    WriteResults(ended_large_);
  }
  NotifyWire();
  React();
}

// Writes the first even if the batch is full.
void CarrierCall::WriteResults(std::vector<Call*>& ended) {
  auto next = ended.begin();
  while (next != ended.end() && (next == ended.begin() || CanWrite())) EndCarried(**next++);
  ended.erase(ended.begin(), next);
}

void CarrierCall::EndCarried(Call& call) {
  if (call.output_bytes() > MessageReader::kMaxMessageBytes - kEnvelopeBytes) {
    AppendResult(call.stream(),
                 {grpc::StatusCode::RESOURCE_EXHAUSTED, "the response is too large to forward"});
  } else {
    std::string& response = *result_.mutable_response();
    response.resize(call.output_bytes());
    call.TakeOutput(reinterpret_cast<uint8_t*>(response.data()), response.size());
    response.erase(0, MessageReader::kPrefixBytes);
    AppendResult(call.stream(), call.status());
    if (response.capacity() > kResultBatchBytes) response.shrink_to_fit();
  }
  carried_.erase(call.stream());
  call.Close();
}

void CarrierCall::AppendResult(int32_t id, const grpc::Status& status) {
  result_.set_id(id);
  if (!status.ok()) {
    result_.set_code(status.error_code());
    result_.set_error_message(TruncateMessage(status.error_message()));
    result_.set_error_details(status.error_details());
  }
  AppendOutput(result_);
  result_.Clear();
}

}  // namespace blixard::rpc
