#include "rpc/service/admission.h"

#include <glog/logging.h>

#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "rpc/net/x509.h"
#include "rpc/server/call_context.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {
namespace {

bool IsAgentMethod(absl::string_view path) { return absl::StartsWith(path, "/blixard.v1.Nodes/"); }

grpc::Status RefusedStatus(absl::string_view client, const ClientLimits::Decision& decision) {
  const bool is_fast = decision.answer == ClientLimits::Answer::kTooFast;
  return BusyStatus(
      is_fast
          ? absl::StrCat(
                "client ", client, " exceeded the rate limit of ", decision.limit.calls_per_second,
                " calls per second (--client-calls-per-second); nothing was done, retry later")
          : absl::StrCat("client ", client, " exceeded the limit of ", decision.limit.calls,
                         " calls in flight (--client-calls); nothing was done, retry later"),
      decision.retry_delay);
}

}  // namespace

// The server has checked the role when the headers arrived, but the request may come much later.
absl::StatusOr<CallerView> Admission::Authorize(const CallContext& call) const {
  if (access_ == nullptr) return CallerView();
  absl::StatusOr<CallerView> caller =
      access_->Identify(call.origin().certificate, call.head().Find("authorization"));
  if (!caller.ok() || !call.origin().is_secured || MayCall(caller->role, call.head().path()))
    return caller;
  return absl::PermissionDeniedError(
      absl::StrCat("the role ", NameOf(caller->role), " may not call ", call.head().path()));
}

grpc::Status Admission::Admit(CallContext& call) {
  absl::StatusOr<CallerView> caller = Authorize(call);
  if (!caller.ok()) return ToGrpcStatus(caller.status());
  call.tenant = caller->tenant;
  call.node = caller->node;
  call.tenant_owner = std::move(caller->owner);
  if (call.place.is_taken()) return grpc::Status::OK;
  // Hosts that share a certificate without a common name do not share a limit.
  const bool is_nameless =
      caller->name.empty() || absl::StartsWith(caller->name, kSerialNamePrefix);
  const absl::string_view client =
      is_nameless ? absl::string_view(call.origin().host) : caller->name;
  const auto cost = call.origin().continues_stream ? ClientLimits::Cost::kContinuation
                                                   : ClientLimits::Cost::kNewCall;
  ClientLimits& limits = absl::StartsWith(call.head().path(), "/grpc.") ? probe_limits_ : limits_;
  const ClientLimits::Decision decision = limits.Admit(client, call.place, cost);
  if (decision.answer == ClientLimits::Answer::kAdmitted) return grpc::Status::OK;
  if (!IsAgentMethod(call.head().path())) return RefusedStatus(client, decision);
  if (call.node.empty()) {
    load_.ReportOverload(LoadMeter::Overload::kAgentLimit);
  } else {
    agents_.RecordRefusal(call.node, "it exceeds --client-calls or --client-calls-per-second");
  }
  return RefusedStatus(client, decision);
}

std::optional<CallerView> Admission::FindExpiredCaller(const CallOrigin& origin,
                                                       const RequestHead& head) const {
  if (access_ == nullptr) return std::nullopt;
  absl::StatusOr<CallerView> caller =
      access_->IdentifyExpired(origin.certificate, head.Find("authorization"));
  if (!caller.ok() || !MayCall(caller->role, head.path())) return std::nullopt;
  return *std::move(caller);
}

void Admission::RecordExpiredAgent(const CallOrigin& origin, const RequestHead& head) {
  if (!IsAgentMethod(head.path())) return;
  const std::optional<CallerView> caller = FindExpiredCaller(origin, head);
  if (!caller) return;
  LOG_EVERY_T(WARNING, 5) << "refusing the agent "
                          << (caller->node.empty() ? ""
                                                   : absl::StrCat("of node ", caller->node, " "))
                          << "at " << origin.address << ": "
                          << origin.certificate.Recheck().message();
  agents_.RecordRefusal(caller->node, "its certificate has expired or is not valid yet");
}

grpc::Status Admission::Recheck(const CallContext& call) const {
  const absl::StatusOr<CallerView> caller = Authorize(call);
  // The client may have renewed its certificate since the stream began.
  if (absl::IsUnauthenticated(caller.status()) && FindExpiredCaller(call.origin(), call.head()))
    return {grpc::StatusCode::UNAVAILABLE, std::string(caller.status().message())};
  if (!caller.ok()) return ToGrpcStatus(caller.status());
  if (call.place.is_taken() && !caller->node.empty()) return CheckNode(caller->node, call.node);
  if (!call.place.is_taken() || caller->tenant.empty() || caller->tenant == call.tenant)
    return grpc::Status::OK;
  return {grpc::StatusCode::PERMISSION_DENIED,
          absl::StrCat("the caller is now restricted to tenant \"", caller->tenant,
                       "\"; start a new call")};
}

ConnectionClass Admission::Classify(const CallOrigin& origin, const RequestHead& head) const {
  const std::string& path = head.path();
  if (IsAgentMethod(path) || MayCall(Role::kNone, path)) {
    return ConnectionClass::kClient;
  }
  Role role = MayCall(Role::kOperator, path) ? Role::kOperator : Role::kReplica;
  if (origin.is_secured && access_ != nullptr) {
    const absl::StatusOr<CallerView> caller =
        access_->Identify(origin.certificate, head.Find("authorization"));
    role = caller.ok() ? caller->role : Role::kNone;
  }
  if (!MayCall(role, path)) return ConnectionClass::kClient;
  if (role == Role::kReplica) return ConnectionClass::kPeer;
  return role == Role::kOperator ? ConnectionClass::kOperator : ConnectionClass::kClient;
}

}  // namespace blixard::rpc
