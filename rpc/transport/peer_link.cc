#include "rpc/transport/peer_link.h"

#include <glog/logging.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <utility>

namespace blixard::rpc {
namespace {

using Clock = std::chrono::steady_clock;

constexpr auto kReopenAfter = std::chrono::milliseconds(100);
// A network that drops the first packet tells nobody; the next address may be another network's.
constexpr auto kConnectWithin = std::chrono::seconds(2);
constexpr uint32_t kAlways = EPOLLIN | EPOLLRDHUP;
constexpr size_t kReadAtOnce = size_t{16} << 10;  // peers say little here
// Nothing can overtake what the kernel holds, which would otherwise be megabytes.
constexpr int kMaxUnsentBytes = 64 << 10;

}  // namespace

PeerLink::PeerLink(PeerLinkOptions options, std::unique_ptr<PeerWire> wire, SocketPoller& poller,
                   NameLookup& lookup, std::atomic<uint64_t>& dropped,
                   std::function<void()> on_unreachable)
    : options_(std::move(options)),
      poller_(poller),
      dropped_(dropped),
      on_unreachable_(std::move(on_unreachable)),
      wire_(std::move(wire)),
      queue_(options_.max_waiting_bytes),
      targets_(options_.address, lookup, options_.fallback) {}

void PeerLink::Send(const raft::Message& message) {
  const std::lock_guard lock(mutex_);
  if (HasRoom(SendQueue::ClassOf(message))) queue_.Push(message);
}

void PeerLink::SendFrame(absl::string_view frame) {
  const std::lock_guard lock(mutex_);
  if (HasRoom(SendQueue::ClassOf(frame))) queue_.Push(frame);
}

size_t PeerLink::buffered() const { return output_.size() - written_ + wire_->held_back(); }

bool PeerLink::HasRoom(SendQueue::Class traffic) {
  // What was meant for a peer that is away is stale when it comes back; Raft sends it anew.
  if (state_ == State::kAway) {
    if (options_.on_demand && !std::exchange(asked_for_, true)) poller_.Wake();
    return false;
  }
  if (queue_.HasRoom(traffic, buffered())) return true;
  dropped_.fetch_add(1, std::memory_order_relaxed);
  LOG_EVERY_N(WARNING, 10'000) << "messages to replica " << options_.peer
                               << " are dropped: " << queue_.bytes() + buffered()
                               << " bytes are already queued";
  return false;
}

void PeerLink::Flush() {
  const std::lock_guard lock(mutex_);
  WriteUnlessBlocked();
}

void PeerLink::SendNow(absl::string_view bytes) {
  const std::lock_guard lock(mutex_);
  if (state_ == State::kOpen) wire_->Send(bytes, output_);
  WriteUnlessBlocked();
}

void PeerLink::WriteUnlessBlocked() {
  if (state_ != State::kOpen || watches_writable_) return;
  const absl::Status written = Write();
  // The poller's thread sees the end and closes the socket; only it may.
  if (!written.ok()) shutdown(socket_.fd(), SHUT_RDWR);
}

size_t PeerLink::waiting_bytes() const {
  const std::lock_guard lock(mutex_);
  return queue_.bytes() + buffered();
}

raft::SnapshotBacklog PeerLink::snapshot_backlog() const {
  const std::lock_guard lock(mutex_);
  return queue_.backlog();
}

raft::ForwardBacklog PeerLink::forward_backlog() const {
  const std::lock_guard lock(mutex_);
  return queue_.forward_backlog();
}

// What the peer says is little, and mostly that it takes more.
absl::Status PeerLink::Read() {
  std::array<char, kReadAtOnce> buffer;
  const ssize_t got = recv(socket_.fd(), buffer.data(), buffer.size(), MSG_DONTWAIT);
  if (got > 0) return wire_->Receive({buffer.data(), static_cast<size_t>(got)}, output_);
  if (got == 0) {
    return absl::UnavailableError(wire_->is_established()
                                      ? "the peer closed the connection"
                                      : "the peer closed the connection during the handshake; "
                                        "check its log and that both sides use the same TLS mode");
  }
  if (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR) return absl::OkStatus();
  return ConnectionError("receive", errno);
}

// The order is final once bytes leave the queue, so a round waits until HTTP/2's window and the
// socket have taken all of the previous one.
absl::Status PeerLink::Write() {
  absl::Status status = WriteOutput();
  while (status.ok() && queue_.bytes() > 0 && buffered() == 0) {
    queue_.SendRound(*wire_, output_);
    status = WriteOutput();
  }
  if (status.ok()) WatchWritable(!output_.empty());
  return status;
}

absl::Status PeerLink::WriteOutput() {
  while (written_ < output_.size()) {
    const ssize_t put = send(socket_.fd(), output_.data() + written_, output_.size() - written_,
                             MSG_DONTWAIT | MSG_NOSIGNAL);
    if (put >= 0) {
      written_ += static_cast<size_t>(put);
    } else if (errno == EAGAIN || errno == EWOULDBLOCK) {
      break;
    } else if (errno != EINTR) {
      return ConnectionError("send", errno);
    }
  }
  if (written_ >= output_.size() - written_) output_.erase(0, std::exchange(written_, 0));
  return absl::OkStatus();
}

void PeerLink::WatchWritable(bool watch) {
  if (watch == watches_writable_) return;
  watches_writable_ = watch;
  poller_.Change(socket_.fd(), watch ? kAlways | EPOLLOUT : kAlways, *this);
}

std::string PeerLink::error() const {
  const std::lock_guard lock(mutex_);
  if (options_.on_demand) return "";
  const bool is_overdue = state_ == State::kOpen && wire_->IsOverdue(Clock::now());
  return is_overdue ? "no response to a keepalive probe" : error_.text();
}

bool PeerLink::uses_fallback() const {
  const std::lock_guard lock(mutex_);
  return state_ == State::kOpen && wire_->is_established() && targets_.is_fallback();
}

absl::Status PeerLink::CheckTimers(Clock::time_point now) {
  if (state_ == State::kConnecting) {
    return now < connected_by_ ? absl::OkStatus()
                               : absl::DeadlineExceededError("connect: timed out");
  }
  const size_t queued = output_.size();
  const absl::Status alive = wire_->Tick(now, output_);
  return alive.ok() && output_.size() > queued ? Write() : alive;
}

bool PeerLink::Tick(Clock::time_point now) {
  {
    const std::lock_guard lock(mutex_);
    if (closed_) return false;
    if (state_ == State::kAway) return Connect(now);
    const absl::Status alive = CheckTimers(now);
    if (alive.ok()) return state_ == State::kConnecting;
    Break(alive);
  }
  on_unreachable_();
  return true;
}

bool PeerLink::Connect(Clock::time_point now) {
  if (options_.on_demand && !asked_for_) return false;
  if (now < reopen_at_) return true;
  const SocketAddress* const target = targets_.Current();
  if (target == nullptr) {
    if (!targets_.lookup_status().ok()) RecordError(targets_.lookup_status());
    if (now >= reopen_at_ + kConnectWithin) {
      targets_.TurnToNext();
      reopen_at_ = now;
    }
    return true;
  }
  reopen_at_ = now + kReopenAfter;
  asked_for_ = false;
  absl::StatusOr<TcpSocket> socket = TcpSocket::Connect(*target);
  if (!socket.ok()) {
    RecordError(socket.status());
    targets_.TurnToNext();
    return true;
  }
  socket_ = *std::move(socket);
  socket_.LimitUnsentBytes(kMaxUnsentBytes);
  state_ = State::kConnecting;
  connected_by_ = now + kConnectWithin;
  wire_->SetAddress(targets_.address());
  wire_->Begin(output_);
  watches_writable_ = true;
  poller_.Add(socket_.fd(), kAlways | EPOLLOUT, *this);
  return true;
}

void PeerLink::Close() {
  const std::lock_guard lock(mutex_);
  closed_ = true;
  Break(absl::CancelledError("this side closed it"));
}

void PeerLink::OnSocketEvents(uint32_t events) {
  {
    const std::lock_guard lock(mutex_);
    if (state_ == State::kAway) return;
    absl::Status status;
    if (state_ == State::kConnecting) status = socket_.PendingError();
    if (status.ok()) {
      state_ = State::kOpen;
      if ((events & ~EPOLLOUT) != 0) status = Read();
      // Also after an error, so that the peer gets the TLS alert and can log the reason.
      if (status.ok() || !wire_->is_established()) status.Update(Write());
    }
    if (status.ok()) {
      if (wire_->is_established()) error_.Clear();
      return;
    }
    Break(status);
  }
  on_unreachable_();
}

void PeerLink::RecordError(const absl::Status& reason) {
  if (!error_.Set(reason.message(), Clock::now())) return;
  // Replicas start and restart at different times, so a failed connect is routine.
  LOG_AT_LEVEL(state_ == State::kConnecting ? google::GLOG_INFO : google::GLOG_WARNING)
      << options_.name << " to replica " << options_.peer << " at " << targets_.address()
      << " failed: " << error_.text();
}

void PeerLink::Break(const absl::Status& reason) {
  if (!closed_) RecordError(reason);
  if (socket_.is_open()) poller_.Remove(socket_.fd());
  socket_.Close();
  // Each address gets two handshakes, because a wire may alternate between TLS and plaintext.
  // Without a handshake, an early close may be a rejection or a restart. It must repeat to count
  // against the first choice, and never delays the return to that.
  const bool closed_early = Clock::now() < connected_by_ && !targets_.is_fallback();
  const bool handshake_failed =
      state_ == State::kOpen && (wire_->has_handshake() ? !wire_->is_established() : closed_early);
  failed_handshakes_ = handshake_failed ? failed_handshakes_ + 1 : 0;
  if (state_ == State::kConnecting || (handshake_failed && failed_handshakes_ % 2 == 0)) {
    targets_.TurnToNext();
  } else if (!handshake_failed) {
    targets_.Rewind();
  }
  state_ = State::kAway;
  queue_.Clear();
  output_.clear();
  written_ = 0;
  watches_writable_ = false;
  reopen_at_ = Clock::now() + kReopenAfter;
}

}  // namespace blixard::rpc
