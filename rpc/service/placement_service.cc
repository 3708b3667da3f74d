#include "rpc/service/placement_service.h"

#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "raft/runtime/read_listener.h"
#include "rpc/monitoring/change_counts.h"
#include "rpc/service/access.h"
#include "rpc/service/batch_stream.h"
#include "rpc/service/change_requests.h"
#include "rpc/service/refused_stream.h"
#include "rpc/status/error_status.h"
#include "scheduler/replicated/request.h"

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
std::optional<absl::string_view> TenantIn(const v1::TryVmsRequest& request) {
  return request.batch().tenant();
}

// Which tenant's VMs a caller may ask for, and that only operators put them where there is no room.
template <class Request>
grpc::Status CheckRequest(const std::string& tenant, const Request& request) {
  if (tenant.empty()) return grpc::Status::OK;
  if constexpr (requires { request.runs(); }) {
    if (request.runs()) return TakesOverStatus();
  }
  return CheckTenant(tenant, TenantIn(request));
}

}  // namespace

PlacementService::PlacementService(raft::Replica& replica,
                                   const scheduler::PlacementStateMachine& state,
                                   std::function<v1::NotLeader()> find_leader, Admission* admission)
    : admission_(admission),
      calls_(replica, std::move(find_leader)),
      reads_([&replica](const raft::ReadRequest& read) { return replica.Read(read); }, state),
      questions_([&replica](const raft::ReadRequest& read) { return replica.Read(read); }, state),
      watches_(state) {}

ServiceMethods PlacementService::Methods() {
  ServiceMethods methods(v1::Placement::service_full_name());
  methods.Add("RegisterNode", *this, &PlacementService::RegisterNode);
  methods.Add("RemoveNode", *this, &PlacementService::RemoveNode);
  methods.Add("UpdateNode", *this, &PlacementService::UpdateNode);
  methods.AddPooled("CreateVm", "create_vm_messages", *this, &PlacementService::CreateVm);
  methods.AddPooled("DeleteVm", "delete_vm_messages", *this, &PlacementService::DeleteVm);
  methods.Add("UpdateVm", *this, &PlacementService::UpdateVm);
  methods.Add("SetGroup", *this, &PlacementService::SetGroup);
  methods.Add("SetQuota", *this, &PlacementService::SetQuota);
  methods.Add("PlaceVms", *this, &PlacementService::PlaceVms);
  methods.AddPooled("GetVm", "get_vm_messages", *this, &PlacementService::GetVm);
  methods.Add("ListVms", *this, &PlacementService::ListVms);
  methods.Add("ListNodes", *this, &PlacementService::ListNodes);
  methods.Add("ListGroups", *this, &PlacementService::ListGroups);
  methods.Add("ListTenants", *this, &PlacementService::ListTenants);
  methods.Add("ExplainVm", *this, &PlacementService::ExplainVm);
  methods.Add("TryVms", *this, &PlacementService::TryVms);
  methods.Add("CountVms", *this, &PlacementService::CountVms);
  methods.Add("Watch", *this, &PlacementService::Watch);
  return methods;
}

grpc::Status PlacementService::Admit(grpc::CallbackServerContext& context, std::string& tenant) {
  return admission_ == nullptr ? grpc::Status::OK : admission_->Admit(context, tenant);
}

template <class Request>
grpc::Status PlacementService::Admit(grpc::CallbackServerContext& context, const Request& request) {
  std::string tenant;
  grpc::Status admitted = Admit(context, tenant);
  return admitted.ok() ? CheckRequest(tenant, request) : admitted;
}

template <class Request, class Response>
grpc::ServerUnaryReactor* PlacementService::Read(PlacementReads& reads,
                                                 grpc::CallbackServerContext* context,
                                                 const Request& request, Response* response) {
  grpc::ServerUnaryReactor* const reactor = context->DefaultReactor();
  if (grpc::Status admitted = Admit(*context, request); !admitted.ok()) {
    reactor->Finish(admitted);
  } else {
    reads.Start(request, reactor, response);
  }
  return reactor;
}

void PlacementService::CountRefused(const grpc::Status& admission) {
  if (admission.error_code() != grpc::StatusCode::RESOURCE_EXHAUSTED) return;
  calls_.counts().CountRefusal(ChangeRefusal::kClientLimit);
}

template <class Request, class Response>
grpc::ServerUnaryReactor* PlacementService::Change(grpc::CallbackServerContext* context,
                                                   const Request& message, Response* response) {
  grpc::ServerUnaryReactor* const reactor = context->DefaultReactor();
  if (grpc::Status admitted = Admit(*context, message); !admitted.ok()) {
    CountRefused(admitted);
    reactor->Finish(admitted);
    return reactor;
  }
  std::string body;
  scheduler::Request request;
  const absl::Status valid = Convert(message, body, request);
  if (valid.ok()) {
    calls_.Start(request, reactor, response);
  } else {
    calls_.counts().CountRefusal(ChangeRefusal::kBadInput);
    reactor->Finish(ToGrpcStatus(valid));
  }
  return reactor;
}

