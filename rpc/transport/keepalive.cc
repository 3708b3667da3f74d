#include "rpc/transport/keepalive.h"

namespace blixard::rpc {

void Keepalive::OnHandshakeDone() {
  state_ = State::kIdle;
  since_.reset();
}

void Keepalive::OnReceived() {
  if (state_ == State::kHandshaking) return;  // a trickle of bytes does not extend the handshake
  state_ = State::kIdle;
  since_.reset();
}

Keepalive::Action Keepalive::Tick(Time now) {
  if (!since_.has_value()) since_ = now;
  const auto elapsed = now - *since_;
  if (state_ == State::kHandshaking) {
    return elapsed < kHandshakeTimeout ? Action::kNone : Action::kHandshakeTimedOut;
  }
  if (state_ == State::kProbing) {
    return elapsed < kProbeTimeout ? Action::kNone : Action::kProbeTimedOut;
  }
  if (elapsed < kIdleTime) return Action::kNone;
  state_ = State::kProbing;
  since_ = now;
  return Action::kSendProbe;
}

}  // namespace blixard::rpc
