// One client's connection: HTTP/2, with or without TLS, and the calls that it carries.
#ifndef BLIXARD_RPC_SERVER_CONNECTION_H_
#define BLIXARD_RPC_SERVER_CONNECTION_H_

#include <grpcpp/support/status.h>
#include <nghttp2/nghttp2.h>
#include <openssl/ssl.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"
#include "rpc/net/socket_poller.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/net/tls_session.h"
#include "rpc/server/call.h"
#include "rpc/server/call_context.h"
#include "rpc/server/call_hooks.h"
#include "rpc/server/request_head.h"
#include "rpc/server/service_methods.h"

namespace blixard::rpc {

// What a server answers, and to whom. Used by all its threads at once.
struct CallRules {
  absl::flat_hash_map<std::string, const Method*> methods;  // by their paths
  CallHooks hooks;
};

// Belongs to one thread.
class Connection final : public SocketListener, public CallWire {
 public:
  using Clock = std::chrono::steady_clock;

  struct Security {
    std::shared_ptr<SSL_CTX> tls = nullptr;  // null: all is plain
    bool also_plain = false;                 // the first byte decides
  };

  // The rest outlives it. Adds itself to `active` when Flush has something to do.
  Connection(TcpSocket socket, Security security, const CallRules& rules, CallThread& thread,
             std::vector<Connection*>& active);
  ~Connection() override;  // its calls are cancelled

  int fd() const { return socket_.fd(); }
  void OnSocketEvents(uint32_t events) override;
  void Send(Call& call) override;
  void Admit(int32_t stream, size_t bytes) override;

  // Sends what there is. False: the connection has ended.
  bool Flush(SocketPoller& poller);

  // Takes no call any more, and ends with those that it has.
  void Leave();

  // Whether somebody is there who says something, or did lately.
  bool IsInUse(Clock::time_point now) const;

 private:
  struct Callbacks;  // of nghttp2

  void Open();
  bool Take(absl::string_view received);
  bool TakeSecured(absl::string_view received);
  void BeginCall(int32_t stream);
  void Refuse(int32_t stream, const grpc::Status& status);
  void EndCall(Call& call);
  void Activate();
  void FillOutput();

  TcpSocket socket_;
  const Security security_;
  const CallRules& rules_;
  CallThread& thread_;
  std::vector<Connection*>& active_;
  std::shared_ptr<CallOrigin> origin_;
  std::unique_ptr<TlsSession> tls_;     // null: plain, or not known yet
  nghttp2_session* session_ = nullptr;  // null: not known yet how the client speaks
  RequestHead head_;                    // of the call that begins
  std::vector<Call*> calls_;
  std::string output_;
  size_t sent_ = 0;  // of output_
  bool is_active_ = false;
  bool is_blocked_ = false;     // the client does not read
  bool awaits_reader_ = false;  // as the poller was told
  bool has_ended_ = false;
  bool has_greeted_ = false;  // with HTTP/2's first frame
  Clock::time_point used_at_ = Clock::now();
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_CONNECTION_H_
