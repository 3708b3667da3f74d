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

// A growing buffer has up to twice the capacity that it uses, so a charge covers at least half of
// the memory. The minimum charge of a call covers its small buffers.
size_t ChargeFor(size_t used_bytes, size_t capacity_bytes) {
  return capacity_bytes <= kSmallCallBytes ? used_bytes : std::max(used_bytes, capacity_bytes / 2);
}

}  // namespace

grpc::Status OverBudgetStatus() {
  return BusyStatus("too many requests and responses are in flight; nothing was done, retry later");
}

void Call::StartRead(google::protobuf::Message& message) {
  thread_->Submit(*this, {.read = &message});
}

void Call::StartWrite(const google::protobuf::Message& message) {
  Serialize(message);
  thread_->Submit(*this, {.written = &message});
}

void Call::Finish(grpc::Status status) {
  status_ = std::move(status);
  thread_->Submit(*this, {.finishes = true});
}

void Call::FinishWith(const google::protobuf::Message& response) {
  Serialize(response);
  thread_->Submit(*this, {.written = &response, .finishes = true});
}

// Charges at once, because the thread may start many more handlers before it executes this write.
// The handler's message is about as large as its serialization.
void Call::Serialize(const google::protobuf::Message& message) {
  AppendFramed(message, written_);
  if (written_.size() <= kSmallCallBytes) return;
  account_->Recharge(written_charged_bytes_, 2 * written_.size());
}

void Call::Start(Begin begin) {
  rules_ = &begin.rules;
  counter_ = begin.counter;
  thread_ = &begin.thread;
  wire_ = &begin.wire;
  stream_ = begin.stream;
  origin_ = std::move(begin.origin);
  account_ = std::move(begin.account);
  std::swap(head_, begin.head);
  const auto timeout = head_.timeout();
  expires_at = timeout.has_value() ? Clock::now() + *timeout : CallContext::kNoDeadline;
  context_.emplace(*origin_, head_, expires_at);
  input_.SetEncoding(head_.encoding());
  thread_->CountCalls(1);
  EnforceBudget();
  if (!is_aborted() && kind_ != CallKind::kPeerStream && kind_ != CallKind::kCarrier) Admit();
  React();
}

