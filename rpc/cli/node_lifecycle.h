// blixardctl node drain, fence and unfence.
#ifndef BLIXARD_RPC_CLI_NODE_LIFECYCLE_H_
#define BLIXARD_RPC_CLI_NODE_LIFECYCLE_H_

#include <CLI/CLI.hpp>

#include "rpc/cli/command_context.h"

namespace blixard::rpc {

void AddNodeLifecycle(CLI::App& node, CommandContext& context);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_NODE_LIFECYCLE_H_
