// A connection on its way from the listener, through a handshake thread, to a server thread.
#ifndef BLIXARD_RPC_SERVER_NEW_CONNECTION_H_
#define BLIXARD_RPC_SERVER_NEW_CONNECTION_H_

#include <chrono>
#include <memory>
#include <string>

#include "rpc/net/tls_session.h"
#include "rpc/server/call_context.h"
#include "rpc/server/connection_slots.h"

namespace blixard::rpc {

struct NewConnection {
  explicit NewConnection(std::unique_ptr<ConnectionSlots::Slot> accepted);

  int fd() const { return slot->socket().fd(); }

  std::unique_ptr<ConnectionSlots::Slot> slot;
  CallOrigin origin;
  std::chrono::steady_clock::time_point accepted_at = std::chrono::steady_clock::now();
  std::unique_ptr<TlsSession> tls;  // null: plaintext
  std::string received;             // decrypted bytes that arrived with the end of the handshake
  std::string unsent;               // bytes of the handshake that the socket has not taken yet
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_NEW_CONNECTION_H_
