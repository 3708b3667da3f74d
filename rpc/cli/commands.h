// Each function adds subcommands of blixardctl to their parent, and is defined beside their code.
#ifndef BLIXARD_RPC_CLI_COMMANDS_H_
#define BLIXARD_RPC_CLI_COMMANDS_H_

#include <CLI/CLI.hpp>

#include "rpc/cli/command_context.h"

namespace blixard::rpc {

void AddApplyCommands(CLI::App& app, CommandContext& context);
void AddBackupCommand(CLI::App& app, CommandContext& context);
void AddClusterCommand(CLI::App& app, CommandContext& context);
void AddContextCommand(CLI::App& app, CommandContext& context);
void AddEventsCommand(CLI::App& app, CommandContext& context);
void AddGroupCommand(CLI::App& app, CommandContext& context);
void AddLoadCommands(CLI::App& app, CommandContext& context);
void AddMaintenanceCommand(CLI::App& app, CommandContext& context);
void AddNodeCommand(CLI::App& app, CommandContext& context);
void AddOperationCommand(CLI::App& app, CommandContext& context);
void AddPoolCommand(CLI::App& app, CommandContext& context);
void AddDiskCommand(CLI::App& app, CommandContext& context);
void AddRebalanceCommand(CLI::App& app, CommandContext& context);
void AddReplayCommand(CLI::App& app, CommandContext& context);
void AddReservationCommand(CLI::App& app, CommandContext& context);
void AddTenantCommand(CLI::App& app, CommandContext& context);
void AddVmCommand(CLI::App& app, CommandContext& context);
void AddWalCommand(CLI::App& app, CommandContext& context);
void AddWatchCommand(CLI::App& app, CommandContext& context);

void AddClusterAutomation(CLI::App& cluster, CommandContext& context);
void AddClusterBalancer(CLI::App& cluster, CommandContext& context);
void AddClusterCapacity(CLI::App& cluster, CommandContext& context);
void AddClusterOwner(CLI::App& cluster, CommandContext& context);
void AddClusterProblems(CLI::App& cluster, CommandContext& context);
void AddStartRestored(CLI::App& cluster, CommandContext& context);
void AddClusterSettings(CLI::App& cluster, CommandContext& context);
void AddMembersCommands(CLI::App& cluster, CommandContext& context);

void AddNodeImport(CLI::App& node, CommandContext& context);
void AddNodeRebind(CLI::App& node, CommandContext& context);
void AddNodeSet(CLI::App& node, CommandContext& context);

void AddReportLoad(CLI::App& vm, CommandContext& context);
void AddVmImport(CLI::App& vm, CommandContext& context);
void AddVmList(CLI::App& vm, CommandContext& context);
void AddVmLifecycle(CLI::App& vm, CommandContext& context);
void AddVmSet(CLI::App& vm, CommandContext& context);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_COMMANDS_H_
