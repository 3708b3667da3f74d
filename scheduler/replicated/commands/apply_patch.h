// Applies patches to specs. The caller validates the results.
#ifndef BLIXARD_SCHEDULER_REPLICATED_COMMANDS_APPLY_PATCH_H_
#define BLIXARD_SCHEDULER_REPLICATED_COMMANDS_APPLY_PATCH_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "scheduler/replicated/format/patches.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/format/spec_codec.h"

namespace blixard::scheduler {

// A write that replaces a node's attributes.
struct Replacement {
  uint32_t kept_traits = 0;  // as in Request
  size_t cells = 0;          // that the node has afterwards
};

// Restores the kept attributes that `node` leaves unset. Those of NUMA cells and GPUs go with that
// hardware.
void KeepNewerAttributes(const NodeSpec& before, const Replacement& write, NodeSpec& node);

// `used_devices` has a bit for each GPU that VMs use. kFailedPrecondition: one of those would be
// removed or get another index. kInvalidArgument: too many cells or GPUs.
absl::Status ApplyPatch(const NodePatch& patch, uint32_t kept_traits, uint16_t used_devices,
                        NodeSpec& node);
void ApplyPatch(const VmPatch& patch, VmNeeds& needs, std::vector<Label>& labels);
void ApplyPatch(const TenantPatch& patch, TenantQuota& quota);
void ApplyPatch(const GroupPatch& patch, std::vector<GroupRule>& rules);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_COMMANDS_APPLY_PATCH_H_
