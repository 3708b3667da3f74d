// Orders the new VMs of a plan, and combines their requests. The scheduler chooses the nodes.
#ifndef BLIXARD_RPC_CLI_MANIFEST_VM_BATCHES_H_
#define BLIXARD_RPC_CLI_MANIFEST_VM_BATCHES_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "rpc/cli/manifest/apply_plan.h"

namespace blixard::rpc::manifest {

// Positions among the changes of kNewVms.
using VmBatch = std::vector<size_t>;
// Batches that may run in any order.
using VmWave = std::vector<VmBatch>;

// The VM of a request of kNewVms, and whether it may join the pending queue.
v1::NewVm NewVmOf(inventory::Request creation);
bool MayWait(const inventory::Request& creation);

// Asks for the feasible nodes of `vm` without its groups, whose effect depends on the members that
// are placed first.
v1::ExplainVmRequest QueryFor(const std::string& tenant, const v1::NewVm& vm);

// Unless they fit in the file's order, puts the VMs with the fewest feasible nodes first, then the
// largest, and last those that may wait. `count_nodes` is called for a bounded number of VMs. Those
// of a batch share a tenant and options.
std::vector<VmWave> PlanWaves(const ApplyPlan& plan,
                              absl::FunctionRef<uint32_t(const v1::ExplainVmRequest&)> count_nodes,
                              absl::FunctionRef<bool()> fits_in_file_order);

// One request for all of a batch.
inventory::Request Combine(const PhasePlan& phase, const VmBatch& batch);

}  // namespace blixard::rpc::manifest

#endif  // BLIXARD_RPC_CLI_MANIFEST_VM_BATCHES_H_
