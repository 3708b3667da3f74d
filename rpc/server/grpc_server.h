// A server for gRPC's clients: HTTP/2 by nghttp2, a few threads that each serve many connections.
// What calls ask and what they are answered travels in batches, which gRPC's own server does not
// do.
#ifndef BLIXARD_RPC_SERVER_GRPC_SERVER_H_
#define BLIXARD_RPC_SERVER_GRPC_SERVER_H_

#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "rpc/net/local_channel.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/net/tls.h"
#include "rpc/server/call_counts.h"
#include "rpc/server/call_hooks.h"
#include "rpc/server/connection_slots.h"
#include "rpc/server/connection_timeouts.h"
#include "rpc/server/load_meter.h"
#include "rpc/server/memory_budget.h"
#include "rpc/server/service_methods.h"

namespace blixard::rpc {

struct GrpcServerOptions {
  std::string listen;  // host:port; a name stands for all its addresses, 0.0.0.0 and [::] for every
                       // one that the machine has
  TcpSocket::Port port = TcpSocket::Port::kOwn;
  // Of clients. A further one is closed, unless hooks.classify gives it a slot of `reserved`.
  size_t max_connections = 8192;
  ReservedSlots reserved = {};
  ServerTls tls = {};
  CallHooks hooks = {};
  ConnectionTimeouts timeouts = {};
  MemoryLimits memory = {};   // of clients
  LoadMeter* load = nullptr;  // optional; outlives the server
  // See TlsSession::AcceptExpiredAgents. hooks.check_access must then recheck every certificate.
  bool accepts_expired_agents = false;
};

class GrpcServer {
 public:
  // The services outlive this; health checking and reflection come with it. Their methods are
  // called by threads that serve others, too, and must not wait. kInvalidArgument for an address or
  // certificates that are none, kUnavailable for an address where it cannot listen,
  // kResourceExhausted without the descriptors, memory or threads that it needs.
  static absl::StatusOr<std::unique_ptr<GrpcServer>> Start(const GrpcServerOptions& options,
                                                           std::vector<ServiceMethods> services);
  ~GrpcServer();  // stops, without grace

  // What grpc.health.v1.Health answers for that name; it knows no other but the empty one, which is
  // served from the start. Thread-safe.
  void SetServing(const std::string& name, bool is_serving);
  void StopServing();  // none, for good: who balances load goes elsewhere before Stop

  // Both are thread-safe.
  const std::vector<std::string>& ServiceNames() const;
  std::vector<CallCount> CountCalls() const;  // since the start

  // For calls from this process, which come from `origin`. Stop ends them, and the channel then
  // refuses further ones. Call it at most once.
  std::shared_ptr<LocalChannel> OpenLocalChannel(CallOrigin origin);
  void CloseLocalChannel();  // ahead of Stop; never blocks

  // Ahead of Stop: closes the port and asks clients to start no new calls. Calls that arrive within
  // a second are still served, and so are peers.
  void Drain();

  // Takes no connection any more, gives the calls under way `grace` to end, cancels those that are
  // left, and waits for them. Not from a call. Again: does nothing.
  void Stop(std::chrono::milliseconds grace);

 private:
  struct Parts;
  explicit GrpcServer(std::unique_ptr<Parts> parts);

  std::unique_ptr<Parts> parts_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_GRPC_SERVER_H_
