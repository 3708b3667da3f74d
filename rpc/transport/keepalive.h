// Detects a connection that stays open but carries nothing, e.g. in a stuck proxy.
#ifndef BLIXARD_RPC_TRANSPORT_KEEPALIVE_H_
#define BLIXARD_RPC_TRANSPORT_KEEPALIVE_H_

#include <chrono>
#include <optional>

namespace blixard::rpc {

// The timers of one connection. Reads no clock. Not thread-safe.
class Keepalive {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // For TLS, HTTP/2 and the peer's hello together: three round trips and a few lost packets.
  static constexpr std::chrono::seconds kHandshakeTimeout{5};
  // Together 15 s, as for gRPC channels and TCP_USER_TIMEOUT. The timeout is the larger part
  // because a probe queues behind data on a slow link.
  static constexpr std::chrono::seconds kIdleTime{5};
  static constexpr std::chrono::seconds kProbeTimeout{10};
  static constexpr std::chrono::seconds kProbeOverdue{3};

  enum class Action { kNone, kSendProbe, kHandshakeTimedOut, kProbeTimedOut };

  void OnHandshakeDone();
  void OnReceived();

  // A timer starts at the first Tick after the event that resets it.
  Action Tick(Time now);

  // Whether the connection is suspect, although it has not timed out yet.
  bool IsOverdue(Time now) const {
    return state_ == State::kProbing && now - since_.value_or(now) >= kProbeOverdue;
  }

 private:
  enum class State { kHandshaking, kIdle, kProbing };

  State state_ = State::kHandshaking;
  std::optional<Time> since_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_TRANSPORT_KEEPALIVE_H_
