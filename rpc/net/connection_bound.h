// How many connections a server keeps at once.
#ifndef BLIXARD_RPC_NET_CONNECTION_BOUND_H_
#define BLIXARD_RPC_NET_CONNECTION_BOUND_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "rpc/net/tcp_socket.h"

namespace blixard::rpc {

// For sockets that are handed to somebody who closes them without a word, as a server thread does.
// Not thread-safe.
class ConnectionBound {
 public:
  explicit ConnectionBound(size_t max_connections) : max_connections_(max_connections) {}

  // Whether `accepted`, which came just now, may stay. If it may, it counts until it is closed. It
  // may not when there are `max_connections`, nor when the process has used seven eighths of its
  // descriptors: the rest is for files and for connections to others.
  bool Admit(const TcpSocket& accepted);

 private:
  struct Connection {
    int fd = -1;
    uint64_t cookie = 0;  // no other socket has it: a descriptor may be used again
  };
  static uint64_t CookieOf(int fd);

  void ForgetClosed();

  const size_t max_connections_;
  std::vector<Connection> connections_;  // those that are closed stand here until somebody looks
  std::chrono::steady_clock::time_point look_at_{};
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_CONNECTION_BOUND_H_
