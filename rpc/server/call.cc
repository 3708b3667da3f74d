#include "rpc/server/call.h"

#include <algorithm>
#include <chrono>
#include <cstring>
#include <utility>

#include "rpc/status/error_status.h"

namespace blixard::rpc {
namespace {

// How long the status of an aborted call may wait for flow control before the stream is reset.
constexpr auto kAbortGrace = std::chrono::seconds(2);

void ClearBuffer(std::string& buffer, size_t spare_bytes) {
  buffer.clear();
  if (buffer.capacity() > spare_bytes) buffer.shrink_to_fit();
}

grpc::Status OverBudgetStatus() {
  return BusyStatus("too many large requests and responses are in flight; retry later");
}

}  // namespace

void Call::StartRead(google::protobuf::Message& message) {
  thread_->Submit(*this, {.read = &message});
}

void Call::StartWrite(const google::protobuf::Message& message) {
  AppendFramed(message, written_);
  thread_->Submit(*this, {.written = &message});
}

void Call::Finish(grpc::Status status) {
  status_ = std::move(status);
  thread_->Submit(*this, {.finishes = true});
}

void Call::FinishWith(const google::protobuf::Message& response) {
  AppendFramed(response, written_);
  thread_->Submit(*this, {.written = &response, .finishes = true});
}

void Call::Start(Begin begin) {
  thread_ = &begin.thread;
  wire_ = &begin.wire;
  stream_ = begin.stream;
  origin_ = std::move(begin.origin);
  account_ = std::move(begin.account);
  std::swap(head_, begin.head);
  const auto timeout = head_.timeout();
  expires_at = timeout.has_value() ? Clock::now() + *timeout : CallContext::kNoDeadline;
  context_.emplace(*origin_, head_, expires_at);
  if (begin.hooks.make_observer != nullptr) observer_ = begin.hooks.make_observer(*context_);
  input_.SetEncoding(head_.encoding());
  thread_->CountCalls(1);
  EnforceBudget();
  React();
}

void Call::Receive(absl::string_view bytes) {
  withheld_window_ += bytes.size();
  if (has_ended()) return OpenWindow();
  if (grpc::Status added = input_.Add(bytes); !added.ok()) Fail(added);
  const bool takes_one = kind_ == CallKind::kUnary || kind_ == CallKind::kServerStream;
  if (takes_one && input_.has_bytes_after_message()) {
    Fail({grpc::StatusCode::INTERNAL,
          "the method takes one request message, but the client sent more"});
  }
  EnforceBudget();
  OpenWindow();
  React();
}

void Call::ReceiveEnd() {
  has_all_input_ = true;
  React();
}

// Backpressure: the window stays closed while a complete message waits for the handler.
void Call::OpenWindow() {
  if (is_closed() || withheld_window_ == 0 || (has_message() && !has_ended())) return;
  wire_->OpenWindow(stream_, std::exchange(withheld_window_, 0));
}

void Call::Execute(const CallOps& ops) {
  if (ops.read != nullptr) reading_ = ops.read;
  if (ops.read != nullptr || ops.finishes) request_bytes_ = 0;
  if (ops.written != nullptr) {
    if (observer_ != nullptr && kind_ != CallKind::kServerStream)
      observer_->OnResponse(*ops.written);
    QueueOutput();
  }
  if (ops.finishes) {
    is_finished_ = true;
    if (observer_ != nullptr) std::exchange(observer_, nullptr)->OnEnd(status());
  }
  UpdateCharge();
  if (!is_closed() && (ops.written != nullptr || ops.finishes)) wire_->Send(*this);
  React();
}

// Only a large unary response is refused for memory. Such a response belongs to a read, so the
// client can retry safely.
void Call::QueueOutput() {
  is_writing_ = true;
  was_large_ = was_large_ || written_.size() > kSmallCallBytes;
  if (is_aborted()) return ClearBuffer(written_, spare_bytes());
  std::swap(sending_, written_);
  if (kind_ != CallKind::kUnary || sending_.size() <= kSmallCallBytes) return;
  UpdateCharge();
  if (!IsOverBudget()) return;
  ClearBuffer(sending_, spare_bytes());
  Fail(OverBudgetStatus());
}

size_t Call::TakeOutput(uint8_t* to, size_t size) {
  const size_t taken = std::min(size, sending_.size() - sent_);
  std::memcpy(to, sending_.data() + sent_, taken);
  sent_ += taken;
  if (!has_output()) {
    ClearBuffer(sending_, spare_bytes());
    sent_ = 0;
    UpdateCharge();
    React();
  }
  return taken;
}

bool Call::TakeMessage(google::protobuf::Message& message) {
  if (const grpc::Status taken = input_.Take(message); !taken.ok()) {
    was_large_ = true;  // a failed parse may have filled the message
    Fail(taken);
    return false;
  }
  request_bytes_ = input_.parsed_bytes();
  input_.Shrink(spare_bytes());
  EnforceBudget();
  if (is_aborted()) return false;
  if (observer_ != nullptr) observer_->OnRequest(message);
  OpenWindow();
  return true;
}

bool Call::TakeOnlyMessage(google::protobuf::Message& message) {
  if (has_message()) return TakeMessage(message);
  FailIfTruncated();
  Fail({grpc::StatusCode::INTERNAL,
        "the method takes one request message, but the client sent none"});
  return false;
}

void Call::FailIfTruncated() {
  if (!has_all_input_ || has_message() || input_.is_empty()) return;
  Fail({grpc::StatusCode::INTERNAL, "the request stream ended in the middle of a message"});
}

// The buffer capacity that is kept for the next message.
size_t Call::spare_bytes() const {
  constexpr size_t kStreamSpareBytes = size_t{32} << 10;
  if (kind_ == CallKind::kPeerStream) return 2 * MessageReader::kMaxMessageBytes;
  return kind_ == CallKind::kUnary ? kSmallCallBytes : kStreamSpareBytes;
}

void Call::UpdateCharge() {
  size_t bytes = head_.bytes() + input_.buffered_bytes() + request_bytes_ + sending_.size();
  if (bytes <= kSmallCallBytes) bytes = 0;
  if (bytes == charged_bytes_) return;
  was_large_ = true;
  account_->Refund(std::exchange(charged_bytes_, bytes));
  account_->Charge(bytes);
}

bool Call::IsOverBudget() const {
  return charged_bytes_ > 0 &&
         (account_->exceeds_connection_limit() ||
          (kind_ != CallKind::kPeerStream && account_->exceeds_server_limit()));
}

void Call::EnforceBudget() {
  UpdateCharge();
  if (IsOverBudget()) Fail(OverBudgetStatus());
}

// Output that is already queued is still sent, so that the client never sees half a message.
void Call::Fail(const grpc::Status& status) {
  if (has_ended()) return;
  failure_ = status;
  context_->Cancel();
  expires_at = Clock::now() + kAbortGrace;
  input_.Clear();
  input_.Shrink(kSmallCallBytes);
  UpdateCharge();
  if (!is_closed()) wire_->Send(*this);
}

void Call::Abort(const grpc::Status& status) {
  Fail(status);
  React();
}

void Call::Close() {
  wire_ = nullptr;
  context_->Cancel();
  React();
}

void Call::Leave() {
  CallThread& thread = *thread_;
  if (observer_ != nullptr && is_aborted()) observer_->OnEnd(status());
  observer_.reset();
  context_.reset();
  origin_.reset();
  head_.Clear();
  if (charged_bytes_ > 0) account_->Refund(std::exchange(charged_bytes_, 0));
  account_.reset();
  request_bytes_ = 0;
  was_large_ = false;
  input_.Clear();
  input_.Shrink(kSmallCallBytes);
  withheld_window_ = 0;
  has_all_input_ = false;
  reading_ = nullptr;
  is_writing_ = false;
  ClearBuffer(written_, kSmallCallBytes);
  ClearBuffer(sending_, kSmallCallBytes);
  sent_ = 0;
  is_finished_ = false;
  if (!status_.ok()) (void)std::exchange(status_, {});  // assignment would keep the capacity
  failure_.reset();
  has_sent_headers = false;
  Release();
  thread.CountCalls(-1);
}

}  // namespace blixard::rpc
