// Describes the VMs of the pending queue, for GetVm and ListPendingVms.
#ifndef BLIXARD_RPC_SERVICE_PENDING_VMS_H_
#define BLIXARD_RPC_SERVICE_PENDING_VMS_H_

#include <cstdint>
#include <optional>

#include "rpc/proto/placement.pb.h"
#include "scheduler/replicated/machine/placement_state_machine.h"
#include "scheduler/replicated/store/cluster_state.h"
#include "scheduler/replicated/store/vm_key.h"

namespace blixard::rpc {

// Whether the description has the VM's constraints, labels and requested node.
enum class PendingSpec : uint8_t { kOmitted, kShown };

// `vm` comes from lifecycle::ListPendingVms.
v1::Vm DescribePendingVm(const scheduler::ClusterState& state, scheduler::VmDetails vm,
                         PendingSpec spec);
// With its spec. Returns nullopt unless the VM is pending.
std::optional<v1::Vm> FindPendingVm(const scheduler::ClusterState& state,
                                    const scheduler::VmKey& key);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_PENDING_VMS_H_
