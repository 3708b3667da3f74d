// The service of interop.proto, on our server and on grpc::Server.
#ifndef BLIXARD_TESTS_RPC_CONFORMANCE_INTEROP_SERVER_H_
#define BLIXARD_TESTS_RPC_CONFORMANCE_INTEROP_SERVER_H_

#include <atomic>
#include <memory>
#include <string>

#include "rpc/daemon/reserved_port.h"
#include "rpc/server/connection_timeouts.h"
#include "rpc/server/memory_budget.h"

namespace blixard::rpc {

enum class ServerKind { kOurs, kGrpc };

class InteropServer {
 public:
  // Listens on loopback. `memory` applies to our server only.
  static std::unique_ptr<InteropServer> Start(ServerKind kind,
                                              const ConnectionTimeouts& timeouts = {},
                                              const MemoryLimits& memory = {});
  virtual ~InteropServer() = default;

  // Waits for the open calls.
  virtual void StopGracefully() = 0;

  std::string address() const { return port_.address(); }

  // Waits until exactly `count` handlers of Duplex run. Returns false after 30 s.
  bool AwaitOpenStreams(int count) const;

 protected:
  std::atomic<int> open_streams_{0};

 private:
  const ReservedPort port_ = ReservedPort::Take().value();
};

}  // namespace blixard::rpc

#endif  // BLIXARD_TESTS_RPC_CONFORMANCE_INTEROP_SERVER_H_
