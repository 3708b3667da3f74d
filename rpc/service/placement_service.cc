#include "rpc/service/placement_service.h"

#include <functional>

#include "rpc/client/placement_methods.h"
#include "rpc/proto/server_messages.pb.h"
#include "rpc/service/batch_stream.h"

namespace blixard::rpc {
namespace {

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
    : gate_(admission, forwarder),
      forwarder_(forwarder),
      calls_(replica, planner.applied(), forwarder),
      reads_(ReadSource::Of(replica), planner),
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
  BLIXARD_WHAT_IF_QUERIES(BLIXARD_ADD_READ)
#undef BLIXARD_ADD_READ
  methods.Add("PlaceVms", *this, &Self::PlaceVms);
  methods.Add("Watch", *this, &Self::Watch);
  return methods;
}

template <class Request, class Response>
void PlacementService::Write(ServerCall& call, const Request& request, Response& response) {
  if (FinishOnError(call, gate_.Admit(call.context(), request))) return;
  if (FinishOnError(call, calls_.CheckLevel(request)) || gate_.Forward(call, request, response))
    return;
  calls_.Start(call, request, response);
}

template <class Request, class Response>
void PlacementService::Read(ServerCall& call, const Request& request, Response& response) {
  if (FinishOnError(call, gate_.Admit(call.context(), request))) return;
  reads_.Start(request, &call, &response);
}

StreamHandler* PlacementService::PlaceVms(ServerStream& stream) {
  if (const grpc::Status admitted = gate_.Admit(stream.context()); !admitted.ok()) {
    return Reject(stream, admitted);
  }
  return new BatchStream(stream, calls_, forwarder_);
}

StreamHandler* PlacementService::Watch(ServerStream& stream, const v1::WatchRequest& request) {
  const grpc::Status admitted = gate_.Admit(stream.context(), request);
  return admitted.ok() ? watches_.Start(stream, request) : Reject(stream, admitted);
}

}  // namespace blixard::rpc
