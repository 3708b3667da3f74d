#include "rpc/server/http2_session.h"

#include <glog/logging.h>
#include <grpcpp/support/status.h>

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "rpc/net/http2_header.h"
#include "rpc/server/http2_limits.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc {
namespace {

absl::string_view ViewOf(const uint8_t* bytes, size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

std::array<nghttp2_nv, 3> ResponseHeaders() {
  std::array headers = {Http2Header(":status", "200"),
                        Http2Header("content-type", "application/grpc"),
                        Http2Header("grpc-accept-encoding", "identity,deflate,gzip")};
  for (nghttp2_nv& header : headers)
    header.flags = NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE;
  return headers;
}

// Together with the longest message, this stays within the 8 KiB of metadata that clients accept.
constexpr size_t kMaxDetailsBytes = size_t{3} << 10;

// Also encodes a leading or trailing space, which RFC 9113, section 8.2.1 forbids in a value.
std::string PercentEncoded(absl::string_view text) {
  std::string encoded;
  for (const char& character : text) {
    const bool is_outer_space =
        character == ' ' && (&character == &text.front() || &character == &text.back());
    if (!is_outer_space && character >= ' ' && character <= '~' && character != '%') {
      encoded.push_back(character);
    } else {
      absl::StrAppend(&encoded, "%",
                      absl::AsciiStrToUpper(absl::BytesToHexString({&character, 1})));
    }
  }
  return encoded;
}

// How gRPC writes the outcome of a call into headers.
std::vector<std::pair<absl::string_view, std::string>> StatusHeaders(const grpc::Status& status) {
  std::vector<std::pair<absl::string_view, std::string>> headers;
  headers.emplace_back("grpc-status", absl::StrCat(static_cast<int>(status.error_code())));
  if (!status.error_message().empty()) {
    headers.emplace_back("grpc-message", PercentEncoded(TruncateMessage(status.error_message())));
  }
  if (!status.error_details().empty() && status.error_details().size() <= kMaxDetailsBytes) {
    headers.emplace_back("grpc-status-details-bin", absl::Base64Escape(status.error_details()));
  }
  return headers;
}

}  // namespace

struct Http2Session::Callbacks {
  static Http2Session& Of(void* self) { return *static_cast<Http2Session*>(self); }
  static Call* Find(nghttp2_session* session, int32_t stream) {
    return static_cast<Call*>(nghttp2_session_get_stream_user_data(session, stream));
  }

  static int OnBeginHeaders(nghttp2_session*, const nghttp2_frame* frame, void* self) {
    if (frame->headers.cat == NGHTTP2_HCAT_REQUEST) Of(self).head_.Clear();
    return 0;
  }

  static int OnHeader(nghttp2_session*, const nghttp2_frame* frame, const uint8_t* name,
                      size_t name_size, const uint8_t* value, size_t value_size, uint8_t,
                      void* self) {
    if (frame->headers.cat != NGHTTP2_HCAT_REQUEST) return 0;
    Http2Session& session = Of(self);
    session.head_.Add(ViewOf(name, name_size), ViewOf(value, value_size));
    if (session.state_ != State::kNew || session.head_.path().empty()) return 0;
    const bool is_peer = IsPeerStream(session.rules_, *session.origin_, session.head_);
    session.state_ = is_peer ? State::kAwaitingPeerThread : State::kClient;
    return is_peer ? NGHTTP2_ERR_PAUSE : 0;
  }

  static int OnData(nghttp2_session* session, uint8_t, int32_t stream, const uint8_t* data,
                    size_t size, void*) {
    nghttp2_session_consume_connection(session, size);
    if (Call* const call = Find(session, stream)) {
      call->Receive(ViewOf(data, size));
    } else {
      nghttp2_session_consume_stream(session, stream, size);  // of a call that was refused
    }
    return 0;
  }

