// The list of problems in blixardctl.
#ifndef BLIXARD_RPC_CLI_CLUSTER_PROBLEMS_COMMAND_H_
#define BLIXARD_RPC_CLI_CLUSTER_PROBLEMS_COMMAND_H_

#include <cstdint>

#include "absl/status/status.h"
#include "rpc/cli/command_context.h"

namespace blixard::rpc {

enum class Overfilling : uint8_t { kIgnore, kWarn };  // of nodes and pools

// Call it before a change of selectors, labels or a VM's node. The command then ends with a warning
// for each VM that it has misplaced. If the caller may not list problems, only the context's
// `constrained_vms` are checked. Further calls do nothing. Fails only if the cluster does not
// respond.
absl::Status WatchForMisplacedVms(const CommandContext& context,
                                  Overfilling overfilling = Overfilling::kIgnore);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_CLUSTER_PROBLEMS_COMMAND_H_
