// What the Operations and Nodes services use of a replica. All of it outlives them.
#ifndef BLIXARD_RPC_OPERATIONS_SERVICE_PARTS_H_
#define BLIXARD_RPC_OPERATIONS_SERVICE_PARTS_H_

#include <grpcpp/grpcpp.h>

#include "raft/runtime/replica.h"
#include "rpc/service/admission.h"
#include "rpc/service/forwarder.h"
#include "rpc/service/placement_calls.h"
#include "rpc/service/request_gate.h"
#include "rpc/service/self_check.h"
#include "scheduler/replicated/leader/placement_planner.h"

namespace blixard::rpc {

struct ServiceParts {
  raft::Replica& replica;
  scheduler::PlacementPlanner& planner;
  Admission& admission;
  Forwarder& forwarder;
  PlacementCalls& calls;
  const SelfCheck& self_check;

  RequestGate gate() const { return {admission, forwarder}; }
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_OPERATIONS_SERVICE_PARTS_H_
