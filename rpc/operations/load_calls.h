// Takes and answers the calls about measured load, on the leader.
#ifndef BLIXARD_RPC_OPERATIONS_LOAD_CALLS_H_
#define BLIXARD_RPC_OPERATIONS_LOAD_CALLS_H_

#include "absl/status/status.h"
#include "raft/core/types.h"
#include "rpc/client/operations_methods.h"
#include "rpc/proto/operations.pb.h"
#include "scheduler/replicated/leader/balancer.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::rpc {

// Each errors as its method says in operations.proto. The caller sets the response's term.
absl::Status RecordLoad(const scheduler::PlacementStateMachine& machine,
                        scheduler::LoadStore& loads, const v1::ReportLoadRequest& request,
                        v1::ReportLoadResponse& response);
absl::Status RecordLoad(const scheduler::PlacementStateMachine& machine,
                        scheduler::LoadStore& loads, const v1::ReportGuestLoadRequest& request,
                        v1::ReportLoadResponse& response);

// The caller sets applied_index.
#define BLIXARD_DECLARE_READ(name, tenants)                                                        \
  absl::Status ReadLoad(const scheduler::ClusterState& state, const scheduler::Balancer& balancer, \
                        const v1::name##Request& request, v1::name##Response& response);
BLIXARD_LOAD_READS(BLIXARD_DECLARE_READ)
#undef BLIXARD_DECLARE_READ

v1::NodeLoad DescribeNodeLoad(const scheduler::ClusterState& state,
                              const scheduler::LoadStore& loads, scheduler::NodeId node);
// Fills in the samples, and leaves the VM's names and size to the caller.
v1::VmLoad DescribeVmLoad(const scheduler::ClusterState& state, const scheduler::LoadStore& loads,
                          scheduler::VmId vm);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_OPERATIONS_LOAD_CALLS_H_
