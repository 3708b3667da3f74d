// blixardctl vm set, which changes only what it names, and vm update, which replaces the labels.
#ifndef BLIXARD_RPC_CLI_VM_UPDATE_H_
#define BLIXARD_RPC_CLI_VM_UPDATE_H_

#include <CLI/CLI.hpp>

#include "rpc/cli/command_context.h"

namespace blixard::rpc {

void AddVmSet(CLI::App& vm, CommandContext& context);
void AddVmUpdate(CLI::App& vm, CommandContext& context);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_VM_UPDATE_H_
