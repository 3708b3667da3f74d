#include "rpc/server/connection.h"

#include <glog/logging.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "rpc/net/http2_header.h"
#include "rpc/net/socket_address.h"
#include "rpc/net/tls_context.h"
#include "rpc/server/status_headers.h"

namespace blixard::rpc {
namespace {

constexpr size_t kReadAtOnce = size_t{64} << 10;
constexpr size_t kOutputAtOnce = size_t{256} << 10;  // then the client has to read some of it
constexpr uint32_t kCallsAtOnce = 16'384;            // further ones wait at the client
constexpr int32_t kCallWindow = 1 << 20;  // bytes on their way to one call, and to all of them
constexpr int32_t kConnectionWindow = 1 << 24;
constexpr auto kGreetingLimit = std::chrono::seconds(10);
// A client that asks nothing any more connects again when it does. Peers are never idle: their
// streams are calls that last.
constexpr auto kIdleLimit = std::chrono::minutes(5);
constexpr char kTlsHandshake = 0x16;

absl::string_view ViewOf(const uint8_t* bytes, size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

// "ipv4:10.0.0.1:4242", also where one socket listens for IPv4 and IPv6.
std::string AddressOf(const TcpSocket& socket) {
  constexpr absl::string_view kMapped = "[::ffff:";
  SocketAddress address;
  address.length = sizeof(address.storage);
  getpeername(socket.fd(), address.get(), &address.length);
  std::string text = ToString(address);
  if (absl::StartsWith(text, kMapped) && absl::StrContains(text, '.')) {
    text = absl::StrReplaceAll(text, {{kMapped, ""}, {"]", ""}});
  }
  return absl::StrCat(absl::StartsWith(text, "[") ? "ipv6:" : "ipv4:", text);
}

std::shared_ptr<CallOrigin> OriginOf(const TcpSocket& socket) {
  auto origin = std::make_shared<CallOrigin>();
  origin->address = AddressOf(socket);
  origin->host = origin->address.substr(0, origin->address.rfind(':'));
  return origin;
}

}  // namespace

struct Connection::Callbacks {
  static Connection& Of(void* connection) { return *static_cast<Connection*>(connection); }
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
    if (frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
      Of(self).head_.Add(ViewOf(name, name_size), ViewOf(value, value_size));
    }
    return 0;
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
    if (frame->hd.type == NGHTTP2_SETTINGS) Of(self).has_greeted_ = true;
    if (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA) return 0;
    if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
      Of(self).BeginCall(stream);
    }
    if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0) return 0;
    if (Call* const call = Find(session, stream)) call->ReceiveEnd();
    return 0;
  }

  // Whoever has not said everything need not: the answer is complete.
  static int OnSent(nghttp2_session* session, const nghttp2_frame* frame, void*) {
    const bool ends = (frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA) &&
                      (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    const int32_t stream = frame->hd.stream_id;
    if (ends && nghttp2_session_get_stream_remote_close(session, stream) == 0) {
      nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, stream, NGHTTP2_NO_ERROR);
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
      return NGHTTP2_ERR_DEFERRED;  // until Answer resumes it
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
      nghttp2_session_callbacks_set_on_stream_close_callback(made, OnClose);
      return made;
    }();
    return all;
  }

  static nghttp2_option* Options() {
    static nghttp2_option* const options = [] {
      nghttp2_option* made = nullptr;
      CHECK_EQ(nghttp2_option_new(&made), 0);
      nghttp2_option_set_no_auto_window_update(made, 1);
      return made;
    }();
    return options;
  }
};

Connection::Connection(TcpSocket socket, Security security, const CallRules& rules,
                       CallThread& thread, std::vector<Connection*>& active)
    : socket_(std::move(socket)),
      security_(std::move(security)),
      rules_(rules),
      thread_(thread),
      active_(active),
      origin_(OriginOf(socket_)) {
  if (security_.tls == nullptr) Open();
}

Connection::~Connection() {
  while (!calls_.empty()) EndCall(*calls_.back());
  nghttp2_session_del(session_);
}

void Connection::Open() {
  CHECK_EQ(nghttp2_session_server_new2(&session_, Callbacks::All(), this, Callbacks::Options()), 0);
  const std::array settings = {
      nghttp2_settings_entry{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, kCallsAtOnce},
      nghttp2_settings_entry{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kCallWindow},
      nghttp2_settings_entry{NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, RequestHead::kMaxBytes}};
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, kConnectionWindow);
  Activate();
}

void Connection::Activate() {
  if (!std::exchange(is_active_, true)) active_.push_back(this);
}

void Connection::OnSocketEvents(uint32_t events) {
  Activate();
  if ((events & EPOLLOUT) != 0) is_blocked_ = false;
  if ((events & ~EPOLLOUT) == 0) return;
  thread_local std::array<char, kReadAtOnce> buffer;
  const ssize_t read = recv(socket_.fd(), buffer.data(), buffer.size(), 0);
  if (read < 0 && (errno == EAGAIN || errno == EINTR)) return;
  has_ended_ = read <= 0 || !Take({buffer.data(), static_cast<size_t>(read)});
}

bool Connection::Take(absl::string_view received) {
  if (session_ == nullptr && tls_ == nullptr) {
    if (security_.also_plain && received.front() != kTlsHandshake) {
      Open();
    } else {
      tls_ = std::make_unique<TlsSession>(security_.tls);
    }
  }
  if (tls_ != nullptr) return TakeSecured(received);
  return nghttp2_session_mem_recv(session_, reinterpret_cast<const uint8_t*>(received.data()),
                                  received.size()) >= 0;
}

