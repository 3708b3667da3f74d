#include "rpc/service/admission.h"

#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "rpc/server/call_context.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {
namespace {

grpc::Status RefusedStatus(const std::string& client, const ClientLimits::Decision& decision) {
  const bool is_fast = decision.answer == ClientLimits::Answer::kTooFast;
  return BusyStatus(
      is_fast
          ? absl::StrCat("client-calls-per-second: want at most ", decision.limit.calls_per_second,
                         " from ", client, ", got more; nothing was done, retry later")
          : absl::StrCat("client-calls: want at most ", decision.limit.calls, " under way from ",
                         client, ", got one more; nothing was done, retry later"),
      decision.retry_delay);
}

}  // namespace

grpc::Status Admission::Admit(grpc::CallbackServerContext& call, std::string& tenant) {
  auto* const context = dynamic_cast<CallContext*>(&call);
  if (context == nullptr) return grpc::Status::OK;
  const CallOrigin& origin = context->origin();
  std::string name;
  if (access_ != nullptr) {
    absl::StatusOr<Caller> caller =
        access_->Identify(origin.certificate, context->head().Find("authorization"));
    if (!caller.ok()) return ToGrpcStatus(caller.status());
    tenant = std::move(caller->tenant);
    name = std::move(caller->name);
  }
  const std::string& client = name.empty() ? origin.host : name;
  const ClientLimits::Decision decision = limits_.Admit(client, context->place);
  return decision.answer == ClientLimits::Answer::kAdmitted ? grpc::Status::OK
                                                            : RefusedStatus(client, decision);
}

grpc::Status Admit(Admission* admission, grpc::CallbackServerContext& call) {
  std::string tenant;
  return admission == nullptr ? grpc::Status::OK : admission->Admit(call, tenant);
}

}  // namespace blixard::rpc
