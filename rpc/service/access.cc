#include "rpc/service/access.h"

#include <algorithm>
#include <array>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "rpc/client/operations_methods.h"
#include "rpc/client/placement_methods.h"
#include "rpc/net/replica_verifier.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {
namespace {

struct Method {
  absl::string_view path;
  Role least;
  bool is_for_tenants = false;  // whose requests name the tenant: see CheckTenant
  bool is_for_nodes = false;    // see CheckNode
  bool is_audited = true;       // if it is for operators
};

#define BLIXARD_FOR_OPERATORS(name) Method{"/blixard.v1.Placement/" #name, Role::kOperator},
#define BLIXARD_FOR_TENANTS(name) Method{"/blixard.v1.Placement/" #name, Role::kOperator, true},

#define BLIXARD_WRITE(name, tenants) \
  Method{"/blixard.v1.Operations/" #name, Role::kOperator, tenants},
#define BLIXARD_READ(name, tenants) Method{"/blixard.v1.Operations/" #name, Role::kViewer, tenants},

constexpr std::array kMethods = {
    Method{"/grpc.health.v1.Health/Check", Role::kNone},
    Method{"/grpc.health.v1.Health/Watch", Role::kNone},
    Method{"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", Role::kNone},
    Method{"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", Role::kNone},

    Method{"/blixard.v1.Cluster/GetStatus", Role::kViewer},
    Method{
        .path = "/blixard.v1.Membership/ListMembers", .least = Role::kViewer, .is_for_nodes = true},
    Method{"/blixard.v1.Placement/GetVm", Role::kViewer, true},
    Method{"/blixard.v1.Placement/ListVms", Role::kViewer, true},
    Method{"/blixard.v1.Placement/ListNodes", Role::kViewer},
    Method{"/blixard.v1.Placement/ListGroups", Role::kViewer, true},
    Method{"/blixard.v1.Placement/GetNode", Role::kViewer},
    Method{"/blixard.v1.Placement/GetTenant", Role::kViewer, true},
    Method{"/blixard.v1.Placement/ListViolations", Role::kViewer, true},
    Method{"/blixard.v1.Placement/GetFeatureLevel", Role::kViewer, true},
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
    Method{"/blixard.v1.Placement/PlaceVms", Role::kOperator, true},

    Method{"/blixard.v1.PeerForwarding/Forward", Role::kReplica},
    Method{"/blixard.v1.PeerForwarding/ForwardCalls", Role::kReplica},
    Method{"/blixard.v1.PeerHeartbeats/Relay", Role::kReplica},
    Method{"/blixard.v1.PeerTransport/Exchange", Role::kReplica},

    Method{.path = "/blixard.v1.Nodes/Heartbeat",
           .least = Role::kOperator,
           .is_for_nodes = true,
           .is_audited = false},
    Method{.path = "/blixard.v1.Nodes/ListAssignments",
           .least = Role::kOperator,
           .is_for_nodes = true,
           .is_audited = false},
    Method{
        .path = "/blixard.v1.Nodes/RegisterHost", .least = Role::kOperator, .is_for_nodes = true},
    Method{.path = "/blixard.v1.Nodes/GetUserData", .least = Role::kOperator, .is_for_nodes = true},
    Method{.path = "/blixard.v1.Nodes/JoinNode", .least = Role::kOperator, .is_for_nodes = true},
    Method{
        .path = "/blixard.v1.Nodes/ReportGuests", .least = Role::kOperator, .is_for_nodes = true},
    Method{.path = "/blixard.v1.Nodes/ReportGuestLoad",
           .least = Role::kOperator,
           .is_for_nodes = true,
           .is_audited = false},
    Method{
        .path = "/blixard.v1.Operations/ReportLoad", .least = Role::kOperator, .is_audited = false},

    BLIXARD_OPERATOR_WRITES(BLIXARD_FOR_OPERATORS) BLIXARD_TENANT_WRITES(BLIXARD_FOR_TENANTS)
        BLIXARD_OPERATION_WRITES(BLIXARD_WRITE) BLIXARD_LOAD_READS(BLIXARD_READ)
            BLIXARD_OPERATION_READS(BLIXARD_READ) BLIXARD_OPERATION_PLANS(BLIXARD_READ)};

#undef BLIXARD_FOR_OPERATORS
#undef BLIXARD_FOR_TENANTS
#undef BLIXARD_WRITE
#undef BLIXARD_READ

const Method* Find(absl::string_view path) {
  const auto method = std::ranges::find(kMethods, path, &Method::path);
  return method == kMethods.end() ? nullptr : &*method;
}

// The highest role counts that a certificate names.
void Consider(absl::string_view uri, CallerView& caller) {
  if (!absl::ConsumePrefix(&uri, "blixard:")) return;
  std::optional<CallerView> named = CallerWithRole(uri);
  if (named.has_value() && named->role > caller.role) caller = *std::move(named);
}

CallerView CertifiedCaller(const ShownCertificate& certificate) {
  CallerView caller;
  for (const std::string& uri : certificate.uris) Consider(uri, caller);
  caller.name = certificate.name;
  return caller;
}

// Bounds and escapes request text for an error message.
std::string Excerpt(absl::string_view text) {
  constexpr size_t kMaxBytes = 128;
  return absl::StrCat(absl::CHexEscape(text.substr(0, kMaxBytes)),
                      text.size() > kMaxBytes ? "..." : "");
}

// Empty for another scheme. The scheme is case-insensitive (RFC 9110, section 11.1).
absl::string_view BearerToken(absl::string_view authorization) {
  constexpr absl::string_view kScheme = "Bearer ";
  if (!absl::StartsWithIgnoreCase(authorization, kScheme)) return "";
  return absl::StripAsciiWhitespace(authorization.substr(kScheme.size()));
}

grpc::Status DeniedStatus(absl::string_view path, const CallerView& caller, bool is_known) {
  const Method* const method = Find(path);
  const std::string message =
      absl::StrCat(Excerpt(path),
                   method == nullptr ? " is not available to clients"
                                     : absl::StrCat(" requires the role ", NameOf(method->least)),
                   "; the caller has the role ", NameOf(caller.role));
  return is_known ? grpc::Status(grpc::StatusCode::PERMISSION_DENIED, message)
                  : grpc::Status(
                        grpc::StatusCode::UNAUTHENTICATED,
                        absl::StrCat(message, "; provide a client certificate or a bearer token"));
}

}  // namespace

bool MayCall(Role role, absl::string_view path) {
  const Method* const method = Find(path);
  if (method == nullptr) return false;
  if (role == Role::kTenant && method->is_for_tenants) return true;
  if (role == Role::kNode && method->is_for_nodes) return true;
  const bool only_reads = method->least == Role::kNone || method->least == Role::kViewer;
  return method->least == role || (only_reads && role >= method->least);
}

bool IsForOperators(absl::string_view path) {
  const Method* const method = Find(path);
  return method != nullptr && method->least == Role::kOperator;
}

bool IsAudited(absl::string_view path) {
  const Method* const method = Find(path);
  return method != nullptr && method->least == Role::kOperator && method->is_audited;
}

grpc::Status CheckNode(absl::string_view callers, absl::string_view node) {
  if (callers.empty() || callers == node) return grpc::Status::OK;
  return {grpc::StatusCode::PERMISSION_DENIED,
          absl::StrCat("the caller is restricted to node \"", callers,
                       "\" and cannot act for node \"", Excerpt(node), "\"")};
}

grpc::Status CheckTenant(absl::string_view callers, std::optional<absl::string_view> tenant) {
  if (tenant.has_value() && tenant->empty()) tenant = "default";
  if (callers.empty() || callers == tenant) return grpc::Status::OK;
  return {grpc::StatusCode::PERMISSION_DENIED,
          absl::StrCat("the caller is restricted to tenant \"", callers, "\" and cannot access ",
                       tenant.has_value() ? absl::StrCat("tenant \"", Excerpt(*tenant), "\"")
                                          : "all tenants")};
}

grpc::Status TakesOverStatus() {
  return {grpc::StatusCode::PERMISSION_DENIED,
          "adopting a running VM requires the role operator; the caller has the role tenant"};
}

Access::Access(const std::string& peer_authority, std::unique_ptr<AccessTokens> tokens)
    : replicas_(std::make_unique<ReplicaVerifier>(peer_authority)), tokens_(std::move(tokens)) {}

Access::~Access() = default;

absl::StatusOr<CallerView> Access::CallerWithToken(absl::string_view token) const {
  if (const std::shared_ptr<const Caller> known = tokens_->Find(token)) {
    return CallerView{.role = known->role,
                      .tenant = known->tenant,
                      .name = known->name,
                      .owner = known,
                      .node = known->node};
  }
  return absl::UnauthenticatedError(
      "invalid bearer token: the authorization header must be \"Bearer TOKEN\" with a token of "
      "this cluster");
}

absl::StatusOr<CallerView> Access::Identify(const std::vector<std::string>& certificate_uris,
                                            absl::string_view token) const {
  if (tokens_ != nullptr && !token.empty()) return CallerWithToken(token);
  CallerView caller;
  for (const std::string& uri : certificate_uris) Consider(uri, caller);
  return caller;
}

absl::StatusOr<CallerView> Access::Identify(const ShownCertificate& certificate,
                                            absl::string_view authorization) const {
  if (absl::Status valid = certificate.Recheck(); !valid.ok()) return valid;
  if (tokens_ != nullptr && !authorization.empty()) {
    return CallerWithToken(BearerToken(authorization));
  }
  CallerView caller = CertifiedCaller(certificate);
  if (caller.role != Role::kNone) return caller;
  if (!certificate.chain.empty() && replicas_->Verify(certificate).ok()) {
    caller.role = Role::kReplica;
  }
  return caller;
}

absl::StatusOr<CallerView> Access::IdentifyExpired(const ShownCertificate& certificate,
                                                   absl::string_view authorization) const {
  if (certificate.verified == nullptr) return absl::UnauthenticatedError("no certificate");
  if (absl::Status trusted = certificate.verified->Recheck(); !trusted.ok()) return trusted;
  return Identify(certificate.uris, BearerToken(authorization));
}

grpc::Status Access::Check(absl::string_view path, const ShownCertificate& certificate,
                           absl::string_view authorization) const {
  const absl::StatusOr<CallerView> caller = Identify(certificate, authorization);
  const Method* const method = Find(path);
  const bool is_for_replicas = method != nullptr && method->least == Role::kReplica;
  if (!caller.ok()) {
    const grpc::Status unknown = ToGrpcStatus(caller.status());
    return is_for_replicas ? WithReason(unknown, kNotAReplicaReason) : unknown;
  }
  if (MayCall(caller->role, path)) return grpc::Status::OK;
  const bool has_certificate = !certificate.chain.empty();
  const grpc::Status denied =
      DeniedStatus(path, *caller, has_certificate || caller->role != Role::kNone);
  if (!has_certificate || !is_for_replicas) return denied;
  const absl::Status verified = replicas_->Verify(certificate);
  if (verified.ok()) return denied;  // a token took precedence
  return WithReason(
      {denied.error_code(), absl::StrCat(denied.error_message(), ": ", verified.message())},
      kNotAReplicaReason);
}

}  // namespace blixard::rpc
