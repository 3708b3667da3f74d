// TLS with certificates on both sides, read from files, and read again when these change.
#ifndef BLIXARD_RPC_NET_TLS_H_
#define BLIXARD_RPC_NET_TLS_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "memory_optimization/linking/abseil_guard.h"

namespace grpc {
class ChannelCredentials;
}  // namespace grpc

namespace blixard::rpc {

struct FileVersion;

// PEM, each file. None at all: connections are plain. New files count for connections that are
// made five seconds later; key and certificate must change together, as by renaming their folder.
struct TlsFiles {
  std::string authority = {};    // whose certificates the other side may have; may hold several
  std::string certificate = {};  // own, followed by those between it and its authority
  std::string key = {};          // of the certificate
  // Of a client, in place of certificate and key or beside them: a file with a token, which is sent
  // with every call and stands for a role (rpc/service/access_tokens.h).
  std::string token = {};
  // For connections between replicas: the server must present a replica certificate.
  bool require_replica = false;
  std::string crl = {};  // optional: CRLs that revoke certificates of the other side

  bool IsSet() const {
    return !authority.empty() || !certificate.empty() || !key.empty() || !token.empty() ||
           !crl.empty();
  }
  auto operator<=>(const TlsFiles&) const = default;

  // As a client's. kInvalidArgument naming the file that is missing, holds something else, or a
  // certificate that is not valid now or not of this key.
  absl::Status Validate() const;
  absl::Status ValidateAllowingExpiry() const;  // of `certificate`
};

// Tells when a gRPC channel should be replaced: an open connection keeps the certificates of its
// handshake. Not thread-safe.
class TlsFilesWatch {
 public:
  explicit TlsFilesWatch(TlsFiles files);
  ~TlsFilesWatch();

  // True once after each change of the CA, the CRL, or the certificate with its key, as soon as it
  // is valid. An invalid file does not hold back the others.
  bool HasChanged();

 private:
  const TlsFiles files_;
  std::vector<FileVersion> versions_;
};

// The same for the same files, so that they are watched once. They have the files' current content,
// unless that is invalid.
std::shared_ptr<grpc::ChannelCredentials> ChannelCredentials(const TlsFiles& files);

namespace internal {
// gRPC's own reloading also loads invalid files. From now on, channels with these `files` instead
// keep the last contents that were valid at their creation, so their owners need a TlsFilesWatch.
void PinChannelCredentials(const TlsFiles& files);
}  // namespace internal

// Whom a server lets in.
enum class TlsMode {
  kOff,   // who speaks plainly
  kBoth,  // either; for the time in which a cluster moves from one to the other
  kOnly   // who has a certificate
};

struct ServerTls {
  TlsMode mode = TlsMode::kOff;
  TlsFiles files = {};              // its authorities are those of clients and of replicas
  std::string peer_authority = {};  // PEM: that of the replicas alone
  std::string tokens = {};  // a file (rpc/service/access_tokens.h); empty: certificates alone

  // What this replica shows to others, and wants of them.
  TlsFiles ToPeers() const {
    return {.authority = peer_authority,
            .certificate = files.certificate,
            .key = files.key,
            .require_replica = true,
            .crl = files.crl};
  }
  absl::Status Validate() const;  // kInvalidArgument naming the setting of blixardd
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_TLS_H_
