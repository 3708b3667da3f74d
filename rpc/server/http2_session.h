// gRPC over HTTP/2 for one connection: maps streams to calls. Does no I/O.
#ifndef BLIXARD_RPC_SERVER_HTTP2_SESSION_H_
#define BLIXARD_RPC_SERVER_HTTP2_SESSION_H_

#include <grpcpp/support/status.h>
#include <nghttp2/nghttp2.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "rpc/server/call.h"
#include "rpc/server/call_context.h"
#include "rpc/server/call_rules.h"
#include "rpc/server/connection_slots.h"
#include "rpc/server/idle_reset_filter.h"
#include "rpc/server/memory_budget.h"
#include "rpc/server/request_head.h"

namespace blixard::rpc {

// Belongs to one server thread at a time.
class Http2Session final : public CallWire {
 public:
  using Clock = Call::Clock;

  // `slot`, `rules` and `thread` outlive the session. New output invokes `on_output`.
  Http2Session(CallOrigin origin, ConnectionSlots::Slot& slot, const CallRules& rules,
               CallThread& thread, std::function<void()> on_output);
  ~Http2Session() override;  // cancels the open calls
  Http2Session(const Http2Session&) = delete;
  Http2Session& operator=(const Http2Session&) = delete;

  // Both return false after a fatal error.
  bool Receive(absl::string_view bytes);
  bool AppendOutput(std::string& output, size_t enough_bytes);

  // If the first call is a peer stream, Receive stops within its headers and keeps the remaining
  // bytes. ResumeOn continues with them, and returns like Receive.
  bool awaits_peer_thread() const { return state_ == State::kAwaitingPeerThread; }
  bool ResumeOn(CallThread& peer_thread);

  // A call has shown that the connection may not stay. It ends with the calls that it has.
  bool is_rejected() const { return is_rejected_; }

  void Send(Call& call) override;
  void OpenWindow(int32_t stream, size_t bytes) override;
  bool SetTimer(Clock::time_point expires_at) override;

  // Ends the calls whose deadline has passed. No call expires before next_expiry().
  void ExpireCalls(Clock::time_point now);
  Clock::time_point next_expiry() const { return next_expiry_; }

  // Ends the streams that CallHooks::recheck_access rejects.
  void RecheckAccess();

  void Ping();
  // The two steps of a graceful shutdown (RFC 9113, section 6.8). After the first, the client
  // starts no new calls. After the second, the session accepts none and ends with its last call.
  void AnnounceGoAway();
  void GoAway();

  const CallOrigin& origin() const { return *origin_; }
  bool has_received_settings() const { return has_received_settings_; }
  bool has_calls() const { return !calls_.empty(); }
  int32_t last_stream() const { return nghttp2_session_get_last_proc_stream_id(session_); }
  bool is_over() const;

 private:
  struct Callbacks;  // of nghttp2

  enum class State : uint8_t { kNew, kClient, kAwaitingPeerThread, kPeer };

  bool Parse(absl::string_view bytes);
  bool ChargeRejections();
  void BeginCall(int32_t stream);
  grpc::Status CheckConnection();
  const std::shared_ptr<MemoryAccount>& AccountFor(const Method& method);
  void RejectCall(int32_t stream, const grpc::Status& status);
  void EndCall(Call& call);
  void SendHttpError(int32_t stream, absl::string_view http_status);
  void SendTrailersOnly(int32_t stream, const grpc::Status& status);

  const std::shared_ptr<const CallOrigin> origin_;
  ConnectionSlots::Slot& slot_;
  const CallRules& rules_;
  CallThread* thread_;
  const std::function<void()> on_output_;
  // Shared with calls, which may outlive the session.
  const std::shared_ptr<MemoryAccount> client_account_;
  const std::shared_ptr<MemoryAccount> peer_account_;
  const std::shared_ptr<MemoryAccount> anonymous_account_;
  size_t rejections_charged_bytes_ = 0;
  IdleResetFilter idle_resets_;
  nghttp2_session* const session_;
  RequestHead head_;  // of the call whose headers are arriving
  std::vector<Call*> calls_;
  Clock::time_point next_expiry_ = CallContext::kNoDeadline;
  bool has_received_settings_ = false;
  bool is_rejected_ = false;
  bool has_had_carrier_ = false;
  State state_ = State::kNew;
  std::string unread_;  // while it awaits the peer thread
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_HTTP2_SESSION_H_
