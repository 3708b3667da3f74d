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

struct CaBundle {
  std::string pem;
  std::set<std::string> keys;  // one per CA
};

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

  // The CA file that is in force. The pointer changes with each reload.
  std::shared_ptr<const CaBundle> authorities() const { return cas_->Get(); }

 private:
  class Chain;

  TrustWatch() = default;

  std::unique_ptr<WatchedFile<CaBundle>> cas_;
  std::unique_ptr<WatchedFile<RevocationList>> revoked_;  // null without a CRL
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_TRUST_WATCH_H_