grpc::ServerUnaryReactor* PlacementService::RegisterNode(grpc::CallbackServerContext* context,
                                                         const v1::RegisterNodeRequest* request,
                                                         v1::RegisterNodeResponse* response) {
  return Change(context, *request, response);
}

grpc::ServerUnaryReactor* PlacementService::RemoveNode(grpc::CallbackServerContext* context,
                                                       const v1::RemoveNodeRequest* request,
                                                       v1::RemoveNodeResponse* response) {
  return Change(context, *request, response);
}

grpc::ServerUnaryReactor* PlacementService::UpdateNode(grpc::CallbackServerContext* context,
                                                       const v1::UpdateNodeRequest* request,
                                                       v1::UpdateNodeResponse* response) {
  return Change(context, *request, response);
}

grpc::ServerUnaryReactor* PlacementService::CreateVm(grpc::CallbackServerContext* context,
                                                     const v1::CreateVmRequest* request,
                                                     v1::CreateVmResponse* response) {
  return Change(context, *request, response);
}

grpc::ServerUnaryReactor* PlacementService::DeleteVm(grpc::CallbackServerContext* context,
                                                     const v1::DeleteVmRequest* request,
                                                     v1::DeleteVmResponse* response) {
  return Change(context, *request, response);
}

grpc::ServerUnaryReactor* PlacementService::UpdateVm(grpc::CallbackServerContext* context,
                                                     const v1::UpdateVmRequest* request,
                                                     v1::UpdateVmResponse* response) {
  return Change(context, *request, response);
}

grpc::ServerUnaryReactor* PlacementService::SetGroup(grpc::CallbackServerContext* context,
                                                     const v1::SetGroupRequest* request,
                                                     v1::SetGroupResponse* response) {
  return Change(context, *request, response);
}

grpc::ServerUnaryReactor* PlacementService::SetQuota(grpc::CallbackServerContext* context,
                                                     const v1::SetQuotaRequest* request,
                                                     v1::SetQuotaResponse* response) {
  return Change(context, *request, response);
}

grpc::ServerBidiReactor<v1::PlaceVmsRequest, v1::PlaceVmsResponse>* PlacementService::PlaceVms(
    grpc::CallbackServerContext* context) {
  std::string tenant;
  const grpc::Status admitted = Admit(*context, tenant);
  if (!admitted.ok()) {
    CountRefused(admitted);
    return new RefusedStream<grpc::ServerBidiReactor<v1::PlaceVmsRequest, v1::PlaceVmsResponse>>(
        admitted);
  }
  return new BatchStream(calls_, std::move(tenant));
}

grpc::ServerUnaryReactor* PlacementService::GetVm(grpc::CallbackServerContext* context,
                                                  const v1::GetVmRequest* request,
                                                  v1::GetVmResponse* response) {
  return Read(reads_, context, *request, response);
}

grpc::ServerUnaryReactor* PlacementService::ListVms(grpc::CallbackServerContext* context,
                                                    const v1::ListVmsRequest* request,
                                                    v1::ListVmsResponse* response) {
  return Read(reads_, context, *request, response);
}

grpc::ServerUnaryReactor* PlacementService::ListNodes(grpc::CallbackServerContext* context,
                                                      const v1::ListNodesRequest* request,
                                                      v1::ListNodesResponse* response) {
  return Read(reads_, context, *request, response);
}

grpc::ServerUnaryReactor* PlacementService::ListGroups(grpc::CallbackServerContext* context,
                                                       const v1::ListGroupsRequest* request,
                                                       v1::ListGroupsResponse* response) {
  return Read(reads_, context, *request, response);
}

grpc::ServerUnaryReactor* PlacementService::ListTenants(grpc::CallbackServerContext* context,
                                                        const v1::ListTenantsRequest* request,
                                                        v1::ListTenantsResponse* response) {
  return Read(reads_, context, *request, response);
}

grpc::ServerUnaryReactor* PlacementService::ExplainVm(grpc::CallbackServerContext* context,
                                                      const v1::ExplainVmRequest* request,
                                                      v1::ExplainVmResponse* response) {
  return Read(questions_, context, *request, response);
}

grpc::ServerUnaryReactor* PlacementService::TryVms(grpc::CallbackServerContext* context,
                                                   const v1::TryVmsRequest* request,
                                                   v1::TryVmsResponse* response) {
  return Read(questions_, context, *request, response);
}

grpc::ServerUnaryReactor* PlacementService::CountVms(grpc::CallbackServerContext* context,
                                                     const v1::CountVmsRequest* request,
                                                     v1::CountVmsResponse* response) {
  return Read(questions_, context, *request, response);
}

grpc::ServerWriteReactor<v1::WatchResponse>* PlacementService::Watch(
    grpc::CallbackServerContext* context, const v1::WatchRequest* request) {
  if (const grpc::Status admitted = Admit(*context, *request); !admitted.ok()) {
    return new RefusedStream<grpc::ServerWriteReactor<v1::WatchResponse>>(admitted);
  }
  return watches_.Start(*request);
}

}  // namespace blixard::rpc
