// What one replica tells about itself (rpc/proto/cluster.proto).
#ifndef BLIXARD_RPC_SERVICE_CLUSTER_SERVICE_H_
#define BLIXARD_RPC_SERVICE_CLUSTER_SERVICE_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "raft/runtime/replica.h"
#include "raft/runtime/replica_status.h"
#include "rpc/proto/cluster.pb.h"
#include "rpc/server/service_methods.h"
#include "rpc/service/admission.h"
#include "rpc/service/self_check.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::rpc {

// Thread-safe. All it is given outlives the server. No call waits in a thread of the server: the
// replica finishes it.
class ClusterService {
 public:
  // Returns the latest connection error of each peer that has one.
  using FindPeerErrors = std::function<std::map<raft::ReplicaId, std::string>()>;

  // `log_file_bytes` is the size of each file of the replica's log. `is_open`: others than programs
  // of this machine reach it without a certificate.
  ClusterService(raft::Replica& replica, const scheduler::PlacementStateMachine& state,
                 std::function<v1::NotLeader()> find_leader, uint64_t log_file_bytes, bool is_open,
                 Admission& admission, FindPeerErrors find_peer_errors = nullptr,
                 const SelfCheck* self_check = nullptr)
      : replica_(replica),
        state_(state),
        find_leader_(std::move(find_leader)),
        log_file_bytes_(log_file_bytes),
        is_open_(is_open),
        admission_(admission),
        find_peer_errors_(std::move(find_peer_errors)),
        self_check_(self_check) {}

  ServiceMethods Methods();  // for GrpcServer

  // What GetStatus answers, without the pools, when the replica says `status` of itself.
  void Describe(const raft::ReplicaStatus& status, v1::ReplicaStatus* response) const;

  void set_unreachable_leader_term(uint64_t term) { unreachable_leader_term_ = term; }

 private:
  void GetStatus(ServerCall& call, const v1::GetStatusRequest& request,
                 v1::ReplicaStatus& response);

  raft::Replica& replica_;
  const scheduler::PlacementStateMachine& state_;
  const std::function<v1::NotLeader()> find_leader_;
  const uint64_t log_file_bytes_;
  const bool is_open_;
  Admission& admission_;
  const FindPeerErrors find_peer_errors_;
  const SelfCheck* const self_check_;
  std::atomic<uint64_t> unreachable_leader_term_{0};
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_CLUSTER_SERVICE_H_
