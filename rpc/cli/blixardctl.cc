// The command line of the placement service.
#include <glog/logging.h>

#include <CLI/CLI.hpp>
#include <cstdlib>
#include <string_view>

#include "rpc/cli/command_context.h"
#include "rpc/cli/command_line.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/completion.h"
#include "rpc/cli/connection_flags.h"
#include "rpc/cli/conventions.h"
#include "rpc/cli/node/node_lifecycle.h"
#include "rpc/cli/out_of_memory.h"

int main(int argc, char** argv) {
  blixard::rpc::ExitWhenOutOfMemory();
  blixard::rpc::ShrinkThreadStacks();
  setenv("GRPC_VERBOSITY", "NONE", 0);  // what fails is told once, by us
  FLAGS_logtostderr = true;
  google::InitGoogleLogging(argv[0]);
  blixard::rpc::CommandContext context;
  CLI::App app("Command-line client for a Blixard placement cluster", "blixardctl");
  app.require_subcommand(1);
  blixard::rpc::AddCommonFlags(app);
  blixard::rpc::AddConnectionFlags(app, context);
  app.add_option("-o,--output", context.output,
                 "Output format; name is for listings, yaml for export")
      ->capture_default_str()
      ->check(CLI::IsMember({"text", "json", "name", "yaml"}));
  app.add_option("--timeout", context.timeout_s,
                 "Timeout of each request, including retries, in seconds")
      ->capture_default_str()
      ->check(CLI::Range(0.1, 3600.0));
  app.footer(
      "These options are accepted by every subcommand. Precedence: flags (including --context), "
      "environment, current context. Setting endpoints disables any context of lower "
      "precedence.\n\n"
      "With --output json, IDs, counts and sizes are JSON numbers, exact up to 2^53 - 1.\n\n"
      "Example:\n"
      "  export BLIXARD_ENDPOINTS=127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003\n"
      "  blixardctl node register rack1-a --vcpu 48 --memory-gib 768\n"
      "  blixardctl vm create web-1 --vcpu 2 --memory-gib 512M\n\n"
      "Exit codes: 0 success; 1 rejected, or a check failed; 2 usage error; 3 cluster "
      "unavailable.");
  app.fallthrough();
  blixard::rpc::AddApplyCommands(app, context);
  blixard::rpc::AddBackupCommand(app, context);
  blixard::rpc::AddClusterCommand(app, context);
  blixard::rpc::AddClusterBalancer(*app.get_subcommand("cluster"), context);
  blixard::rpc::AddClusterCapacity(*app.get_subcommand("cluster"), context);
  blixard::rpc::AddClusterOwner(*app.get_subcommand("cluster"), context);
  blixard::rpc::AddClusterProblems(*app.get_subcommand("cluster"), context);
  blixard::rpc::AddStartRestored(*app.get_subcommand("cluster"), context);
  blixard::rpc::AddClusterSettings(*app.get_subcommand("cluster"), context);
  blixard::rpc::AddClusterAutomation(*app.get_subcommand("cluster"), context);
  blixard::rpc::AddContextCommand(app, context);
  blixard::rpc::AddEventsCommand(app, context);
  blixard::rpc::AddGroupCommand(app, context);
  blixard::rpc::AddMaintenanceCommand(app, context);
  blixard::rpc::AddNodeCommand(app, context);
  blixard::rpc::AddNodeLifecycle(*app.get_subcommand("node"), context);
  blixard::rpc::AddNodeRebind(*app.get_subcommand("node"), context);
  blixard::rpc::AddOperationCommand(app, context);
  blixard::rpc::AddPoolCommand(app, context);
  blixard::rpc::AddDiskCommand(app, context);
  blixard::rpc::AddRebalanceCommand(app, context);
  blixard::rpc::AddReplayCommand(app, context);
  blixard::rpc::AddReservationCommand(app, context);
  blixard::rpc::AddTenantCommand(app, context);
  blixard::rpc::AddVmCommand(app, context);
  blixard::rpc::AddLoadCommands(app, context);
  blixard::rpc::AddWalCommand(app, context);
  blixard::rpc::AddWatchCommand(app, context);
  blixard::rpc::AddConventions(app);
  const bool is_completing = argc > 1 && std::string_view(argv[1]) == "__complete";
  app.parse_complete_callback([&] {
    if (!is_completing) blixard::rpc::CheckFlagValues(app, {argv + 1, argv + argc});
    blixard::rpc::CheckOutputFormat(app, context);
    blixard::rpc::CompleteConnection(app, context);
  });
  app.callback([&] {
    if (context.epilogue) context.epilogue();
  });
  if (is_completing) {
    blixard::rpc::PrintCompletions(app, {argv + 2, argv + argc});
    return 0;
  }
  return blixard::rpc::Run(app, {.count = argc, .values = argv}, context.exit_code);
}
