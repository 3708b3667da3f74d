// Takes connections from a socket that listens, and rests while there is nothing to take them with.
#ifndef BLIXARD_RPC_NET_ACCEPTOR_H_
#define BLIXARD_RPC_NET_ACCEPTOR_H_

#include <chrono>
#include <cstdint>
#include <functional>

#include "rpc/net/socket_poller.h"
#include "rpc/net/tcp_socket.h"

namespace blixard::rpc {

// A process without a free descriptor cannot take the connection that waits, nor make it stop
// waiting: asked at once again, the poller would never sleep. So it is asked again after a pause.
class Acceptor : public SocketListener {
 public:
  // `take` gets each connection, on the poller's thread. `listening` and `poller` outlive this.
  Acceptor(const TcpSocket& listening, SocketPoller& poller, std::function<void(TcpSocket)> take);

  // From now on connections are taken. Any thread; once.
  void Begin();

  // Ends a pause that has lasted long enough; returns whether this wants to be called again. The
  // poller's thread.
  bool Resume(std::chrono::steady_clock::time_point now);

  void OnSocketEvents(uint32_t events) override;

 private:
  void Pause(int error);

  const TcpSocket& listening_;
  SocketPoller& poller_;
  const std::function<void(TcpSocket)> take_;
  // The poller's thread's own.
  bool is_paused_ = false;
  bool has_failed_ = false;  // and has taken nothing since
  std::chrono::steady_clock::time_point resume_at_{};
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_ACCEPTOR_H_