  static int OnFrame(nghttp2_session* session, const nghttp2_frame* frame, void* self) {
    const int32_t stream = frame->hd.stream_id;
    if (frame->hd.type == NGHTTP2_SETTINGS) Of(self).has_received_settings_ = true;
    if (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA) return 0;
    if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
      Of(self).BeginCall(stream);
    }
    if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0) return 0;
    if (Call* const call = Find(session, stream)) call->ReceiveEnd();
    return 0;
  }

  // After a complete response, tells the client to stop sending (RFC 9113, section 8.1).
  static int OnSent(nghttp2_session* session, const nghttp2_frame* frame, void*) {
    const bool ends = (frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA) &&
                      (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    const int32_t stream = frame->hd.stream_id;
    if (ends && nghttp2_session_get_stream_remote_close(session, stream) == 0) {
      nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, stream, NGHTTP2_NO_ERROR);
    }
    return 0;
  }

  // Without a reset, the client would wait forever for headers that could not be sent.
  static int OnNotSent(nghttp2_session* session, const nghttp2_frame* frame, int error, void*) {
    const bool is_closing =
        error == NGHTTP2_ERR_STREAM_CLOSED || error == NGHTTP2_ERR_STREAM_CLOSING;
    if (frame->hd.type == NGHTTP2_HEADERS && !is_closing) {
      nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, frame->hd.stream_id,
                                NGHTTP2_INTERNAL_ERROR);
    }
    return 0;
  }

  static int OnClose(nghttp2_session* session, int32_t stream, uint32_t, void* self) {
    if (Call* const call = Find(session, stream)) Of(self).EndCall(*call);
    return 0;
  }

  static ssize_t Read(nghttp2_session* session, int32_t stream, uint8_t* to, size_t size,
                      uint32_t* flags, nghttp2_data_source* source, void*) {
    Call& call = *static_cast<Call*>(source->ptr);
    const size_t taken = call.TakeOutput(to, size);
    if (!call.has_output() && call.has_ended()) {
      *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
      SubmitStatus(session, stream, call.status());
    } else if (taken == 0) {
      return NGHTTP2_ERR_DEFERRED;  // until Send resumes it
    }
    return static_cast<ssize_t>(taken);
  }

  static void SubmitStatus(nghttp2_session* session, int32_t stream, const grpc::Status& status) {
    if (status.ok()) {
      const nghttp2_nv done = Http2Header("grpc-status", "0");
      nghttp2_submit_trailer(session, stream, &done, 1);
      return;
    }
    const auto texts = StatusHeaders(status);
    std::vector<nghttp2_nv> headers;
    for (const auto& [name, value] : texts) headers.push_back(Http2Header(name, value));
    nghttp2_submit_trailer(session, stream, headers.data(), headers.size());
  }

  static nghttp2_session_callbacks* All() {
    static nghttp2_session_callbacks* const all = [] {
      nghttp2_session_callbacks* made = nullptr;
      CHECK_EQ(nghttp2_session_callbacks_new(&made), 0);
      nghttp2_session_callbacks_set_on_begin_headers_callback(made, OnBeginHeaders);
      nghttp2_session_callbacks_set_on_header_callback(made, OnHeader);
      nghttp2_session_callbacks_set_on_data_chunk_recv_callback(made, OnData);
      nghttp2_session_callbacks_set_on_frame_recv_callback(made, OnFrame);
      nghttp2_session_callbacks_set_on_frame_send_callback(made, OnSent);
      nghttp2_session_callbacks_set_on_frame_not_send_callback(made, OnNotSent);
      nghttp2_session_callbacks_set_on_stream_close_callback(made, OnClose);
      return made;
    }();
    return all;
  }
};

Http2Session::Http2Session(CallOrigin origin, ConnectionSlots::Slot& slot, const CallRules& rules,
                           CallThread& thread, std::function<void()> on_output)
    : origin_(std::make_shared<CallOrigin>(std::move(origin))),
      slot_(slot),
      rules_(rules),
      thread_(&thread),
      on_output_(std::move(on_output)),
      client_account_(std::make_shared<MemoryAccount>(rules.client_memory)),
      peer_account_(std::make_shared<MemoryAccount>(rules.peer_memory)),
      anonymous_account_(std::make_shared<MemoryAccount>(rules.anonymous_memory)),
      session_(NewServerSession(Callbacks::All(), this)) {}

Http2Session::~Http2Session() {
  while (!calls_.empty()) EndCall(*calls_.back());
  nghttp2_session_del(session_);
  anonymous_account_->Recharge(rejections_charged_bytes_, 0);
}

bool Http2Session::Receive(absl::string_view bytes) {
  return idle_resets_.Pass(bytes, [this](absl::string_view piece) { return Parse(piece); });
}

