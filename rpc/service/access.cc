#include "rpc/service/access.h"

#include <algorithm>
#include <array>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {
namespace {

struct Method {
  absl::string_view path;
  Role least;
  bool is_for_tenants = false;  // whose requests name the tenant: see CheckTenant
};

constexpr std::array kMethods = {
    Method{"/grpc.health.v1.Health/Check", Role::kNone},
    Method{"/grpc.health.v1.Health/Watch", Role::kNone},
    Method{"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", Role::kNone},
    Method{"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", Role::kNone},

    Method{"/blixard.v1.Cluster/GetStatus", Role::kViewer},
    Method{"/blixard.v1.Membership/ListMembers", Role::kViewer},
    Method{"/blixard.v1.Placement/GetVm", Role::kViewer, true},
    Method{"/blixard.v1.Placement/ListVms", Role::kViewer, true},
    Method{"/blixard.v1.Placement/ListNodes", Role::kViewer},
    Method{"/blixard.v1.Placement/ListGroups", Role::kViewer},
    Method{"/blixard.v1.Placement/ListTenants", Role::kViewer},
    Method{"/blixard.v1.Placement/ExplainVm", Role::kViewer, true},
    Method{"/blixard.v1.Placement/TryVms", Role::kViewer, true},
    Method{"/blixard.v1.Placement/CountVms", Role::kViewer, true},
    Method{"/blixard.v1.Placement/Watch", Role::kViewer, true},

    Method{"/blixard.v1.Backup/Save", Role::kOperator},
    Method{"/blixard.v1.Membership/AddMember", Role::kOperator},
    Method{"/blixard.v1.Membership/PromoteMember", Role::kOperator},
    Method{"/blixard.v1.Membership/RemoveMember", Role::kOperator},
    Method{"/blixard.v1.Membership/TransferLeadership", Role::kOperator},
    Method{"/blixard.v1.Placement/RegisterNode", Role::kOperator},
    Method{"/blixard.v1.Placement/RemoveNode", Role::kOperator},
    Method{"/blixard.v1.Placement/UpdateNode", Role::kOperator},
    Method{"/blixard.v1.Placement/CreateVm", Role::kOperator, true},
    Method{"/blixard.v1.Placement/DeleteVm", Role::kOperator, true},
    Method{"/blixard.v1.Placement/PlaceVms", Role::kOperator, true},
    Method{"/blixard.v1.Placement/UpdateVm", Role::kOperator, true},
    Method{"/blixard.v1.Placement/SetGroup", Role::kOperator},
    Method{"/blixard.v1.Placement/SetQuota", Role::kOperator},

    Method{"/blixard.v1.PeerForwarding/Forward", Role::kReplica},
    Method{"/blixard.v1.PeerTransport/Exchange", Role::kReplica},
};

const Method* Find(absl::string_view path) {
  const auto* const found = std::find_if(kMethods.begin(), kMethods.end(),
                                         [&](const Method& method) { return method.path == path; });
  return found == kMethods.end() ? nullptr : found;
}

// The highest role counts that a certificate names.
void Consider(absl::string_view uri, Caller& caller) {
  if (!absl::ConsumePrefix(&uri, "blixard:")) return;
  std::optional<Caller> named = CallerWithRole(uri);
  if (named.has_value() && named->role > caller.role) caller = *std::move(named);
}

Caller CertifiedCaller(const ShownCertificate& certificate) {
  Caller caller;
  for (const std::string& uri : certificate.uris) Consider(uri, caller);
  caller.name = certificate.name;
  return caller;
}

grpc::Status DeniedStatus(absl::string_view path, const Caller& caller, bool is_known) {
  const Method* const method = Find(path);
  const std::string message = absl::StrCat(path, ": want the role ",
                                           method == nullptr ? "of nobody" : NameOf(method->least),
                                           ", got ", NameOf(caller.role));
  return is_known ? grpc::Status(grpc::StatusCode::PERMISSION_DENIED, message)
                  : grpc::Status(grpc::StatusCode::UNAUTHENTICATED,
                                 absl::StrCat(message, ": no certificate or token was shown"));
}

}  // namespace

bool MayCall(Role role, absl::string_view path) {
  const Method* const method = Find(path);
  if (method == nullptr) return false;
  if (role == Role::kTenant && method->is_for_tenants) return true;
  const bool only_reads = method->least == Role::kNone || method->least == Role::kViewer;
  return method->least == role || (only_reads && role >= method->least);
}

bool IsForOperators(absl::string_view path) {
  const Method* const method = Find(path);
  return method != nullptr && method->least == Role::kOperator;
}

grpc::Status CheckTenant(absl::string_view callers, std::optional<absl::string_view> tenant) {
  if (tenant.has_value() && tenant->empty()) tenant = "default";
  if (callers.empty() || callers == tenant) return grpc::Status::OK;
  return {grpc::StatusCode::PERMISSION_DENIED,
          absl::StrCat("tenant: want ", callers, ", the caller's own, got ",
                       tenant.value_or("none, which stands for all"))};
}

grpc::Status TakesOverStatus() {
  return {grpc::StatusCode::PERMISSION_DENIED, "runs: want the role operator, got tenant"};
}

absl::StatusOr<Caller> Access::CallerWithToken(absl::string_view token) const {
  if (const std::shared_ptr<const Caller> known = tokens_->Find(token)) return *known;
  return absl::UnauthenticatedError(
      "authorization: want \"Bearer \" and a token of this cluster, got another");
}

absl::StatusOr<Caller> Access::Identify(const std::vector<std::string>& certificate_uris,
                                        absl::string_view token) const {
  if (tokens_ != nullptr && !token.empty()) return CallerWithToken(token);
  Caller caller;
  for (const std::string& uri : certificate_uris) Consider(uri, caller);
  return caller;
}

absl::StatusOr<Caller> Access::Identify(const ShownCertificate& certificate,
                                        absl::string_view authorization) const {
  if (tokens_ != nullptr && !authorization.empty()) {
    return CallerWithToken(absl::ConsumePrefix(&authorization, "Bearer ") ? authorization : "");
  }
  Caller caller = CertifiedCaller(certificate);
  if (caller.role != Role::kNone) return caller;
  if (!certificate.chain.empty() && IsIssuedBy(peer_authority_, certificate.chain)) {
    caller.role = Role::kReplica;
  }
  return caller;
}

grpc::Status Access::Check(absl::string_view path, const ShownCertificate& certificate,
                           absl::string_view authorization) const {
  const absl::StatusOr<Caller> caller = Identify(certificate, authorization);
  if (!caller.ok()) return ToGrpcStatus(caller.status());
  if (MayCall(caller->role, path)) return grpc::Status::OK;
  return DeniedStatus(path, *caller, !certificate.chain.empty() || caller->role != Role::kNone);
}

}  // namespace blixard::rpc
