#include "rpc/net/connection_bound.h"

#include <sys/resource.h>
#include <sys/socket.h>

#include <algorithm>

namespace blixard::rpc {
namespace {

// It costs a system call for each connection, and a flood of newcomers must not make it the only
// thing that is done.
constexpr auto kLookEvery = std::chrono::milliseconds(100);

// A new descriptor is the lowest that was free, so its number tells how many are in use.
bool LeavesDescriptors(int newest) {
  rlimit limit = {};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return true;
  return static_cast<rlim_t>(newest) < limit.rlim_cur - limit.rlim_cur / 8;
}

}  // namespace

bool ConnectionBound::Admit(const TcpSocket& accepted) {
  if (!LeavesDescriptors(accepted.fd())) return false;
  if (connections_.size() >= max_connections_) ForgetClosed();
  if (connections_.size() >= max_connections_) return false;
  connections_.push_back({.fd = accepted.fd(), .cookie = CookieOf(accepted.fd())});
  return true;
}

void ConnectionBound::ForgetClosed() {
  const auto now = std::chrono::steady_clock::now();
  if (now < look_at_) return;
  look_at_ = now + kLookEvery;
  const auto is_closed = [](const Connection& one) { return CookieOf(one.fd) != one.cookie; };
  connections_.erase(std::remove_if(connections_.begin(), connections_.end(), is_closed),
                     connections_.end());
}

// 0 for what is no socket, or none any more.
uint64_t ConnectionBound::CookieOf(int fd) {
  uint64_t cookie = 0;
  socklen_t length = sizeof(cookie);
  return getsockopt(fd, SOL_SOCKET, SO_COOKIE, &cookie, &length) == 0 ? cookie : 0;
}

}  // namespace blixard::rpc
