// What the Operations and Nodes services use of a replica. All of it outlives them.
#ifndef BLIXARD_RPC_OPERATIONS_SERVICE_PARTS_H_
#define BLIXARD_RPC_OPERATIONS_SERVICE_PARTS_H_

#include <grpcpp/grpcpp.h>

#include <cstdint>

#include "raft/runtime/replica.h"
#include "rpc/service/admission.h"
#include "rpc/service/change_outcomes.h"
#include "rpc/service/forwarder.h"
#include "rpc/service/placement_calls.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/leader/placement_planner.h"

namespace blixard::rpc {

struct ServiceParts {
  raft::Replica& replica;
  const scheduler::PlacementPlanner& planner;
  Admission& admission;
  Forwarder& forwarder;
  PlacementCalls& calls;

  // Call it before forwarding, because an older leader does not know these services.
  grpc::Status CheckLevel(uint32_t needed = scheduler::kLifecycleLevel) const {
    const uint32_t level = planner.applied().level();
    if (level >= needed) return grpc::Status::OK;
    return LevelTooLowStatus(needed, level);
  }
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_OPERATIONS_SERVICE_PARTS_H_
