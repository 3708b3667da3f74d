// TLS for our servers; its files are read again when they change.
#ifndef BLIXARD_RPC_NET_TLS_CONTEXT_H_
#define BLIXARD_RPC_NET_TLS_CONTEXT_H_

#include <openssl/ssl.h>

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "rpc/net/certificates.h"
#include "rpc/net/tls.h"

namespace blixard::rpc {

struct CaBundle;
class TrustWatch;
template <class Content>
class WatchedFile;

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

  // Errors: those of TlsFiles::Validate. Peer links open at any time, so a context for kPeer
  // instead starts with the contents that another one has in force for the same files.
  static absl::StatusOr<std::unique_ptr<TlsContext>> Open(const TlsFiles& files, Use use);

  // For a connection that begins now. The CAs, the CRL and the certificate with its key are
  // reloaded independently, each as a WatchedFile.
  std::shared_ptr<SSL_CTX> Get();

  // The certificate chain and the CAs that are in force, as PEM. Thread-safe.
  std::string ChainInUse() const;
  std::string AuthoritiesInUse() const;

 private:
  using Identity = std::shared_ptr<SSL_CTX>;  // holds only the chain and the key

  TlsContext(const TlsFiles& files, Use use) : files_(files), use_(use) {}
  absl::Status OpenWatches();
  absl::Status ShareWatches();
  absl::Status Update();

  const TlsFiles files_;
  const Use use_;
  std::shared_ptr<TrustWatch> trust_;  // shared by all contexts and their connections
  std::shared_ptr<WatchedFile<Identity>> identity_files_;
  std::shared_ptr<SSL_CTX> context_;
  // The inputs of context_.
  Identity identity_;
  std::shared_ptr<const CaBundle> authorities_;
};

// What the other side showed of itself; nothing without a certificate. For a connection of a
// TlsContext, ShownCertificate::Recheck follows that context's files.
ShownCertificate CertificateOf(const SSL* connection);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_TLS_CONTEXT_H_
