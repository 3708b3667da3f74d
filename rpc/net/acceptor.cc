#include "rpc/net/acceptor.h"

#include <glog/logging.h>
#include <sys/epoll.h>

#include <cerrno>
#include <system_error>
#include <utility>

namespace blixard::rpc {
namespace {

constexpr auto kPause = std::chrono::milliseconds(100);
constexpr int kAcceptedPerTurn = 64;  // then other sockets of the poller have their turn

// Of accept(2): nobody waits any more, or whoever waited has gone.
bool IsOfOneConnection(int error) {
  return error == EAGAIN || error == EWOULDBLOCK || error == EINTR || error == ECONNABORTED;
}

}  // namespace

Acceptor::Acceptor(const TcpSocket& listening, SocketPoller& poller,
                   std::function<void(TcpSocket)> take)
    : listening_(listening), poller_(poller), take_(std::move(take)) {}

void Acceptor::Begin() { poller_.Add(listening_.fd(), EPOLLIN, *this); }

bool Acceptor::Resume(std::chrono::steady_clock::time_point now) {
  if (!is_paused_ || now < resume_at_) return is_paused_;
  is_paused_ = false;
  poller_.Change(listening_.fd(), EPOLLIN, *this);
  return false;
}

void Acceptor::OnSocketEvents(uint32_t) {
  for (int taken = 0; taken < kAcceptedPerTurn; ++taken) {
    TcpSocket accepted = listening_.Accept();
    const int error = errno;
    if (!accepted.is_open()) {
      if (!IsOfOneConnection(error)) Pause(error);
      return;
    }
    LOG_IF(WARNING, std::exchange(has_failed_, false))
        << listening_.LocalAddress() << ": accepting connections again";
    take_(std::move(accepted));
  }
}

void Acceptor::Pause(int error) {
  LOG_IF(ERROR, !std::exchange(has_failed_, true))
      << listening_.LocalAddress()
      << ": cannot accept connections: " << std::generic_category().message(error);
  is_paused_ = true;
  resume_at_ = std::chrono::steady_clock::now() + kPause;
  poller_.Change(listening_.fd(), 0, *this);
}

}  // namespace blixard::rpc
