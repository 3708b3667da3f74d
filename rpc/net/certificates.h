// What we ask of certificates ourselves, where gRPC does not.
#ifndef BLIXARD_RPC_NET_CERTIFICATES_H_
#define BLIXARD_RPC_NET_CERTIFICATES_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace blixard::rpc {

// Starts every error about the certificate of an open connection.
inline constexpr char kChainErrorPrefix[] = "the certificate chain of this connection ";

// A chain that a handshake has verified. Thread-safe.
class VerifiedChain {
 public:
  virtual ~VerifiedChain() = default;

  // kUnauthenticated once its CA was removed or one of its certificates was revoked. Cheap enough
  // for every call: it checks no signature, and allocates only to reload a changed file.
  virtual absl::Status Recheck() const = 0;
};

// What the other side of a connection showed of itself, after it was verified.
struct ShownCertificate {
  std::string name = {};               // its common name
  std::vector<std::string> uris = {};  // among its alternative names
  std::string chain = {};              // PEM: its own, then those between it and its authority
  // The earliest expiry in the verified chain; InfinitePast if it was not valid yet.
  absl::Time expires_at = absl::InfiniteFuture();
  std::string local_certificate = {};  // PEM: the leaf that this side presented
  std::shared_ptr<const VerifiedChain> verified = nullptr;  // null without a certificate
  absl::Time warn_at = absl::InfiniteFuture();              // from then on, the chain expires soon

  // Whether the connection may still use it. kUnauthenticated: it has expired since the handshake,
  // or VerifiedChain::Recheck fails.
  absl::Status Recheck() const;
};

// kInvalidArgument naming the file: it cannot be read, or has no PEM certificate that is valid now.
absl::Status CheckCaBundle(const std::string& path);

// Likewise, but the first certificate must be valid, and so must its issuer if the file has it.
absl::Status CheckCertificateChain(const std::string& path);

// Logs a warning for each certificate in the file that has expired or is not valid yet.
void WarnOfInvalidCertificates(const std::string& path);

// The same, for the key of the first certificate in the other file.
absl::Status CheckKey(const std::string& path, const std::string& certificate_path);

struct CertificateExpiry {
  std::string name{};  // for messages
  bool is_authority = false;
  absl::Time expires_at{};
  absl::Time warn_at{};
};

// Of a server's own chain and of its CAs, both PEM, the earliest first. Leaves out a certificate
// whose renewal, with the same subject and key, is in the same argument.
std::vector<CertificateExpiry> ListExpiries(absl::string_view chain, absl::string_view authorities);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_CERTIFICATES_H_
