// The list of problems in blixardctl.
#ifndef BLIXARD_RPC_CLI_PROBLEMS_COMMAND_H_
#define BLIXARD_RPC_CLI_PROBLEMS_COMMAND_H_

#include "absl/status/status.h"
#include "rpc/cli/command_context.h"

namespace blixard::rpc {

// Call it before a change of selectors, labels or a VM's node. The command then ends with a warning
// for each VM that it has misplaced and each node or pool that it has overfilled, unless the caller
// may not list problems. Further calls do nothing. Fails only if the cluster does not respond.
absl::Status WatchForMisplacedVms(const CommandContext& context);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_PROBLEMS_COMMAND_H_
