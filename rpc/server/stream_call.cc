#include "rpc/server/stream_call.h"

#include <utility>

namespace blixard::rpc {

// A handler's operations run later, so no event can release the call while it is delivered.
void StreamCall::React() {
  if (!has_started_ && !is_closed() && !has_ended()) StartHandler();
  if (handler_ != nullptr) NotifyHandler();
  if (!is_closed() || is_awaiting_turn() || (has_started_ && !is_finished())) return;
  if (handler_ != nullptr) handler_->OnDone();
  Leave();
}

void StreamCall::StartHandler() {
  if (kind() == CallKind::kServerStream) {
    if (!has_all_input() || !AwaitTurn()) return;
    request_.reset(method_.request->New());
    if (!TakeOnlyMessage(*request_)) return request_.reset();
  }
  has_started_ = true;
  handler_ = method_.handler(*this, request_.get());
}

void StreamCall::NotifyHandler() {
  if (reading_ != nullptr) CompleteRead();
  const bool is_cancelled = is_closed() || is_aborted();
  if (is_cancelled && !is_finished() && !std::exchange(has_notified_cancel_, true)) {
    handler_->OnCancel();
  }
  if (is_writing_ && (is_cancelled || !has_output())) {
    is_writing_ = false;
    handler_->OnWriteDone(!is_cancelled);
  }
}

void StreamCall::CompleteRead() {
  FailIfTruncated();
  const bool is_open = !is_closed() && !has_ended();
  if (is_open && (has_message() ? !AwaitTurn() : !has_all_input())) return;
  google::protobuf::Message& message = *std::exchange(reading_, nullptr);
  handler_->OnReadDone(is_open && has_message() && TakeMessage(message));
}

}  // namespace blixard::rpc
