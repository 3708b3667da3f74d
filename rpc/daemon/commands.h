// Each function adds a subcommand of blixardd. Running it leaves the exit code in `exit_code`.
#ifndef BLIXARD_RPC_DAEMON_COMMANDS_H_
#define BLIXARD_RPC_DAEMON_COMMANDS_H_

#include <CLI/CLI.hpp>

namespace blixard::rpc {

// Reads a config file as `serve` would, and starts nothing.
void AddCheckConfigCommand(CLI::App& app, int* exit_code);
// A whole cluster on this machine, to try things on.
void AddDevCommand(CLI::App& app, int* exit_code);
// One replica in this process.
void AddServeCommand(CLI::App& app, int* exit_code);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_DAEMON_COMMANDS_H_
