// blixardctl operation and reservation.
#ifndef BLIXARD_RPC_CLI_OPERATION_COMMAND_H_
#define BLIXARD_RPC_CLI_OPERATION_COMMAND_H_

#include <CLI/CLI.hpp>

#include "rpc/cli/command_context.h"

namespace blixard::rpc {

void AddOperationCommand(CLI::App& app, CommandContext& context);
void AddReservationCommand(CLI::App& app, CommandContext& context);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_OPERATION_COMMAND_H_
