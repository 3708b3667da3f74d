// Runs TLS handshakes apart from established connections, which they would otherwise delay by
// milliseconds of CPU time each.
//
// Handshakes in progress go first. New ones wait in a queue, where they hold no TLS state. The
// newest starts first: under overload, the oldest would time out before they complete, and no
// handshake would succeed. A ClientHello that offers kPeerProtocol goes before all others.
#ifndef BLIXARD_RPC_SERVER_HANDSHAKE_THREAD_H_
#define BLIXARD_RPC_SERVER_HANDSHAKE_THREAD_H_

#include <openssl/ssl.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <thread>

#include "absl/status/statusor.h"
#include "rpc/net/socket_poller.h"
#include "rpc/server/load_meter.h"
#include "rpc/server/new_connection.h"

namespace blixard::rpc {

class HandshakeThread {
 public:
  struct Options {
    bool allows_plaintext = false;           // the first byte decides
    std::chrono::milliseconds timeout = {};  // from accept
    // Gets each connection that is ready for HTTP/2, on this thread.
    std::function<void(NewConnection)> on_ready = nullptr;
    bool accepts_expired_agents = false;
  };

  // `load` outlives the thread. Errors: kResourceExhausted without file descriptors.
  static absl::StatusOr<std::unique_ptr<HandshakeThread>> Start(Options options, LoadMeter& load);
  ~HandshakeThread();  // closes the connections that it still has
  HandshakeThread(const HandshakeThread&) = delete;
  HandshakeThread& operator=(const HandshakeThread&) = delete;

  // Thread-safe.
  void Take(NewConnection connection, std::shared_ptr<SSL_CTX> context);

 private:
  using Clock = std::chrono::steady_clock;
  class Handshake;
  using Queue = std::list<Handshake*>;

  HandshakeThread(Options options, LoadMeter& load, std::unique_ptr<SocketPoller> poller);

  void Run();
  void RegisterArrivals();
  void Expire(Clock::time_point now);

  const Options options_;
  LoadMeter& load_;
  const std::unique_ptr<SocketPoller> poller_;
  std::atomic<bool> is_stopping_{false};

  // Of the thread. Each is in order of arrival.
  Queue peer_queue_;
  Queue client_queue_;
  std::list<Handshake> handshakes_;

  std::mutex mutex_;
  std::list<Handshake> arrivals_;  // guarded by mutex_

  std::thread thread_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_HANDSHAKE_THREAD_H_
