// The requests that turn one node or VM into what its manifest says.
#ifndef BLIXARD_RPC_CLI_MANIFEST_OBJECT_CHANGES_H_
#define BLIXARD_RPC_CLI_MANIFEST_OBJECT_CHANGES_H_

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "rpc/cli/manifest/manifest.pb.h"
#include "rpc/inventory/plan/plan.h"

namespace blixard::rpc::manifest {

// Copies into `wanted` what apply leaves alone: failed GPUs, and the hardware that an agent
// reports. Returns whether `stated` contradicts that hardware.
bool KeepReportedState(const v1::Node& live, const Node& stated, v1::Node& wanted);

// What the cluster would refuse in any state.
absl::Status Validate(const v1::Node& node);
absl::Status Validate(const v1::Vm& vm);

inventory::Request CreateNode(const v1::Node& wanted);
inventory::Request UpdateNode(const v1::Node& live, const v1::Node& wanted);

// A PlaceVms, SubmitVms or SubmitGuests request for this VM alone.
inventory::Request CreateVm(const v1::Vm& wanted, const Vm& stated, bool is_stopped);
// `keys` are those of the manifest that have changed.
std::vector<inventory::Request> UpdateVm(const v1::Vm& live, const v1::Vm& wanted,
                                         const std::set<std::string>& keys);

// The warning for a disk size below the reported one, without the VM's name. Otherwise empty.
std::string ExplainDiskResize(const v1::Vm& live, uint32_t disk_gib);

}  // namespace blixard::rpc::manifest

#endif  // BLIXARD_RPC_CLI_MANIFEST_OBJECT_CHANGES_H_
