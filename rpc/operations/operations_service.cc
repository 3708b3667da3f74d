#include "rpc/operations/operations_service.h"

#include <grpcpp/grpcpp.h>

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <type_traits>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "rpc/client/operations_methods.h"
#include "rpc/operations/lifecycle_outcomes.h"
#include "rpc/operations/lifecycle_writes.h"
#include "rpc/operations/operation_reads.h"
#include "rpc/operations/plans.h"
#include "rpc/service/access.h"
#include "rpc/status/error_status.h"
#include "scheduler/replicated/store/cluster_state.h"

namespace blixard::rpc {
namespace {

constexpr size_t kMaxQueuedReads = 16'384;
constexpr size_t kMaxQueuedPlans = 16;

// An older leader does not know the newer methods, so they must not be forwarded to it.
template <class Request>
constexpr uint32_t kLevelOf = std::is_same_v<Request, v1::PauseFencingRequest> ||
                                      std::is_same_v<Request, v1::ReleaseRestoredRequestsRequest> ||
                                      std::is_same_v<Request, v1::AdoptGuestRequest>
                                  ? scheduler::kAutomationLevel
                                  : scheduler::kLifecycleLevel;

// What a caller that is restricted to `tenant` may ask for.
template <class Request>
grpc::Status CheckForTenant(absl::string_view tenant, const Request& request) {
  if constexpr (requires { request.options(); }) {
    if (request.options().has_pinned()) {
      return {
          grpc::StatusCode::PERMISSION_DENIED,
          "pinning or unpinning a VM requires the role operator; the caller has the role tenant"};
    }
  }
  if constexpr (requires { request.vms(); }) {
    for (const v1::NewVm& vm : request.vms()) {
      if (vm.runs()) return TakesOverStatus();
    }
  }
  std::optional<absl::string_view> named;
  if constexpr (requires { request.tenant(); }) named = request.tenant();
  if constexpr (requires { request.has_tenant(); }) {
    if (!request.has_tenant()) named.reset();
  }
  return CheckTenant(tenant, named);
}

}  // namespace

OperationsService::OperationsService(const ServiceParts& parts, scheduler::LifecycleDriver& driver)
    : parts_(parts),
      driver_(driver),
      reads_(parts.replica, kMaxQueuedReads),
      plans_(parts.replica, kMaxQueuedPlans) {}

// Heartbeats are in the leader's memory, not in the replicated state.
template <>
void OperationsService::Read(ServerCall& call, const v1::GetHeartbeatRequest& request,
                             v1::GetHeartbeatResponse& response) {
  if (!Admit(call, request)) return;
  if (parts_.forwarder.ShouldForward(call.context())) {
    const grpc::Status level = parts_.CheckLevel(scheduler::kAutomationLevel);
    return level.ok() ? parts_.forwarder.Forward(call, request, response) : call.Finish(level);
  }
  reads_.Start(call, v1::CONSISTENCY_LINEARIZABLE, [this, &call, &request, &response] {
    if (!parts_.forwarder.IsLeader())
      return call.Finish(parts_.forwarder.RefusalStatus(call.context()));
    const auto heard = driver_.FindLastHeartbeat(request.node());
    if (heard.ok() && heard->has_value()) {
      const auto age = std::chrono::steady_clock::now() - **heard;
      response.set_age_ms(std::chrono::duration_cast<std::chrono::milliseconds>(age).count());
    }
    call.Finish(ToGrpcStatus(heard.status()));
  });
}

ServiceMethods OperationsService::Methods() {
  using Self = OperationsService;
  ServiceMethods methods("blixard.v1.Operations");
#define BLIXARD_ADD_WRITE(name, ...) methods.Add(#name, *this, &Self::Write<v1::name##Request>);
#define BLIXARD_ADD_READ(name, ...) \
  methods.Add(#name, *this, &Self::Read<v1::name##Request, v1::name##Response>);
#define BLIXARD_ADD_PLAN(name, ...) \
  methods.Add(#name, *this, &Self::Query<v1::name##Request, v1::name##Response>);
  BLIXARD_OPERATION_WRITES(BLIXARD_ADD_WRITE)
  BLIXARD_OPERATION_READS(BLIXARD_ADD_READ)
  BLIXARD_OPERATION_PLANS(BLIXARD_ADD_PLAN)
#undef BLIXARD_ADD_PLAN
#undef BLIXARD_ADD_READ
#undef BLIXARD_ADD_WRITE
  return methods;
}

template <class Request>
bool OperationsService::Admit(ServerCall& call, const Request& request) {
  CallContext& context = call.context();
  grpc::Status status = parts_.admission.Admit(context);
  if (status.ok() && !context.tenant.empty()) status = CheckForTenant(context.tenant, request);
  if (!status.ok()) call.Finish(status);
  return status.ok();
}

template <class Request>
void OperationsService::Write(ServerCall& call, const Request& request,
                              v1::OperationResponse& response) {
  if (!Admit(call, request)) return;
  if (const grpc::Status level = parts_.CheckLevel(kLevelOf<Request>); !level.ok())
    return call.Finish(level);
  // A plan's dry run needs a copy of the whole state, which any replica can make.
  const bool runs_on_copy = std::is_same_v<Request, v1::ApplyPlanRequest> && request.dry_run();
  if (!runs_on_copy && parts_.forwarder.ShouldForward(call.context())) {
    return parts_.forwarder.Forward(call, request, response);
  }
  std::string body;
  absl::StatusOr<scheduler::Request> converted = ToLifecycleRequest(request, body);
  if (!converted.ok()) return parts_.calls.RejectInvalid(call, converted.status());
  if (request.dry_run()) return StartDryRun(call, *converted, runs_on_copy, response);
  parts_.calls.Propose(*converted,
                       {.call = &call, .response = &response, .answer = AnswerOperation});
}

void OperationsService::StartDryRun(ServerCall& call, const scheduler::Request& request,
                                    bool runs_on_copy, v1::OperationResponse& response) {
  plans_.Start(call, v1::CONSISTENCY_LINEARIZABLE,
               [this, &call, &response, runs_on_copy, copy = request,
                body = std::string(request.body)]() mutable {
                 copy.body = body;
                 if (!runs_on_copy && !parts_.forwarder.IsLeader())
                   return call.Finish(parts_.forwarder.RefusalStatus(call.context()));
                 call.Finish(DryRun(parts_.planner, call.context(), copy, runs_on_copy, response));
               });
}

template <class Request, class Response>
void OperationsService::Read(ServerCall& call, const Request& request, Response& response) {
  if (!Admit(call, request)) return;
  reads_.Start(call, request.consistency(), [this, &call, &request, &response] {
    const auto read = [&](const scheduler::ClusterState& state, raft::LogIndex applied) {
      response.set_applied_index(applied.value);
      return ReadState(state, request, response);
    };
    call.Finish(ToGrpcStatus(parts_.planner.applied().Read(read)));
  });
}

template <class Request, class Response>
void OperationsService::Query(ServerCall& call, const Request& request, Response& response) {
  if (!Admit(call, request)) return;
  if (const grpc::Status level = parts_.CheckLevel(); !level.ok()) return call.Finish(level);
  plans_.Start(call, request.consistency(), [this, &call, &request, &response] {
    call.Finish(Plan(parts_.planner, call.context(), request, response));
  });
}

}  // namespace blixard::rpc
