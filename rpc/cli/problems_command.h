// The list of problems in blixardctl.
#ifndef BLIXARD_RPC_CLI_PROBLEMS_COMMAND_H_
#define BLIXARD_RPC_CLI_PROBLEMS_COMMAND_H_

#include "absl/functional/function_ref.h"
#include "rpc/cli/command_context.h"
#include "rpc/proto/operations.pb.h"

namespace blixard::rpc {

// After a change of selectors or labels, warns of the VMs among `is_affected` that their nodes do
// not suit. Best effort: tenants may not read the list, and that of a large cluster lags.
void WarnOfMisplacedVms(const CommandContext& context,
                        absl::FunctionRef<bool(const v1::Problem::Subject&)> is_affected);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_PROBLEMS_COMMAND_H_
