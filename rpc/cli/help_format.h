// The layout of --help for blixardctl and blixardd.
#ifndef BLIXARD_RPC_CLI_HELP_FORMAT_H_
#define BLIXARD_RPC_CLI_HELP_FORMAT_H_

#include <CLI/CLI.hpp>
#include <vector>

namespace blixard::rpc {

// Wraps the help of `app` and of subcommands added later at 100 columns, and lists each option's
// allowed values, default and environment variable after its description. Indented footer lines are
// examples and are printed verbatim.
void SetHelpFormat(CLI::App& app);

// All subcommands of `app`, whether or not the command line names them.
std::vector<const CLI::App*> SubcommandsOf(const CLI::App& app);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_HELP_FORMAT_H_
