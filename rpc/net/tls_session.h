// TLS over bytes that somebody else receives and sends.
#ifndef BLIXARD_RPC_NET_TLS_SESSION_H_
#define BLIXARD_RPC_NET_TLS_SESSION_H_

#include <openssl/ssl.h>

#include <memory>
#include <string>

#include "absl/strings/string_view.h"

namespace blixard::rpc {

// Peers offer this ALPN name after "h2", so that a busy server can start their handshakes first. It
// is never selected, and proves nothing.
inline constexpr absl::string_view kPeerProtocol = "blixard-peer";

// One side of one connection. Not thread-safe.
class TlsSession {
 public:
  // The server's, or with `host` the side of a peer, which wants a certificate for that host.
  explicit TlsSession(const std::shared_ptr<SSL_CTX>& context, const std::string& host = "");

  // Lets the handshake complete for a certificate with the role node or operator whose only fault
  // is its validity period. Only a complete handshake proves that the agent holds the key, and so
  // that its host is alive. ShownCertificate::Recheck fails for such a connection.
  void AcceptExpiredAgents();

  // Appends what `received` says to `text`. False: the connection is of no use any more; what
  // TakeOutput has then tells the client why.
  bool Decrypt(absl::string_view received, std::string& text);

  // Of a session that is established. Nothing is sent by one that broke (Decrypt).
  void Encrypt(absl::string_view text);

  // Queues the close_notify alert (RFC 8446, section 6.1), unless the session has failed.
  void Close();

  // Appends what has to be sent.
  void TakeOutput(std::string& to);

  // Why the handshake or the session failed. Empty while it works and after a clean close.
  const std::string& error() const { return error_; }

  bool is_established() const { return SSL_is_init_finished(ssl_.get()) == 1; }
  const SSL* get() const { return ssl_.get(); }

 private:
  struct Free {
    void operator()(SSL* ssl) const { SSL_free(ssl); }
  };

  const std::unique_ptr<SSL, Free> ssl_;
  BIO* const received_;  // both belong to ssl_
  BIO* const output_;
  std::string error_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_TLS_SESSION_H_
