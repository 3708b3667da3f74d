// When the server gives up on a connection.
#ifndef BLIXARD_RPC_SERVER_CONNECTION_TIMEOUTS_H_
#define BLIXARD_RPC_SERVER_CONNECTION_TIMEOUTS_H_

#include <chrono>

namespace blixard::rpc {

struct ConnectionTimeouts {
  // From accept to the client's first SETTINGS frame, including the TLS handshake.
  std::chrono::milliseconds handshake = std::chrono::seconds(10);
  // A connection with open calls gets a PING after this much silence, and is closed if it stays
  // silent for `keepalive_timeout`. This frees the calls of a client that vanished behind a proxy.
  std::chrono::milliseconds keepalive_interval = std::chrono::seconds(60);
  std::chrono::milliseconds keepalive_timeout = std::chrono::seconds(20);
  // A connection without calls gets a GOAWAY after this long. Clients reconnect on demand.
  std::chrono::milliseconds idle = std::chrono::minutes(5);
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_CONNECTION_TIMEOUTS_H_
