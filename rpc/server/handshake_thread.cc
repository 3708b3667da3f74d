#include "rpc/server/handshake_thread.h"

#include <glog/logging.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <cstdint>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/string_view.h"
#include "rpc/net/tls_context.h"
#include "rpc/net/tls_session.h"

namespace blixard::rpc {
namespace {

constexpr char kTlsHandshakeRecord = 0x16;
constexpr size_t kHandshakeReadBytes = size_t{16} << 10;
constexpr auto kExpiryInterval = std::chrono::milliseconds(250);
// Our clients give up on a connection attempt after 3 s.
constexpr auto kMaxQueueDelay = std::chrono::seconds(1);

}  // namespace

// Removes itself from its owner when it ends.
class HandshakeThread::Handshake final : public SocketListener {
 public:
  Handshake(HandshakeThread& owner, NewConnection connection, std::shared_ptr<SSL_CTX> context)
      : owner_(owner), connection_(std::move(connection)), context_(std::move(context)) {}
  ~Handshake() override { Dequeue(); }
  Handshake(const Handshake&) = delete;
  Handshake& operator=(const Handshake&) = delete;

  Clock::time_point accepted_at() const { return connection_.accepted_at; }
  Clock::time_point queued_at() const { return queued_at_; }

  void Register(std::list<Handshake>::iterator self) {
    self_ = self;
    owner_.poller_->Add(connection_.fd(), EPOLLIN, *this);
  }

  void OnSocketEvents(uint32_t /*events*/) override {
    if (queue_ != nullptr) return Close();  // only a disconnect is reported while it is queued
    connection_.tls == nullptr ? Inspect() : Advance();
  }

  void Begin() {
    Dequeue();
    connection_.tls = std::make_unique<TlsSession>(context_);
    if (owner_.options_.accepts_expired_agents) connection_.tls->AcceptExpiredAgents();
    Advance();
  }

  void Close() {
    if (queue_ != nullptr) owner_.load_.CountDroppedHandshake();
    owner_.poller_->Remove(connection_.fd());
    owner_.handshakes_.erase(self_);
  }

 private:
  // Leaves the first bytes in the socket.
  void Inspect() {
    std::array<char, 4096> buffer;
    const ssize_t size = recv(connection_.fd(), buffer.data(), buffer.size(), MSG_PEEK);
    if (size < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (size <= 0) return Close();
    if (owner_.options_.allows_plaintext && buffer[0] != kTlsHandshakeRecord) return Complete();
    const absl::string_view hello(buffer.data(), static_cast<size_t>(size));
    queue_ = absl::StrContains(hello, kPeerProtocol) ? &owner_.peer_queue_ : &owner_.client_queue_;
    position_ = queue_->insert(queue_->end(), this);
    queued_at_ = Clock::now();
    owner_.load_.CountQueuedHandshakes(1);
    owner_.poller_->Change(connection_.fd(), EPOLLRDHUP, *this);
  }

  void Dequeue() {
    if (queue_ == nullptr) return;
    std::exchange(queue_, nullptr)->erase(position_);
    owner_.load_.CountQueuedHandshakes(-1);
  }

  void Advance() {
    const bool is_open = !connection_.unsent.empty() || Receive();
    if (!Send() || !is_open) return Close();  // sends the alert of a failed handshake, too
    if (!connection_.tls->is_established()) {
      const uint32_t events = connection_.unsent.empty() ? EPOLLIN : EPOLLOUT;
      return owner_.poller_->Change(connection_.fd(), events, *this);
    }
    connection_.origin.is_secured = true;
    connection_.origin.certificate = CertificateOf(connection_.tls->get());
    Complete();
  }

  // Both return false if the connection has ended.
  bool Receive() {
    std::array<char, kHandshakeReadBytes> buffer;
    const ssize_t size = recv(connection_.fd(), buffer.data(), buffer.size(), 0);
    if (size <= 0) return size < 0 && (errno == EAGAIN || errno == EINTR);
    TlsSession& tls = *connection_.tls;
    const bool is_open =
        tls.Decrypt({buffer.data(), static_cast<size_t>(size)}, connection_.received);
    connection_.received.shrink_to_fit();
    tls.TakeOutput(connection_.unsent);
    if (!tls.error().empty()) {
      LOG_EVERY_T(WARNING, 5) << "TLS handshake with " << connection_.origin.address
                              << " failed: " << tls.error();
    }
    return is_open;
  }

  bool Send() {
    std::string& unsent = connection_.unsent;
    if (unsent.empty()) return true;
    const ssize_t size = send(connection_.fd(), unsent.data(), unsent.size(), MSG_NOSIGNAL);
    if (size < 0) return errno == EAGAIN || errno == EINTR;
    unsent.erase(0, static_cast<size_t>(size));
    return true;
  }

  void Complete() {
    owner_.poller_->Remove(connection_.fd());
    owner_.options_.on_ready(std::move(connection_));
    owner_.handshakes_.erase(self_);
  }

  HandshakeThread& owner_;
  NewConnection connection_;
  const std::shared_ptr<SSL_CTX> context_;
  std::list<Handshake>::iterator self_;
  Queue* queue_ = nullptr;  // null unless it is queued
  Queue::iterator position_;
  Clock::time_point queued_at_;
};

absl::StatusOr<std::unique_ptr<HandshakeThread>> HandshakeThread::Start(Options options,
                                                                        LoadMeter& load) {
  auto poller = SocketPoller::Create(kNeverSpin);
  if (!poller.ok()) return poller.status();
  return std::unique_ptr<HandshakeThread>(
      new HandshakeThread(std::move(options), load, *std::move(poller)));
}

HandshakeThread::HandshakeThread(Options options, LoadMeter& load,
                                 std::unique_ptr<SocketPoller> poller)
    : options_(std::move(options)),
      load_(load),
      poller_(std::move(poller)),
      thread_([this] { Run(); }) {}

HandshakeThread::~HandshakeThread() {
  is_stopping_ = true;
  poller_->Wake();
  thread_.join();
}

void HandshakeThread::Take(NewConnection connection, std::shared_ptr<SSL_CTX> context) {
  {
    const std::lock_guard lock(mutex_);
    arrivals_.emplace_back(*this, std::move(connection), std::move(context));
  }
  poller_->Wake();
}

void HandshakeThread::Run() {
  using std::chrono::milliseconds;
  while (!is_stopping_) {
    const bool has_queue = !peer_queue_.empty() || !client_queue_.empty();
    const milliseconds idle_wait = handshakes_.empty() ? milliseconds(-1) : kExpiryInterval;
    poller_->Wait(has_queue ? milliseconds(0) : idle_wait);
    RegisterArrivals();
    Expire(Clock::now());
    const Queue& next = peer_queue_.empty() ? client_queue_ : peer_queue_;
    if (!next.empty()) next.back()->Begin();
  }
}

void HandshakeThread::RegisterArrivals() {
  std::list<Handshake> arrived;
  {
    const std::lock_guard lock(mutex_);
    arrived.swap(arrivals_);
  }
  for (auto one = arrived.begin(); one != arrived.end(); ++one) one->Register(one);
  handshakes_.splice(handshakes_.end(), arrived);
}

void HandshakeThread::Expire(Clock::time_point now) {
  if (!client_queue_.empty() && now - client_queue_.front()->queued_at() >= kMaxQueueDelay) {
    load_.ReportOverload(LoadMeter::Overload::kHandshakes, now);
  }
  while (!handshakes_.empty() && now - handshakes_.front().accepted_at() >= options_.timeout) {
    handshakes_.front().Close();
  }
}

}  // namespace blixard::rpc
