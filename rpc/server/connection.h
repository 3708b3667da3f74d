// One client's connection: its socket, TLS and timeouts.
#ifndef BLIXARD_RPC_SERVER_CONNECTION_H_
#define BLIXARD_RPC_SERVER_CONNECTION_H_

#include <openssl/ssl.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "rpc/net/socket_poller.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/net/tls_session.h"
#include "rpc/server/call.h"
#include "rpc/server/call_context.h"
#include "rpc/server/call_rules.h"
#include "rpc/server/http2_session.h"

namespace blixard::rpc {

// Belongs to one thread.
class Connection final : public SocketListener {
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

  // Sends what there is. False: the connection has ended.
  bool Flush(SocketPoller& poller);

  // Takes no call any more, and ends with those that it has.
  void Leave();

  // Enforces ConnectionTimeouts and rechecks credentials. Call it about once a second.
  void Tick(Clock::time_point now);

  // See Http2Session.
  void ExpireCalls(Clock::time_point now);
  Clock::time_point next_expiry() const;

 private:
  enum class Shutdown { kNone, kAnnounced, kFinal };

  void Open();
  bool Take(absl::string_view received);
  bool TakeSecured(absl::string_view received);
  void Activate();
  void FillOutput();
  void End();
  void CheckKeepalive(Clock::time_point now);
  void CheckLifetime(Clock::time_point now);

  TcpSocket socket_;
  const Security security_;
  const CallRules& rules_;
  CallThread& thread_;
  std::vector<Connection*>& active_;
  CallOrigin origin_;
  std::unique_ptr<TlsSession> tls_;        // null: plain, or not known yet
  std::unique_ptr<Http2Session> session_;  // null until the TLS handshake is done or ruled out
  std::string output_;
  size_t sent_ = 0;  // of output_
  bool is_active_ = false;
  bool is_blocked_ = false;     // the client does not read
  bool awaits_reader_ = false;  // as the poller was told
  bool has_ended_ = false;

  // Tick samples the activity, so that no request has to read the clock for these.
  bool has_had_traffic_ = false;  // since the last tick
  int32_t last_stream_ = 0;       // at the last tick
  Clock::time_point traffic_at_ = Clock::now();
  Clock::time_point used_at_ = Clock::now();
  std::optional<Clock::time_point> pinged_at_;
  Shutdown shutdown_ = Shutdown::kNone;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_CONNECTION_H_
