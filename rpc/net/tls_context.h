// TLS for our servers; its files are read again when they change.
#ifndef BLIXARD_RPC_NET_TLS_CONTEXT_H_
#define BLIXARD_RPC_NET_TLS_CONTEXT_H_

#include <openssl/ssl.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "rpc/net/certificates.h"
#include "rpc/net/tls.h"

namespace blixard::rpc {

class TrustWatch;

// Asks who connects for a certificate, and lets nobody in with one that none of the authorities
// issued, or that is revoked. Not thread-safe.
class TlsContext {
 public:
  enum class Use {
    kHttp,                 // who has no certificate comes in, too
    kGrpc,                 // the same for HTTP/2, which both sides have to say
    kGrpcWithCertificate,  // nobody comes in without one
    kPeer                  // the side of a client, which shows its own
  };

  // As TlsFiles::Validate.
  static absl::StatusOr<std::unique_ptr<TlsContext>> Open(const TlsFiles& files, Use use);

  // For a connection that begins now. Looks for new files every five seconds; as long as they are
  // wrong, which the log says once, the last good ones count.
  std::shared_ptr<SSL_CTX> Get();

 private:
  TlsContext(const TlsFiles& files, Use use) : files_(files), use_(use) {}
  absl::Status Load(const std::string& content);

  const TlsFiles files_;
  const Use use_;
  std::string content_;                // of all files, as of the last look
  std::shared_ptr<TrustWatch> trust_;  // shared by all contexts and their connections
  std::shared_ptr<SSL_CTX> context_;
  std::chrono::steady_clock::time_point look_at_{};
};

// What the other side showed of itself; nothing without a certificate. For a connection of a
// TlsContext, ShownCertificate::Recheck follows that context's files.
ShownCertificate CertificateOf(const SSL* connection);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_TLS_CONTEXT_H_
