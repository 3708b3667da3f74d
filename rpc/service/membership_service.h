// Changes of the cluster's membership for operators (rpc/proto/membership.proto).
#ifndef BLIXARD_RPC_SERVICE_MEMBERSHIP_SERVICE_H_
#define BLIXARD_RPC_SERVICE_MEMBERSHIP_SERVICE_H_

#include <functional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "raft/core/node_status.h"
#include "raft/core/types.h"
#include "raft/runtime/replica.h"
#include "rpc/proto/membership.pb.h"
#include "rpc/server/service_methods.h"
#include "rpc/service/admission.h"
#include "rpc/service/forwarder.h"
#include "rpc/service/self_check.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::rpc {

// Thread-safe. All it is given outlives the server. No call waits in a thread of the server: the
// replica finishes it. Requests are judged by what the leader's status says, for the sake of good
// answers; what must never happen the core refuses once more.
class MembershipService {
 public:
  // `find_address` says where a member is reached: empty = not known.
  MembershipService(raft::Replica& replica, const scheduler::PlacementStateMachine& state,
                    Forwarder& forwarder, std::function<std::string(raft::ReplicaId)> find_address,
                    Admission& admission, const SelfCheck* self_check = nullptr)
      : replica_(replica),
        state_(state),
        forwarder_(forwarder),
        find_address_(std::move(find_address)),
        admission_(admission),
        self_check_(self_check) {}

  ServiceMethods Methods();  // for GrpcServer

 private:
  // Admits the call, then forwards it or executes it as the leader.
  template <class Request, class Response>
  void Serve(ServerCall& call, const Request& request, Response& response);

  // Submits `request` to the replica, and finishes the call with its result.
  void Submit(ServerCall& call, raft::ReplicaId self, absl::StatusOr<raft::ReplicaRequest> request);

  void Describe(const raft::ReplicaStatus& status, v1::ListMembersResponse* response) const;

  absl::StatusOr<raft::ReplicaRequest> PlanAdd(const raft::NodeStatus& now,
                                               const v1::AddMemberRequest& request) const;

  raft::Replica& replica_;
  const scheduler::PlacementStateMachine& state_;
  Forwarder& forwarder_;
  const std::function<std::string(raft::ReplicaId)> find_address_;
  Admission& admission_;
  const SelfCheck* const self_check_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_MEMBERSHIP_SERVICE_H_
