#include "rpc/server/unary_call.h"

#include <utility>

namespace blixard::rpc {

UnaryCall* UnaryCall::Acquire(const UnaryMethod& method, Pool* pool) {
  UnaryCall* const call = pool == nullptr ? new UnaryCall() : pool->Acquire().Detach();
  call->method_ = &method;
  call->pool_ = pool;
  return call;
}

void UnaryCall::Finish(grpc::Status status) {
  if (!status.ok()) return Call::Finish(std::move(status));
  FinishWith(response_.Get(*method_->response));
}

void UnaryCall::React() {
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

void UnaryCall::Reset() {
  has_started_ = false;
  request_.Clear();
  response_.Clear();
}

void UnaryCall::Release() {
  if (pool_ == nullptr) {
    delete this;
  } else {
    pool_->Attach(this).Reset();
  }
}

}  // namespace blixard::rpc