void Call::Admit() {
  const CallHooks& hooks = rules_->hooks;
  if (hooks.admit != nullptr) {
    if (const grpc::Status admitted = hooks.admit(*context_); !admitted.ok()) return Fail(admitted);
  }
  if (hooks.make_observer != nullptr) observer_ = hooks.make_observer(*context_);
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

void Call::ReceiveOnly(absl::string_view request) {
  std::string prefix;  // too short to allocate
  AppendPrefix(request.size(), prefix);
  Receive(prefix);
  Receive(request);
  ReceiveEnd();
}

// Backpressure: the window stays closed while a complete message waits for the handler.
void Call::OpenWindow() {
  if (is_closed() || withheld_window_ == 0 || (has_message() && !has_ended())) return;
  wire_->OpenWindow(stream_, std::exchange(withheld_window_, 0));
}

void Call::Execute(const CallOps& ops) {
  if (ops.parses) turn_ = Turn::kGranted;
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

// A large response to a read fails at the limit. The response to a write fails only at the hard
// limit, because its client cannot tell what happened without it.
void Call::QueueOutput() {
  is_writing_ = true;
  const bool is_large = written_.size() > kSmallCallBytes;
  was_large_ = was_large_ || (is_large && written_.size() > kept_bytes_ / 2);
  account_->Recharge(written_charged_bytes_, 0);
  if (is_aborted()) return ClearBuffer(written_, spare_bytes());
  std::swap(sending_, written_);
  written_spare_bytes_ = written_.capacity();
  if (!is_large) return;
  UpdateCharge();
  if (!account_->IsOverLimit() || (MayHaveWritten() && !account_->IsOverHardLimit())) return;
  ClearBuffer(sending_, 0);
  FailOverBudget();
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

bool Call::AwaitTurn() {
  if (turn_ == Turn::kNone && kind_ != CallKind::kPeerStream && has_message() &&
      input_.is_expensive()) {
    turn_ = Turn::kAwaited;
    thread_->Submit(*this, {.parses = true});
  }
  return !is_awaiting_turn();
}

bool Call::TakeMessage(google::protobuf::Message& message) {
  turn_ = Turn::kNone;
  if (account_->IsOverLimit()) {
    FailOverBudget();
    return false;
  }
  if (const grpc::Status taken = input_.Take(message); !taken.ok()) {
    was_large_ = true;  // a failed parse may have filled the message
    Fail(taken);
    return false;
  }
  request_bytes_ = input_.parsed_bytes();
  input_.Shrink(std::max(spare_bytes(), kept_bytes_ / 2));
  EnforceBudget();
  if (is_aborted()) return false;
  has_delivered_ = true;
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
  if (kind_ == CallKind::kPeerStream &&
      !account_->IsOverLimit(kPeerMemoryLimits.guaranteed_bytes)) {
    return 2 * MessageReader::kMaxMessageBytes;
  }
  return kind_ == CallKind::kUnary ? kSmallCallBytes : kStreamSpareBytes;
}

void Call::UpdateCharge() {
  // The handler of a stream keeps its message until that is sent.
  const size_t output_bytes = (kind_ == CallKind::kUnary ? 1 : 2) * sending_.size();
  const size_t bytes = head_.bytes() + ChargeFor(input_.buffered_bytes(), input_.capacity_bytes()) +
                       request_bytes_ + ChargeFor(output_bytes, sending_.capacity()) +
                       ChargeFor(0, written_spare_bytes_);
  was_large_ = was_large_ || bytes > kept_bytes_;
  account_->Recharge(charged_bytes_, std::max(bytes, kSmallCallBytes));
}

// The session has checked the minimum charge before it started the call.
void Call::EnforceBudget() {
  UpdateCharge();
  if (charged_bytes_ > kSmallCallBytes && account_->IsOverLimit()) FailOverBudget();
}

bool Call::MayHaveWritten() const {
  return has_delivered_ && rules_->hooks.is_write != nullptr && rules_->hooks.is_write(head_);
}

void Call::FailOverBudget() {
  if (has_ended()) return;
  rules_->load.CountCallOverBudget();
  if (!MayHaveWritten()) return Fail(OverBudgetStatus());
  Fail({grpc::StatusCode::UNAVAILABLE,
        "too many requests and responses are in flight; requests without a response may have been "
        "executed, so retry them with the same request_id"});
}

// Output that is already queued is still sent, so that the client never sees half a message.
void Call::Fail(const grpc::Status& status) {
  if (has_ended()) return;
  failure_ = status;
  context_->Cancel();
  expires_at = Clock::now() + kAbortGrace;
  input_.Clear();
  input_.Shrink(kSmallCallBytes);
  NotifyWire();
}

void Call::Abort(const grpc::Status& status) {
  Fail(status);
  React();
}

void Call::Expire(Clock::time_point /*now*/) {
  Abort({grpc::StatusCode::DEADLINE_EXCEEDED, "deadline exceeded"});
}

bool Call::ExpireAt(Clock::time_point time) {
  if (!wire_->SetTimer(time)) return false;
  expires_at = time;
  return true;
}

void Call::NotifyWire() {
  UpdateCharge();
  if (!is_closed()) wire_->Send(*this);
}

void Call::Close() {
  if (counter_ != nullptr)
    counter_->Count(has_ended() ? status().error_code() : grpc::StatusCode::CANCELLED);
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
  account_->Recharge(charged_bytes_, 0);
  account_.reset();
  request_bytes_ = 0;
  was_large_ = false;
  input_.Clear();
  input_.Shrink(std::max(kSmallCallBytes, kept_bytes_ / 2));
  withheld_window_ = 0;
  has_all_input_ = false;
  has_delivered_ = false;
  turn_ = Turn::kNone;
  written_spare_bytes_ = 0;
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
