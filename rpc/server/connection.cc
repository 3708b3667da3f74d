#include "rpc/server/connection.h"

#include <sys/epoll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "absl/time/clock.h"

namespace blixard::rpc {
namespace {

constexpr size_t kReadAtOnce = size_t{64} << 10;
constexpr size_t kOutputAtOnce = size_t{64} << 10;  // then the client has to read some of it

}  // namespace

Connection::Connection(NewConnection accepted, const CallRules& rules, CallThread& thread,
                       std::vector<Connection*>& active)
    : slot_(std::move(accepted.slot)),
      rules_(rules),
      active_(&active),
      tls_(std::move(accepted.tls)),
      session_(std::make_unique<Http2Session>(std::move(accepted.origin), *slot_, rules, thread,
                                              [this] { Activate(); })),
      output_(std::move(accepted.unsent)),
      has_sent_(tls_ != nullptr),
      used_at_(accepted.accepted_at) {
  slot_->socket().AllowSlowReader();  // CheckKeepalive limits the pause instead
  // A plaintext client that may be rejected has to speak first.
  if (has_sent_ || !slot_->is_unidentified()) Activate();
  if (!accepted.received.empty()) has_ended_ = !session_->Receive(accepted.received);
}

Connection::~Connection() {
  session_.reset();
  SendCloseNotify();
  if (is_active_) std::erase(*active_, this);
}

void Connection::Activate() {
  if (!std::exchange(is_active_, true)) active_->push_back(this);
}

void Connection::Detach(SocketPoller& poller) {
  poller.Remove(fd());
  is_active_ = false;
  awaits_reader_ = false;
}

void Connection::Attach(CallThread& thread, std::vector<Connection*>& active) {
  active_ = &active;
  Activate();
  has_ended_ = has_ended_ || !session_->ResumeOn(thread);
}

void Connection::OnSocketEvents(uint32_t events) {
  Activate();
  has_had_traffic_ = true;  // the client has sent bytes, or drained a full socket
  if ((events & EPOLLOUT) != 0) is_blocked_ = false;
  if ((events & ~EPOLLOUT) == 0) return;
  thread_local std::array<char, kReadAtOnce> buffer;
  const ssize_t read = recv(fd(), buffer.data(), buffer.size(), 0);
  if (read < 0 && (errno == EAGAIN || errno == EINTR)) return;
  has_ended_ = has_ended_ || read <= 0 || !Take({buffer.data(), static_cast<size_t>(read)});
}

bool Connection::Take(absl::string_view received) {
  if (tls_ == nullptr) return session_->Receive(received);
  thread_local std::string text;
  text.clear();
  const bool goes_on = tls_->Decrypt(received, text);
  return session_->Receive(text) && goes_on;
}

void Connection::FillOutput() {
  if (tls_ != nullptr) tls_->TakeOutput(output_);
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
  if (!std::exchange(has_sent_, true) && session_->is_rejected()) return false;
  while (!is_blocked_) {
    if (sent_ == output_.size()) {
      output_.clear();
      sent_ = 0;
      FillOutput();
      if (output_.empty()) break;
    }
    const ssize_t sent =
        send(fd(), output_.data() + sent_, output_.size() - sent_, MSG_NOSIGNAL | MSG_DONTWAIT);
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
    poller.Change(fd(), is_blocked_ ? EPOLLOUT : EPOLLIN, *this);
  }
  const bool is_over = session_->is_over() && !is_blocked_;
  return !has_ended_ && !is_over;
}

// Best effort: the socket is closed next, and the alert cannot overtake unsent records.
void Connection::SendCloseNotify() {
  if (tls_ == nullptr || sent_ < output_.size()) return;
  tls_->Close();
  output_.clear();
  tls_->TakeOutput(output_);
  (void)send(fd(), output_.data(), output_.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
}

void Connection::AnnounceLeave() {
  if (shutdown_ != Shutdown::kNone) return;
  shutdown_ = Shutdown::kAnnounced;
  session_->AnnounceGoAway();
}

void Connection::Leave() {
  if (std::exchange(shutdown_, Shutdown::kFinal) != Shutdown::kFinal) session_->GoAway();
}

void Connection::End() {
  has_ended_ = true;
  Activate();
}

void Connection::Tick(Clock::time_point now) {
  if (!session_->has_received_settings() || slot_->is_unidentified()) {
    if (now - used_at_ < rules_.timeouts.handshake) return;
    if (!session_->has_received_settings() || !slot_->Claim(ConnectionClass::kClient)) End();
    return;
  }
  const size_t spare_bytes = session_->has_calls() ? kSmallCallBytes : 0;
  if (!has_had_traffic_ && output_.empty() && output_.capacity() > spare_bytes) {
    output_.shrink_to_fit();
  }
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
  const ShownCertificate& certificate = session_->origin().certificate;
  const bool is_trusted =
      absl::Now() + absl::Seconds(3) < certificate.expires_at && certificate.Recheck().ok();
  // Only a new handshake shows that a node has renewed its certificate. One is due just before the
  // warning, and then regularly. Certificates come in batches, so the descriptor spreads them.
  const auto is_node = [](const std::string& uri) { return uri.starts_with("blixard:node:"); };
  const absl::Duration left = certificate.warn_at - absl::Seconds(3 + fd() % 8) - absl::Now();
  if (!renew_at_ && left < absl::Minutes(1) && std::ranges::any_of(certificate.uris, is_node)) {
    renew_at_ =
        now + (left > absl::ZeroDuration() ? absl::ToChronoMilliseconds(left)
                                           : rules_.timeouts.idle * (256 + fd() % 256) / 256);
  }
  if (now - used_at_ < rules_.timeouts.idle && is_trusted && (!renew_at_ || now < *renew_at_))
    return;
  AnnounceLeave();
}

}  // namespace blixard::rpc
