// The certificates, CRL and tokens that a server has in force, as opposed to those on disk.
#ifndef BLIXARD_RPC_NET_SERVER_CREDENTIALS_H_
#define BLIXARD_RPC_NET_SERVER_CREDENTIALS_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "rpc/net/tls.h"
#include "rpc/net/tls_context.h"
#include "rpc/net/watched_file.h"

namespace blixard::rpc {

// Reloads the files of `tls` for all their users in this process, and returns those that are not in
// force. Thread-safe.
FileErrors ReloadCredentials(const ServerTls& tls, FileWatch::Reload reload);

// All PEM.
struct CertificatesInUse {
  std::string chain;  // leaf first
  std::string authorities;
  std::string peer_authorities;

  bool operator==(const CertificatesInUse&) const = default;
};

// Agrees with the server's listeners and peer links as long as ReloadCredentials is called
// regularly. Keeps the last valid contents for later connections to peers. Thread-safe.
class ServerCredentials {
 public:
  // `tls` is not off. Errors: those of TlsContext::Open.
  static absl::StatusOr<std::unique_ptr<ServerCredentials>> Open(const ServerTls& tls);

  CertificatesInUse InUse() const;

 private:
  ServerCredentials() = default;

  std::unique_ptr<TlsContext> context_;
  std::unique_ptr<TlsContext> peer_context_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_SERVER_CREDENTIALS_H_