bool Http2Session::Parse(absl::string_view bytes) {
  if (!awaits_peer_thread()) {
    const ssize_t used = nghttp2_session_mem_recv(
        session_, reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size());
    if (used < 0) return false;
    bytes.remove_prefix(static_cast<size_t>(used));
  }
  if (awaits_peer_thread()) unread_.append(bytes.data(), bytes.size());
  return ChargeRejections();
}

bool Http2Session::ResumeOn(CallThread& peer_thread) {
  thread_ = &peer_thread;
  state_ = State::kPeer;
  return Parse(std::exchange(unread_, {}));
}

bool Http2Session::AppendOutput(std::string& output, size_t enough_bytes) {
  while (output.size() < enough_bytes) {
    const uint8_t* frame = nullptr;
    const ssize_t size = nghttp2_session_mem_send(session_, &frame);
    if (size < 0) return false;
    if (size == 0) break;
    output.append(reinterpret_cast<const char*>(frame), static_cast<size_t>(size));
  }
  return ChargeRejections();
}

// A few bytes of input can queue a status in nghttp2 that has no call to charge it to. Returns
// false if these exceed the budget, since only closing the connection frees them.
bool Http2Session::ChargeRejections() {
  constexpr size_t kUnchargedFrames = 64;
  constexpr size_t kRejectionBytes = size_t{2} << 10;
  const size_t covered = 2 * calls_.size() + kUnchargedFrames;  // a status and a reset per call
  const size_t excess =
      std::max(nghttp2_session_get_outbound_queue_size(session_), covered) - covered;
  anonymous_account_->Recharge(rejections_charged_bytes_, excess * kRejectionBytes);
  return excess == 0 || !anonymous_account_->IsOverHardLimit();
}

void Http2Session::BeginCall(int32_t stream) {
  if (!head_.is_too_long()) {  // otherwise these headers may have been dropped
    if (!head_.is_post()) return SendHttpError(stream, "405");
    if (!head_.is_grpc()) return SendHttpError(stream, "415");
  }
  if (const grpc::Status allowed = CheckConnection(); !allowed.ok()) {
    RejectCall(stream, allowed);
    if (!std::exchange(is_rejected_, true)) GoAway();
    return;
  }
  std::shared_ptr<const CallOrigin> origin = origin_;
  const Route route = RouteCall(rules_, origin, head_);
  if (route.method == nullptr) return RejectCall(stream, route.status);
  const std::shared_ptr<MemoryAccount>& account = AccountFor(*route.method);
  if (!HasRoomForCall(rules_, *account)) return RejectCall(stream, OverBudgetStatus());
  if (route.method->kind == CallKind::kCarrier && std::exchange(has_had_carrier_, true)) {
    return RejectCall(stream, {grpc::StatusCode::FAILED_PRECONDITION,
                               "a connection carries only one stream of forwarded calls"});
  }
  Call& call = *route.method->make_call();
  call.index = calls_.size();
  calls_.push_back(&call);
  nghttp2_session_set_stream_user_data(session_, stream, &call);
  if (call.kind() == CallKind::kPeerStream) {
    nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, stream,
                                          kPeerStreamWindowBytes);
  }
  call.Start({.thread = *thread_,
              .wire = *this,
              .stream = stream,
              .origin = std::move(origin),
              .head = head_,
              .account = account,
              .rules = rules_,
              .counter = route.method->counter.get()});
  next_expiry_ = std::min(next_expiry_, call.expires_at);
}

grpc::Status Http2Session::CheckConnection() {
  if (state_ == State::kPeer && !IsPeerStream(rules_, *origin_, head_)) {
    return {grpc::StatusCode::UNAVAILABLE,
            "this connection carries only peer streams; retry on a new connection"};
  }
  if (!slot_.is_reserved()) return grpc::Status::OK;
  const auto& classify = rules_.hooks.classify;
  if (slot_.Claim(classify == nullptr ? ConnectionClass::kClient : classify(*origin_, head_))) {
    return grpc::Status::OK;
  }
  return {grpc::StatusCode::UNAVAILABLE,
          "the replica has reached its connection limit (--max-connections); nothing was done, "
          "retry later or at another replica"};
}

const std::shared_ptr<MemoryAccount>& Http2Session::AccountFor(const Method& method) {
  if (method.kind == CallKind::kPeerStream) return peer_account_;
  return absl::StartsWith(method.path, "/grpc.") ? anonymous_account_ : client_account_;
}

