#include "rpc/server/unary_call.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

namespace blixard::rpc {

UnaryCall::Pool::Pool(std::string_view name)
    : small(name, {.min_size = 16,
                   .max_size = 4096,
                   .on_exhausted = memory::OnExhausted::kHeap,
                   .exempt_from_registry_seal = true}),
      roomy(std::string(name) + "_roomy", {.max_size = 2 * kMaxRoomyCalls,
                                           .on_exhausted = memory::OnExhausted::kHeap,
                                           .exempt_from_registry_seal = true}) {}

UnaryCall* UnaryCall::Acquire(const UnaryMethod& method, Pool* pool) {
  UnaryCall* call = nullptr;
  if (pool == nullptr) {
    call = new UnaryCall();
  } else if (pool->roomy_calls++ < kMaxRoomyCalls) {
    call = pool->roomy.Acquire().Detach();
    call->kept_bytes_ = kRoomyCallBytes;
  } else {
    --pool->roomy_calls;
    call = pool->small.Acquire().Detach();
  }
  call->method_ = &method;
  call->pool_ = pool;
  return call;
}

void UnaryCall::Finish(grpc::Status status) {
  if (!status.ok()) return Call::Finish(std::move(status));
  FinishWith(response_.Get(*method_->response));
}

void UnaryCall::Execute(const CallOps& ops) {
  const bool has_failed = ops.finishes && ops.written == nullptr;
  if (!has_failed || !Hold()) Call::Execute(ops);
}

// Leaves half of the deadline, so that the client gets the status instead of an unknown outcome.
bool UnaryCall::Hold() {
  constexpr Clock::duration kMinPause = std::chrono::milliseconds(10);
  if (rules().hooks.hold_limit == nullptr || is_closed() || is_aborted()) return false;
  const Clock::time_point now = Clock::now();
  const Clock::time_point since = failed_at_.emplace(failed_at_.value_or(now));
  const Clock::duration limit =
      std::min(rules().hooks.hold_limit(context(), status()), (context().deadline() - since) / 2);
  const Clock::time_point next = now + std::max((now - since) / 4, kMinPause);
  is_held_ = next <= since + limit && ExpireAt(next);
  return is_held_;
}

void UnaryCall::Expire(Clock::time_point now) {
  if (!is_held_ || now >= context().deadline()) return Call::Expire(now);
  is_held_ = false;
  ExpireAt(context().deadline());
  ClearStatus();
  response_.Clear();
  method_->handler(*this, request_.Get(*method_->request), response_.Get(*method_->response));
}

void UnaryCall::React() {
  if (is_held_ && (is_closed() || is_aborted())) {
    is_held_ = false;
    thread().Submit(*this, {.finishes = true});
  }
  if (!has_started_ && !is_closed() && !has_ended() && has_all_input() && AwaitTurn()) {
    google::protobuf::Message& request = request_.Get(*method_->request);
    has_started_ = TakeOnlyMessage(request);
    if (has_started_) method_->handler(*this, request, response_.Get(*method_->response));
  }
  if (is_awaiting_turn() || (has_started_ && !is_finished())) return;
  if (was_large()) {
    request_.Free();
    response_.Free();
  }
  if (is_closed()) Leave();
}

// A message keeps the capacity of each field, so requests that fill different fields add up.
void UnaryCall::LimitKeptRequest() {
  unmeasured_bytes_ += parsed_bytes();
  if (unmeasured_bytes_ < kRoomyCallBytes) return;
  unmeasured_bytes_ = 0;
  if (request_.ComputeHeapBytes() > kRoomyCallBytes) request_.Free();
}

void UnaryCall::Reset() {
  has_started_ = false;
  failed_at_.reset();
  request_.Clear();
  response_.Clear();
}

void UnaryCall::Release() {
  if (pool_ == nullptr) {
    delete this;
    return;
  }
  LimitKeptRequest();
  if (is_roomy()) --pool_->roomy_calls;
  (is_roomy() ? pool_->roomy : pool_->small).Attach(this).Reset();
}

}  // namespace blixard::rpc
