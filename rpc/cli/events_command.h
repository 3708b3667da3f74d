// The history of events in blixardctl.
#ifndef BLIXARD_RPC_CLI_EVENTS_COMMAND_H_
#define BLIXARD_RPC_CLI_EVENTS_COMMAND_H_

#include "rpc/cli/command_context.h"
#include "rpc/proto/operations.pb.h"

namespace blixard::rpc {

// Adds the latest matching events to the text of `vm get` or `node get`. An error is only a
// warning.
void PrintLatestEvents(const CommandContext& context, v1::ListEventsRequest request);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_EVENTS_COMMAND_H_
