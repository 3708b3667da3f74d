// Certificate chain verification, revocation, and the rule that identifies a replica.
#ifndef BLIXARD_RPC_NET_TRUST_STORE_H_
#define BLIXARD_RPC_NET_TRUST_STORE_H_

#include <openssl/x509_vfy.h>

#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "rpc/net/x509.h"

namespace blixard::rpc {

// Identifies a certificate as a CRL does: by the name of its issuer and its serial number.
std::string RevocationKeyOf(const X509* certificate);

// The certificates that the CRLs of a PEM file revoke. The operator supplies the file, as with the
// CAs, so signatures and dates are not checked: an outdated CRL still revokes, and a CA without one
// revokes nothing. A later delta CRL can lift a hold, but no other revocation. Thread-safe.
class RevocationList {
 public:
  // Errors: those of ParseCrls and ReadSmallFile.
  static absl::StatusOr<RevocationList> Parse(absl::string_view pem);
  static absl::StatusOr<RevocationList> Read(const std::string& path);

  bool Contains(const std::string& revocation_key) const { return keys_.contains(revocation_key); }

 private:
  std::set<std::string> keys_;
};

// Returns the PEM of a CA file. Errors: those of CheckCaBundle, and a partly written file, which
// would lock out the holders of the missing CAs' certificates.
absl::StatusOr<std::string> ReadCaBundle(const std::string& path);

// The CAs of a PEM bundle. Each one is a trust anchor, whether root or intermediate. Thread-safe.
class TrustStore {
 public:
  // kInvalidArgument if there is no certificate, or the file cannot be read.
  static absl::StatusOr<TrustStore> Parse(absl::string_view pem);
  static absl::StatusOr<TrustStore> Read(const std::string& path);

  // From now on, a chain with one of these certificates is rejected.
  void Revoke(RevocationList revoked) { revoked_ = std::move(revoked); }

  // `chain` is PEM, leaf first. kUnauthenticated with the reason. Host names are not checked.
  absl::Status VerifyServer(absl::string_view chain) const;
  absl::Status VerifyClient(absl::string_view chain) const;

  // VerifyServer, since every replica is a server, and then CheckReplicaChain.
  absl::Status VerifyReplica(absl::string_view chain, absl::string_view local_certificate) const;

 private:
  explicit TrustStore(OpenSslPtr<X509_STORE, X509_STORE_free> store) : store_(std::move(store)) {}

  OpenSslPtr<X509_STORE, X509_STORE_free> store_;
  RevocationList revoked_;
};

// Applies the trust anchor rule and the limits that every verification shares.
void SetVerifyParameters(X509_VERIFY_PARAM* parameters);

// Checks that a chain, already verified against tls-peer-ca, identifies a replica. Reaching a trust
// anchor is not enough, because the client CA may share the root. The leaf must have no client
// role, and either be listed in the bundle itself or be issued directly by
// - a CA in the bundle, other than the parent of an intermediate in the bundle, or
// - the CA that issued `local_certificate`, this replica's own (may be null).
// kUnauthenticated with the reason.
absl::Status CheckReplicaChain(const X509_STORE_CTX* verified, X509* local_certificate);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_TRUST_STORE_H_
