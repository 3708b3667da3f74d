// blixardctl vm start, stop, migrate, confirm, abort, pin, unpin, options and pending.
#ifndef BLIXARD_RPC_CLI_VM_LIFECYCLE_H_
#define BLIXARD_RPC_CLI_VM_LIFECYCLE_H_

#include <CLI/CLI.hpp>

#include "rpc/cli/command_context.h"

namespace blixard::rpc {

void AddVmLifecycle(CLI::App& vm, CommandContext& context);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_VM_LIFECYCLE_H_
