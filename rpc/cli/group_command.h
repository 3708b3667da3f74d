// blixardctl group: placement groups and their rules.
#ifndef BLIXARD_RPC_CLI_GROUP_COMMAND_H_
#define BLIXARD_RPC_CLI_GROUP_COMMAND_H_

#include <CLI/CLI.hpp>

#include "rpc/cli/command_context.h"

namespace blixard::rpc {

void AddGroupCommand(CLI::App& app, CommandContext& context);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_GROUP_COMMAND_H_
