// blixardctl node update, which replaces attributes and reports those that it removed.
#ifndef BLIXARD_RPC_CLI_NODE_UPDATE_H_
#define BLIXARD_RPC_CLI_NODE_UPDATE_H_

#include <CLI/CLI.hpp>

#include "rpc/cli/command_context.h"

namespace blixard::rpc {

void AddNodeUpdate(CLI::App& node, CommandContext& context);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_NODE_UPDATE_H_
