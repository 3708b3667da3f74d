// The daemon: one replica of a placement cluster, or a whole cluster to try things on.

#include <CLI/CLI.hpp>
#include <cstdlib>

#include "rpc/cli/command_line.h"
#include "rpc/daemon/commands.h"
#include "rpc/daemon/descriptor_limit.h"
#include "rpc/daemon/process_log.h"

int main(int argc, char** argv) {
  setenv("GRPC_VERBOSITY", "NONE", 0);  // a line for each client that fails to connect, as it likes
  blixard::rpc::InitProgramLog(argv[0]);
  blixard::rpc::RaiseDescriptorLimit();
  CLI::App app("Blixard's replicated VM placement service", "blixardd");
  app.require_subcommand(1);
  blixard::rpc::AddCommonFlags(app);
  app.footer(
      "Example (three replicas on this machine):\n"
      "  blixardd dev --data-dir ./cluster\n\n"
      "Exit codes: 0 clean shutdown; 1 startup, disk or state failure; 2 usage error.");
  int exit_code = 0;
  blixard::rpc::AddCheckConfigCommand(app, &exit_code);
  blixard::rpc::AddDevCommand(app, &exit_code);
  blixard::rpc::AddServeCommand(app, &exit_code);
  return blixard::rpc::Run(app, {.count = argc, .values = argv}, exit_code);
}
