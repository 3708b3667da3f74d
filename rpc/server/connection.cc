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
#include "absl/time/clock.h"
#include "rpc/net/socket_address.h"
#include "rpc/net/tls_context.h"

namespace blixard::rpc {
namespace {

constexpr size_t kReadAtOnce = size_t{64} << 10;
constexpr size_t kOutputAtOnce = size_t{256} << 10;  // then the client has to read some of it
constexpr char kTlsHandshake = 0x16;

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

CallOrigin OriginOf(const TcpSocket& socket) {
  const std::string address = AddressOf(socket);
  return {.address = address, .host = address.substr(0, address.rfind(':'))};
}

}  // namespace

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
  session_.reset();
  if (is_active_) std::erase(active_, this);
}

void Connection::Open() {
  session_ = std::make_unique<Http2Session>(origin_, rules_, thread_, [this] { Activate(); });
  Activate();
}

void Connection::Activate() {
  if (!std::exchange(is_active_, true)) active_.push_back(this);
}

void Connection::OnSocketEvents(uint32_t events) {
  Activate();
  has_had_traffic_ = true;  // the client has sent bytes, or drained a full socket
  if ((events & EPOLLOUT) != 0) is_blocked_ = false;
  if ((events & ~EPOLLOUT) == 0) return;
  thread_local std::array<char, kReadAtOnce> buffer;
  const ssize_t read = recv(socket_.fd(), buffer.data(), buffer.size(), 0);
  if (read < 0 && (errno == EAGAIN || errno == EINTR)) return;
  has_ended_ = has_ended_ || read <= 0 || !Take({buffer.data(), static_cast<size_t>(read)});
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
  return session_->Receive(received);
}

bool Connection::TakeSecured(absl::string_view received) {
  thread_local std::string text;
  text.clear();
  const bool goes_on = tls_->Decrypt(received, text);
  if (session_ == nullptr && tls_->is_established()) {
    origin_.is_secured = true;
    origin_.certificate = CertificateOf(tls_->get());
    Open();
  }
  if (session_ == nullptr && !tls_->error().empty()) {
    LOG_EVERY_T(WARNING, 5) << "TLS handshake with " << origin_.address
                            << " failed: " << tls_->error();
  }
  if (session_ == nullptr) return goes_on;
  return session_->Receive(text) && goes_on;
}

void Connection::FillOutput() {
  if (tls_ != nullptr) tls_->TakeOutput(output_);
  if (session_ == nullptr) return;
  thread_local std::string text;
  std::string& frames = tls_ == nullptr ? output_ : text;
  if (!session_->AppendOutput(frames, kOutputAtOnce)) has_ended_ = true;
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
  const bool is_over = session_ != nullptr && session_->is_over() && !is_blocked_;
  return !has_ended_ && !is_over;
}

void Connection::Leave() {
  if (session_ == nullptr) return End();
  if (std::exchange(shutdown_, Shutdown::kFinal) != Shutdown::kFinal) session_->GoAway();
}

void Connection::End() {
  has_ended_ = true;
  Activate();
}

void Connection::Tick(Clock::time_point now) {
  if (session_ == nullptr || !session_->has_received_settings()) {
    if (now - used_at_ >= rules_.timeouts.handshake) End();
    return;
  }
  if (!has_had_traffic_ && !session_->has_calls() && output_.empty()) output_.shrink_to_fit();
  session_->RecheckAccess();
  CheckKeepalive(now);
  CheckLifetime(now);
}

void Connection::CheckKeepalive(Clock::time_point now) {
  const bool holds_resources =
      session_->has_calls() || is_blocked_ || shutdown_ == Shutdown::kFinal;
  if (std::exchange(has_had_traffic_, false) || !holds_resources) {
    traffic_at_ = now;
    pinged_at_.reset();
  } else if (pinged_at_.has_value()) {
    if (now - *pinged_at_ < rules_.timeouts.keepalive_timeout) return;
    Leave();
    End();
  } else if (now - traffic_at_ >= rules_.timeouts.keepalive_interval) {
    pinged_at_ = now;
    session_->Ping();
  }
}

// Calls that are already on the wire have one tick between the two GOAWAY frames to arrive.
void Connection::CheckLifetime(Clock::time_point now) {
  if (shutdown_ != Shutdown::kNone) return Leave();
  const int32_t last_stream = session_->last_stream();
  if (std::exchange(last_stream_, last_stream) != last_stream || session_->has_calls())
    used_at_ = now;
  // A client that has renewed its certificate reconnects before any of its calls is rejected.
  const bool expires_soon = absl::Now() + absl::Seconds(3) >= origin_.certificate.expires_at;
  if (now - used_at_ < rules_.timeouts.idle && !expires_soon) return;
  shutdown_ = Shutdown::kAnnounced;
  session_->AnnounceGoAway();
}

void Connection::ExpireCalls(Clock::time_point now) {
  if (session_ != nullptr) session_->ExpireCalls(now);
}

Connection::Clock::time_point Connection::next_expiry() const {
  return session_ == nullptr ? CallContext::kNoDeadline : session_->next_expiry();
}

}  // namespace blixard::rpc
