// The placement service of one replica (rpc/proto/placement.proto has the contract).
#ifndef BLIXARD_RPC_SERVICE_PLACEMENT_SERVICE_H_
#define BLIXARD_RPC_SERVICE_PLACEMENT_SERVICE_H_

#include <chrono>

#include "raft/runtime/replica.h"
#include "rpc/monitoring/change_counts.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/server/service_methods.h"
#include "rpc/service/admission.h"
#include "rpc/service/change_watches.h"
#include "rpc/service/forwarder.h"
#include "rpc/service/placement_calls.h"
#include "rpc/service/placement_reads.h"
#include "rpc/service/request_gate.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::rpc {

// Changes go through the log; reads are confirmed by the leader and answered from what this replica
// has applied. Thread-safe. All it is given outlives the server, which is shut down only after
// Replica::Stop has ended the open calls.
class PlacementService {
 public:
  // `watch_timeout`: how long this replica may be cut off before its watches end.
  PlacementService(raft::Replica& replica, const scheduler::PlacementPlanner& planner,
                   Admission& admission, Forwarder& forwarder,
                   std::chrono::nanoseconds watch_timeout);

  ServiceMethods Methods();  // for GrpcServer

  // Ends the watches, which go on at other replicas. After Replica::Stop.
  void EndWatches() { watches_.Stop(); }

  // Of the changes that came here.
  const ChangeCounts& change_counts() { return calls_.counts(); }

  // Shared with the other services that write.
  PlacementCalls& calls() { return calls_; }

 private:
  template <class Request, class Response>
  void Write(ServerCall& call, const Request& request, Response& response);
  template <class Request, class Response>
  void Read(ServerCall& call, const Request& request, Response& response);
  StreamHandler* PlaceVms(ServerStream& stream);
  StreamHandler* Watch(ServerStream& stream, const v1::WatchRequest& request);

  const RequestGate gate_;
  Forwarder& forwarder_;
  PlacementCalls calls_;
  PlacementReads reads_;
  ChangeWatches watches_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_PLACEMENT_SERVICE_H_
