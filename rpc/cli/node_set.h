// blixardctl node set, which changes only the attributes that it names.
#ifndef BLIXARD_RPC_CLI_NODE_SET_H_
#define BLIXARD_RPC_CLI_NODE_SET_H_

#include <CLI/CLI.hpp>

#include "rpc/cli/command_context.h"

namespace blixard::rpc {

void AddNodeSet(CLI::App& node, CommandContext& context);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_NODE_SET_H_
