#include "rpc/service/placement_service.h"

#include <functional>
#include <optional>
#include <string>

#include "rpc/client/placement_methods.h"
#include "rpc/monitoring/change_counts.h"
#include "rpc/proto/server_messages.pb.h"
#include "rpc/service/access.h"
#include "rpc/service/batch_stream.h"

namespace blixard::rpc {
namespace {

// Whose VMs a request is about; none: not those of one tenant alone.
template <class Request>
std::optional<absl::string_view> TenantIn(const Request& request) {
  if constexpr (requires { request.has_tenant(); }) {
    if (!request.has_tenant()) return std::nullopt;
  }
  if constexpr (requires { request.tenant(); }) return request.tenant();
  return std::nullopt;
}

// A group without an owner is shared; it is not the default tenant's.
std::optional<absl::string_view> OwnerOfGroup(absl::string_view tenant) {
  return tenant.empty() ? std::nullopt : std::optional(tenant);
}
auto TenantIn(const v1::CreateGroupRequest& request) { return OwnerOfGroup(request.tenant()); }
auto TenantIn(const v1::DeleteGroupRequest& request) { return OwnerOfGroup(request.tenant()); }
auto TenantIn(const v1::PatchGroupRequest& request) { return OwnerOfGroup(request.tenant()); }

// Which tenant's VMs a caller may ask for, and that only operators put them where there is no room.
template <class Request>
grpc::Status CheckRequest(absl::string_view tenant, const Request& request) {
  if (tenant.empty()) return grpc::Status::OK;
  if constexpr (requires { request.runs(); }) {
    if (request.runs()) return TakesOverStatus();
  }
  return CheckTenant(tenant, TenantIn(request));
}

// A dry run needs the role of the real request.
grpc::Status CheckRequest(absl::string_view tenant, const v1::TryVmsRequest& request) {
  return CheckBatch(tenant, request.batch());
}

grpc::Status CheckRequest(absl::string_view /*tenant*/, const v1::GetFeatureLevelRequest&) {
  return grpc::Status::OK;
}

// The type that the server uses for a public message (server_messages.proto).
template <class Message>
struct ServerMessage {
  using Type = Message;
};
template <>
struct ServerMessage<v1::CreateVmRequest> {
  using Type = server::CreateVmRequest;
};
template <>
struct ServerMessage<v1::CreateVmResponse> {
  using Type = server::CreateVmResponse;
};

// Only frequent methods pool their calls and messages.
absl::string_view PoolOf(absl::string_view method) {
  if (method == "CreateVm") return "create_vm_messages";
  if (method == "GetVm") return "get_vm_messages";
  return method == "DeleteVm" ? "delete_vm_messages" : "";
}

}  // namespace

PlacementService::PlacementService(raft::Replica& replica,
                                   const scheduler::PlacementPlanner& planner, Admission& admission,
                                   Forwarder& forwarder, std::chrono::nanoseconds watch_timeout)
    : admission_(admission),
      forwarder_(forwarder),
      calls_(replica, planner.applied(), forwarder),
      reads_(std::bind_front(&raft::Replica::Read, &replica), planner),
      questions_(std::bind_front(&raft::Replica::Read, &replica), planner),
      watches_(planner.applied(), std::bind_front(&raft::Replica::Read, &replica), watch_timeout) {}

ServiceMethods PlacementService::Methods() {
  using Self = PlacementService;
  ServiceMethods methods("blixard.v1.Placement");
#define BLIXARD_ADD_WRITE(name)                                      \
  methods.Add(#name, *this,                                          \
              &Self::Write<ServerMessage<v1::name##Request>::Type,   \
                           ServerMessage<v1::name##Response>::Type>, \
              PoolOf(#name));
  BLIXARD_UNARY_WRITES(BLIXARD_ADD_WRITE)
#undef BLIXARD_ADD_WRITE

#define BLIXARD_ADD_READ(name) \
  methods.Add(#name, *this, &Self::Read<v1::name##Request, v1::name##Response>, PoolOf(#name));
  BLIXARD_STATE_READS(BLIXARD_ADD_READ)
#undef BLIXARD_ADD_READ
  methods.Add("ExplainVm", *this, &Self::Query<v1::ExplainVmRequest, v1::ExplainVmResponse>);
  methods.Add("TryVms", *this, &Self::Query<v1::TryVmsRequest, v1::TryVmsResponse>);
  methods.Add("CountVms", *this, &Self::Query<v1::CountVmsRequest, v1::CountVmsResponse>);
  methods.Add("PlaceVms", *this, &Self::PlaceVms);
  methods.Add("Watch", *this, &Self::Watch);
  return methods;
}

template <class Request>
grpc::Status PlacementService::Admit(CallContext& call, const Request& request) {
  grpc::Status admitted = admission_.Admit(call);
  return admitted.ok() ? CheckRequest(call.tenant, request) : admitted;
}

void PlacementService::CountRefused(const grpc::Status& admission) {
  if (admission.error_code() != grpc::StatusCode::RESOURCE_EXHAUSTED) return;
  calls_.counts().CountRefusal(ChangeRefusal::kClientLimit);
}

template <class Request, class Response>
void PlacementService::Write(ServerCall& call, const Request& request, Response& response) {
  if (const grpc::Status admitted = Admit(call.context(), request); !admitted.ok()) {
    CountRefused(admitted);
    return call.Finish(admitted);
  }
  if (grpc::Status level = calls_.CheckLevel(request); !level.ok()) return call.Finish(level);
  if (forwarder_.ShouldForward(call.context())) return forwarder_.Forward(call, request, response);
  calls_.Start(call, request, response);
}

template <class Request, class Response>
void PlacementService::Read(ServerCall& call, const Request& request, Response& response) {
  const grpc::Status admitted = Admit(call.context(), request);
  if (!admitted.ok()) return call.Finish(admitted);
  reads_.Start(request, &call, &response);
}

template <class Request, class Response>
void PlacementService::Query(ServerCall& call, const Request& request, Response& response) {
  const grpc::Status admitted = Admit(call.context(), request);
  if (!admitted.ok()) return call.Finish(admitted);
  questions_.Start(request, &call, &response);
}

StreamHandler* PlacementService::PlaceVms(ServerStream& stream) {
  if (const grpc::Status admitted = admission_.Admit(stream.context()); !admitted.ok()) {
    CountRefused(admitted);
    return Reject(stream, admitted);
  }
  return new BatchStream(stream, calls_, forwarder_);
}

StreamHandler* PlacementService::Watch(ServerStream& stream, const v1::WatchRequest& request) {
  const grpc::Status admitted = Admit(stream.context(), request);
  return admitted.ok() ? watches_.Start(stream, request) : Reject(stream, admitted);
}

}  // namespace blixard::rpc
