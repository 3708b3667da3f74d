// One client's connection: its socket, TLS and timeouts.
#ifndef BLIXARD_RPC_SERVER_CONNECTION_H_
#define BLIXARD_RPC_SERVER_CONNECTION_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "rpc/net/socket_poller.h"
#include "rpc/net/tls_session.h"
#include "rpc/server/call.h"
#include "rpc/server/call_rules.h"
#include "rpc/server/connection_slots.h"
#include "rpc/server/http2_session.h"
#include "rpc/server/new_connection.h"

namespace blixard::rpc {

// Belongs to one thread at a time.
class Connection final : public SocketListener {
 public:
  using Clock = std::chrono::steady_clock;

  // The rest outlives it. Adds itself to `active` when Flush has something to do.
  Connection(NewConnection accepted, const CallRules& rules, CallThread& thread,
             std::vector<Connection*>& active);
  ~Connection() override;  // its calls are cancelled

  int fd() const { return slot_->socket().fd(); }
  void OnSocketEvents(uint32_t events) override;

  // Sends what there is. False: the connection has ended.
  bool Flush(SocketPoller& poller);

  // A peer's connection moves to the peer thread before its stream starts. The old thread takes it
  // from `active` and calls Detach instead of Flush. The new one calls Attach and polls fd().
  bool awaits_peer_thread() const { return session_->awaits_peer_thread(); }
  void Detach(SocketPoller& poller);
  void Attach(CallThread& thread, std::vector<Connection*>& active);

  // Asks the client to start no new calls. The next Tick calls Leave.
  void AnnounceLeave();
  // Takes no call any more, and ends with those that it has.
  void Leave();

  // Enforces ConnectionTimeouts and rechecks credentials. Call it about once a second.
  void Tick(Clock::time_point now);

  // See Http2Session.
  void ExpireCalls(Clock::time_point now) { session_->ExpireCalls(now); }
  Clock::time_point next_expiry() const { return session_->next_expiry(); }

 private:
  enum class Shutdown { kNone, kAnnounced, kFinal };

  bool Take(absl::string_view received);
  void Activate();
  void FillOutput();
  void SendCloseNotify();
  void End();
  void CheckKeepalive(Clock::time_point now);
  void CheckLifetime(Clock::time_point now);

  const std::unique_ptr<ConnectionSlots::Slot> slot_;
  const CallRules& rules_;
  std::vector<Connection*>* active_;
  const std::unique_ptr<TlsSession> tls_;  // null: plaintext
  std::unique_ptr<Http2Session> session_;
  std::string output_;
  size_t sent_ = 0;  // of output_
  bool has_sent_;    // anything, ever
  bool is_active_ = false;
  bool is_blocked_ = false;     // the client does not read
  bool awaits_reader_ = false;  // as the poller was told
  bool has_ended_ = false;

  // Tick samples the activity, so that no request has to read the clock for these.
  bool has_had_traffic_ = false;  // since the last tick
  int32_t last_stream_ = 0;       // at the last tick
  Clock::time_point traffic_at_ = Clock::now();
  Clock::time_point used_at_;
  std::optional<Clock::time_point> renew_at_;  // set once its certificate expires soon
  std::optional<Clock::time_point> pinged_at_;
  Shutdown shutdown_ = Shutdown::kNone;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_CONNECTION_H_
