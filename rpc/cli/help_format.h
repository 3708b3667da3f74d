// The layout of --help for blixardctl and blixardd.
#ifndef BLIXARD_RPC_CLI_HELP_FORMAT_H_
#define BLIXARD_RPC_CLI_HELP_FORMAT_H_

#include <CLI/CLI.hpp>
#include <vector>

namespace blixard::rpc {

// The group of flags that help and completion omit. In CLI11's own hidden group, errors would lack
// the flag's name.
inline constexpr char kHiddenFlags[] = "Hidden";

// Wraps the help of `app` and of subcommands added later at 100 columns, and lists each option's
// allowed values, default and environment variable after its description. Indented footer lines are
// examples and are printed verbatim.
void SetHelpFormat(CLI::App& app);

// The subcommands that help, errors and completion name. As in CLI11, an empty group hides one.
std::vector<const CLI::App*> VisibleSubcommands(const CLI::App& app);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_HELP_FORMAT_H_
