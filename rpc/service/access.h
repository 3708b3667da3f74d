// Who may call what, when callers show certificates or tokens.
#ifndef BLIXARD_RPC_SERVICE_ACCESS_H_
#define BLIXARD_RPC_SERVICE_ACCESS_H_

#include <grpcpp/support/status.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "rpc/net/certificates.h"
#include "rpc/service/access_tokens.h"
#include "rpc/service/role.h"

namespace blixard::rpc {

// Of a call between replicas, whose certificate is not that of a replica.
inline constexpr char kNotAReplicaReason[] = "NOT_A_REPLICA";

// `path` as gRPC names a method: "/blixard.v1.Placement/GetVm". One that is not in the table of
// access.cc may be called by nobody.
bool MayCall(Role role, absl::string_view path);

// What changes something, or gives everything away.
bool IsForOperators(absl::string_view path);

// All of those but the heartbeats and polls of node agents.
bool IsAudited(absl::string_view path);

// PERMISSION_DENIED if the caller is restricted to a node, `callers`, other than `node`.
grpc::Status CheckNode(absl::string_view callers, absl::string_view node);

// Whether a call of a tenant's caller may be about the VMs of `tenant`; none: about those of all.
// `callers` is empty for who has to do with all. PERMISSION_DENIED saying whose it may be about.
grpc::Status CheckTenant(absl::string_view callers, std::optional<absl::string_view> tenant);

// For a tenant's caller who says that a VM runs already: it would need no room.
grpc::Status TakesOverStatus();

class ReplicaVerifier;

// Who calls. The role stands in the certificate as a URI among its alternative names:
// blixard:viewer, blixard:operator, blixard:tenant:NAME or blixard:node:NAME. A token goes before a
// certificate. A replica is identified by its issuer (CheckReplicaChain in rpc/net/trust_store.h).
// Thread-safe.
class Access {
 public:
  // `peer_authority` is a file in PEM; without `tokens` certificates alone count.
  explicit Access(const std::string& peer_authority,
                  std::unique_ptr<AccessTokens> tokens = nullptr);
  ~Access();

  // `authorization` is the header of that name, empty without one. kUnauthenticated: the token
  // is unknown, or the certificate is no longer valid (ShownCertificate::Recheck). The result may
  // point into `certificate`.
  absl::StatusOr<CallerView> Identify(const ShownCertificate& certificate,
                                      absl::string_view authorization) const;

  // The same, but it ignores the certificate's validity period. Never authorize a call with it.
  absl::StatusOr<CallerView> IdentifyExpired(const ShownCertificate& certificate,
                                             absl::string_view authorization) const;

  // The same of who comes by another way than gRPC. `token` may be empty.
  absl::StatusOr<CallerView> Identify(const std::vector<std::string>& certificate_uris,
                                      absl::string_view token) const;

  // PERMISSION_DENIED, or UNAUTHENTICATED for who shows neither certificate nor a known token.
  grpc::Status Check(absl::string_view path, const ShownCertificate& certificate,
                     absl::string_view authorization) const;

 private:
  absl::StatusOr<CallerView> CallerWithToken(
      absl::string_view token) const;  // where there are tokens

  const std::unique_ptr<ReplicaVerifier> replicas_;
  const std::unique_ptr<AccessTokens> tokens_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_ACCESS_H_
