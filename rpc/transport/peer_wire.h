// How messages stand on a connection to a peer.
#ifndef BLIXARD_RPC_TRANSPORT_PEER_WIRE_H_
#define BLIXARD_RPC_TRANSPORT_PEER_WIRE_H_

#include <chrono>
#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace blixard::rpc {

// The sending side, for one connection after the other. What has to be sent is appended to
// `output`. Not thread-safe.
class PeerWire {
 public:
  virtual ~PeerWire() = default;

  // The host:port to which the next connection goes.
  virtual void SetAddress(const std::string& /*address*/) {}
  virtual void Begin(std::string& output) = 0;

  // A batch of messages as raft/core/message_codec.h writes them.
  virtual void Send(absl::string_view messages, std::string& output) = 0;

  // What the peer said; an error ends the connection.
  virtual absl::Status Receive(absl::string_view received, std::string& output) = 0;

  // Runs the timers of an open connection, at least once a second. An error ends the connection.
  virtual absl::Status Tick(std::chrono::steady_clock::time_point, std::string& /*output*/) {
    return absl::OkStatus();
  }

  // Whether the handshake, if the protocol has one, is complete.
  virtual bool is_established() const { return true; }

  // Without a handshake, a peer can reject a connection only by closing it.
  virtual bool has_handshake() const { return false; }

  // Whether the peer is late to answer a keepalive probe, if the protocol has those.
  virtual bool IsOverdue(std::chrono::steady_clock::time_point /*now*/) const { return false; }

  // Of what was sent, bytes that the peer does not take yet.
  virtual size_t held_back() const = 0;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_TRANSPORT_PEER_WIRE_H_
