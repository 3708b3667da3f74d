// Where the cluster is and how to be let in. Flags count more than the environment, which counts
// more than the context in use. Where flags or the environment name both a context and a single
// setting, that setting counts more. Endpoints make every context void that counts less than they.
#ifndef BLIXARD_RPC_CLI_CONNECTION_FLAGS_H_
#define BLIXARD_RPC_CLI_CONNECTION_FLAGS_H_

#include <CLI/CLI.hpp>
#include <string>

#include "rpc/cli/command_context.h"

namespace blixard::rpc {

// `context` must outlive `app`.
void AddConnectionFlags(CLI::App& app, CommandContext& context);

// To be called when everything is parsed, before a command runs: adds what a context says, --tenant
// of the command too. Throws CLI::ValidationError, as checks of flags do, for a context that cannot
// be used, for files that are not what they should be, and when the command asks a cluster that
// nothing names. With credentials but no tenant, it asks the cluster for the caller's tenant. If
// the cluster is unreachable, it reports that and throws CLI::RuntimeError with the exit code.
void CompleteConnection(CLI::App& app, CommandContext& context);

// Names each environment variable that a command without flags prefers to the current context.
void WarnOfOverrides(const CLI::App& app, const std::string& current_context);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_CONNECTION_FLAGS_H_
