// What holds for all commands of blixardctl: aliases, help, and shell completion.
#ifndef BLIXARD_RPC_CLI_CONVENTIONS_H_
#define BLIXARD_RPC_CLI_CONVENTIONS_H_

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

#include "rpc/cli/command_context.h"

namespace blixard::rpc {

// Adds the commands help, version and completion, and the aliases. Call it after all others.
void AddConventions(CLI::App& app);

// Catches unset shell variables in `words`, the arguments that `app` has parsed. Throws
// CLI::ValidationError if a flag has taken the next flag for its value, or if a context, tenant or
// selector is empty. Warns of any other empty value.
void CheckFlagValues(const CLI::App& app, const std::vector<std::string>& words);

// Throws CLI::ValidationError if the parsed command cannot print the chosen output format.
void CheckOutputFormat(const CLI::App& app, const CommandContext& context);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_CONVENTIONS_H_
