// blixardctl cluster settings, group budget and tenant limits. Without a flag that sets something,
// each shows the current values.
#ifndef BLIXARD_RPC_CLI_POLICY_COMMANDS_H_
#define BLIXARD_RPC_CLI_POLICY_COMMANDS_H_

#include <CLI/CLI.hpp>

#include "rpc/cli/command_context.h"

namespace blixard::rpc {

void AddClusterSettings(CLI::App& cluster, CommandContext& context);
void AddClusterAutomation(CLI::App& cluster, CommandContext& context);
void AddGroupBudget(CLI::App& group, CommandContext& context);
void AddTenantLimits(CLI::App& tenant, CommandContext& context);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_POLICY_COMMANDS_H_
