// blixardctl node cpu-features and vm cpu-features.
#ifndef BLIXARD_RPC_CLI_CPU_FEATURES_COMMAND_H_
#define BLIXARD_RPC_CLI_CPU_FEATURES_COMMAND_H_

#include <CLI/CLI.hpp>

#include "rpc/cli/command_context.h"

namespace blixard::rpc {

// `app` must have the commands node and vm, and `context` must outlive it.
void AddCpuFeatures(CLI::App& app, CommandContext& context);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_CPU_FEATURES_COMMAND_H_