bool Connection::TakeSecured(absl::string_view received) {
  thread_local std::string text;
  text.clear();
  const bool goes_on = tls_->Decrypt(received, text);
  if (session_ == nullptr && tls_->is_established()) {
    origin_->is_secured = true;
    origin_->certificate = CertificateOf(tls_->get());
    Open();
  }
  if (session_ == nullptr) return goes_on;
  return nghttp2_session_mem_recv(session_, reinterpret_cast<const uint8_t*>(text.data()),
                                  text.size()) >= 0 &&
         goes_on;
}

void Connection::BeginCall(int32_t stream) {
  const auto answer = [&](absl::string_view http_status) {
    const nghttp2_nv header = Http2Header(":status", http_status);
    nghttp2_submit_response(session_, stream, &header, 1, nullptr);
  };
  if (!head_.is_post()) return answer("405");
  if (!head_.is_grpc()) return answer("415");
  if (head_.is_too_long()) {
    return Refuse(stream, {grpc::StatusCode::RESOURCE_EXHAUSTED,
                           absl::StrCat("headers: want at most ", RequestHead::kMaxBytes,
                                        " bytes, got more")});
  }
  if (origin_->is_secured && rules_.hooks.check_access != nullptr) {
    const grpc::Status allowed = rules_.hooks.check_access(*origin_, head_);
    if (!allowed.ok()) return Refuse(stream, allowed);
  }
  const auto method = rules_.methods.find(head_.path());
  if (method == rules_.methods.end()) {
    return Refuse(stream, {grpc::StatusCode::UNIMPLEMENTED, ""});
  }
  Call& call = *method->second->make_call();
  call.place = calls_.size();
  calls_.push_back(&call);
  nghttp2_session_set_stream_user_data(session_, stream, &call);
  call.Start({.thread = thread_,
              .wire = *this,
              .stream = stream,
              .origin = origin_,
              .head = head_,
              .witness = rules_.hooks.make_witness == nullptr
                             ? nullptr
                             : rules_.hooks.make_witness(*origin_, head_)});
}

void Connection::Refuse(int32_t stream, const grpc::Status& status) {
  const auto texts = StatusHeaders(status);
  std::vector<nghttp2_nv> headers = {Http2Header(":status", "200"),
                                     Http2Header("content-type", "application/grpc")};
  for (const auto& [name, value] : texts) headers.push_back(Http2Header(name, value));
  nghttp2_submit_response(session_, stream, headers.data(), headers.size(), nullptr);
}

void Connection::Send(Call& call) {
  Activate();
  if (call.is_answered) {
    nghttp2_session_resume_data(session_, call.stream());  // in vain if it still sends
    return;
  }
  call.is_answered = true;
  if (!call.has_output() && call.has_ended()) return Refuse(call.stream(), call.status());
  const std::array headers = {Http2Header(":status", "200"),
                              Http2Header("content-type", "application/grpc")};
  const nghttp2_data_provider output = {.source = {.ptr = &call}, .read_callback = Callbacks::Read};
  nghttp2_submit_response(session_, call.stream(), headers.data(), headers.size(), &output);
}

void Connection::Admit(int32_t stream, size_t bytes) {
  nghttp2_session_consume_stream(session_, stream, bytes);
  Activate();
}

void Connection::EndCall(Call& call) {
  calls_.back()->place = call.place;
  std::swap(calls_[call.place], calls_.back());
  calls_.pop_back();
  used_at_ = Clock::now();
  nghttp2_session_set_stream_user_data(session_, call.stream(), nullptr);
  call.Close();
}

void Connection::FillOutput() {
  if (tls_ != nullptr) tls_->TakeOutput(output_);
  if (session_ == nullptr) return;
  thread_local std::string text;
  std::string& frames = tls_ == nullptr ? output_ : text;
  const uint8_t* frame = nullptr;
  while (frames.size() < kOutputAtOnce) {
    const ssize_t size = nghttp2_session_mem_send(session_, &frame);
    if (size < 0) has_ended_ = true;
    if (size <= 0) break;
    frames.append(reinterpret_cast<const char*>(frame), static_cast<size_t>(size));
  }
  if (tls_ == nullptr) return;
  tls_->Encrypt(text);
  text.clear();
  tls_->TakeOutput(output_);
}

// A client that reads nothing is read from no more, or its calls would pile up here.
bool Connection::Flush(SocketPoller& poller) {
  is_active_ = false;
  while (!is_blocked_) {
    if (sent_ == output_.size()) {
      output_.clear();
      sent_ = 0;
      FillOutput();
      if (output_.empty()) break;
    }
    const ssize_t sent = send(socket_.fd(), output_.data() + sent_, output_.size() - sent_,
                              MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent >= 0) {
      sent_ += static_cast<size_t>(sent);
    } else if (errno == EAGAIN) {
      is_blocked_ = true;
    } else if (errno != EINTR) {
      return false;
    }
  }
  if (is_blocked_ != awaits_reader_) {
    awaits_reader_ = is_blocked_;
    poller.Change(socket_.fd(), is_blocked_ ? EPOLLOUT : EPOLLIN, *this);
  }
  const bool is_over = session_ != nullptr && nghttp2_session_want_read(session_) == 0 &&
                       nghttp2_session_want_write(session_) == 0;
  return !has_ended_ && !is_over;
}

void Connection::Leave() {
  if (session_ == nullptr) {
    has_ended_ = true;
  } else {
    nghttp2_submit_goaway(session_, NGHTTP2_FLAG_NONE,
                          nghttp2_session_get_last_proc_stream_id(session_), NGHTTP2_NO_ERROR,
                          nullptr, 0);
  }
  Activate();
}

bool Connection::IsInUse(Clock::time_point now) const {
  if (!has_greeted_) return now - used_at_ < kGreetingLimit;
  return !calls_.empty() || now - used_at_ < kIdleLimit;
}

}  // namespace blixard::rpc