void Http2Session::RejectCall(int32_t stream, const grpc::Status& status) {
  CountRejection(rules_, head_, status);
  SendTrailersOnly(stream, status);
}

void Http2Session::EndCall(Call& call) {
  calls_.back()->index = call.index;
  std::swap(calls_[call.index], calls_.back());
  calls_.pop_back();
  nghttp2_session_set_stream_user_data(session_, call.stream(), nullptr);
  // An outdated deadline makes the thread scan all its connections. Thousands of quiet connections,
  // such as those of node agents, would keep it scanning.
  constexpr size_t kFewCalls = 4;
  if (calls_.size() <= kFewCalls) {
    next_expiry_ = CallContext::kNoDeadline;
    for (const Call* open : calls_) next_expiry_ = std::min(next_expiry_, open->expires_at);
  }
  call.Close();
}

void Http2Session::SendHttpError(int32_t stream, absl::string_view http_status) {
  const nghttp2_nv header = Http2Header(":status", http_status);
  nghttp2_submit_response(session_, stream, &header, 1, nullptr);
}

void Http2Session::SendTrailersOnly(int32_t stream, const grpc::Status& status) {
  const auto texts = StatusHeaders(status);
  const auto first = ResponseHeaders();
  std::vector<nghttp2_nv> headers(first.begin(), first.end());
  for (const auto& [name, value] : texts) headers.push_back(Http2Header(name, value));
  nghttp2_submit_response(session_, stream, headers.data(), headers.size(), nullptr);
}

void Http2Session::Send(Call& call) {
  on_output_();
  next_expiry_ = std::min(next_expiry_, call.expires_at);
  if (std::exchange(call.has_sent_headers, true)) {
    nghttp2_session_resume_data(session_, call.stream());  // harmless if it is not deferred
    return;
  }
  if (!call.has_output() && call.has_ended()) return SendTrailersOnly(call.stream(), call.status());
  const auto headers = ResponseHeaders();
  const nghttp2_data_provider output = {.source = {.ptr = &call}, .read_callback = Callbacks::Read};
  nghttp2_submit_response(session_, call.stream(), headers.data(), headers.size(), &output);
}

void Http2Session::OpenWindow(int32_t stream, size_t bytes) {
  nghttp2_session_consume_stream(session_, stream, bytes);
  on_output_();
}

bool Http2Session::SetTimer(Clock::time_point expires_at) {
  next_expiry_ = std::min(next_expiry_, expires_at);
  on_output_();  // the thread reads next_expiry() when it flushes
  return true;
}

// A scan is cheaper than a timer per call: almost all calls end long before their deadline, so the
// scan runs about once per timeout, and starting a call costs one comparison.
void Http2Session::ExpireCalls(Clock::time_point now) {
  if (now < next_expiry_) return;
  next_expiry_ = CallContext::kNoDeadline;
  for (Call* const call : calls_) {
    if (call->expires_at > now) {
      next_expiry_ = std::min(next_expiry_, call->expires_at);
    } else if (!call->has_ended()) {
      call->Expire(now);
    } else {  // the client does not read the response
      call->expires_at = CallContext::kNoDeadline;
      nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, call->stream(), NGHTTP2_CANCEL);
      on_output_();
    }
  }
}

void Http2Session::RecheckAccess() {
  if (!origin_->is_secured || rules_.hooks.recheck_access == nullptr) return;
  for (Call* const call : calls_) {
    if (call->kind() == CallKind::kUnary || call->has_ended()) continue;
    const grpc::Status allowed = rules_.hooks.recheck_access(call->context());
    if (!allowed.ok()) call->Abort(allowed);
  }
}

void Http2Session::Ping() {
  nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, nullptr);
  on_output_();
}

void Http2Session::AnnounceGoAway() {
  nghttp2_submit_shutdown_notice(session_);
  on_output_();
}

void Http2Session::GoAway() {
  nghttp2_submit_goaway(session_, NGHTTP2_FLAG_NONE, last_stream(), NGHTTP2_NO_ERROR, nullptr, 0);
  on_output_();
}

bool Http2Session::is_over() const {
  return nghttp2_session_want_read(session_) == 0 && nghttp2_session_want_write(session_) == 0;
}

}  // namespace blixard::rpc
