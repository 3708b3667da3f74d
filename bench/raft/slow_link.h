// A TCP proxy on loopback that stands for a network link of limited bandwidth.
#ifndef BLIXARD_BENCH_RAFT_SLOW_LINK_H_
#define BLIXARD_BENCH_RAFT_SLOW_LINK_H_

#include <atomic>
#include <cstdint>
#include <stop_token>
#include <string>
#include <thread>

#include "rpc/net/socket_address.h"
#include "rpc/net/tcp_socket.h"

namespace blixard::bench {

// Carries one connection at a time. Destroy it after both ends have closed. Thread-safe.
class SlowLink {
 public:
  struct Options {
    std::string listen;
    std::string target;
    double bytes_per_second = 0;  // in each direction
  };

  explicit SlowLink(const Options& options);

  uint64_t carried_bytes() const { return carried_bytes_; }  // in both directions

 private:
  void Serve(const std::stop_token& stop);
  void Forward(const rpc::TcpSocket& source, const rpc::TcpSocket& sink);

  const rpc::TcpSocket listener_;
  const rpc::SocketAddress target_;
  const double bytes_per_second_;
  std::atomic<uint64_t> carried_bytes_ = 0;
  std::jthread thread_;
};

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_RAFT_SLOW_LINK_H_
