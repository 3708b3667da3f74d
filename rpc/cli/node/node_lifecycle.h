// blixardctl node drain, fence and unfence.
#ifndef BLIXARD_RPC_CLI_NODE_NODE_LIFECYCLE_H_
#define BLIXARD_RPC_CLI_NODE_NODE_LIFECYCLE_H_

#include <CLI/CLI.hpp>
#include <cstdint>
#include <string>

#include "rpc/cli/command_context.h"

namespace blixard::rpc {

// Returns 0 if the node has none, or the cluster cannot tell.
uint64_t FindRunningDrain(const std::string& node, const CommandContext& context);
// Lines that name the drain, and its steps that still need the owner's answer.
std::string DescribeCancelledDrain(uint64_t id, const CommandContext& context);

void AddNodeLifecycle(CLI::App& node, CommandContext& context);

// `command` must not outlive `fallback`.
void AddFallbackFlag(CLI::App& command, v1::EvictionStrategy& fallback);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_NODE_NODE_LIFECYCLE_H_
