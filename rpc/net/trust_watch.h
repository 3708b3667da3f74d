// Applies changes of the CA file and the CRL to connections that are already open.
#ifndef BLIXARD_RPC_NET_TRUST_WATCH_H_
#define BLIXARD_RPC_NET_TRUST_WATCH_H_

#include <openssl/x509.h>

#include <memory>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "rpc/net/certificates.h"
#include "rpc/net/tls.h"
#include "rpc/net/trust_store.h"
#include "rpc/net/watched_file.h"

namespace blixard::rpc {

// A changed file takes effect within five seconds, and an invalid one is ignored (WatchedFile).
// Chains are not verified again, which would take seconds for the connections of a large fleet.
// Instead, a chain stays valid while one of its certificates is in the CA file and none is revoked.
// Thread-safe.
class TrustWatch : public std::enable_shared_from_this<TrustWatch> {
 public:
  // Watches `files.authority`, and `files.crl` if it is set. kInvalidArgument if one is invalid.
  static absl::StatusOr<std::shared_ptr<TrustWatch>> Open(const TlsFiles& files);

  // `verified` is the chain that OpenSSL built, from the leaf to the trust anchor. The result keeps
  // this object alive.
  std::shared_ptr<const VerifiedChain> Follow(const STACK_OF(X509) * verified) const;

  // Call this before accepting handshakes under a new CA file, so that this object knows it too.
  void Refresh() { cas_->Expire(); }

 private:
  class Chain;
  using CaKeys = std::set<std::string>;

  TrustWatch() = default;

  std::unique_ptr<WatchedFile<CaKeys>> cas_;
  std::unique_ptr<WatchedFile<RevocationList>> revoked_;  // null without a CRL
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_TRUST_WATCH_H_
