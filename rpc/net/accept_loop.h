// A thread that accepts connections for somebody who has no poller.
#ifndef BLIXARD_RPC_NET_ACCEPT_LOOP_H_
#define BLIXARD_RPC_NET_ACCEPT_LOOP_H_

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <thread>
#include <vector>

#include "rpc/net/acceptor.h"
#include "rpc/net/socket_poller.h"
#include "rpc/net/tcp_socket.h"

namespace blixard::rpc {

class AcceptLoop {
 public:
  // `take` gets each connection, on the loop's thread, until this is destroyed. `poller` is nobody
  // else's.
  AcceptLoop(std::vector<TcpSocket> listening, std::unique_ptr<SocketPoller> poller,
             const std::function<void(TcpSocket)>& take);
  ~AcceptLoop();

  AcceptLoop(const AcceptLoop&) = delete;
  AcceptLoop& operator=(const AcceptLoop&) = delete;

 private:
  void Run();

  const std::vector<TcpSocket> listening_;
  const std::unique_ptr<SocketPoller> poller_;
  std::deque<Acceptor> acceptors_;  // one for each socket
  std::atomic<bool> stop_{false};
  std::thread thread_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_ACCEPT_LOOP_H_
