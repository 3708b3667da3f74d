// blixardctl node get and node list.
#ifndef BLIXARD_RPC_CLI_NODE_NODE_SHOW_H_
#define BLIXARD_RPC_CLI_NODE_NODE_SHOW_H_

#include <CLI/CLI.hpp>
#include <string>

#include "absl/status/statusor.h"
#include "rpc/cli/command_context.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {

void AddNodeGet(CLI::App& node, CommandContext& context);
void AddNodeList(CLI::App& node, CommandContext& context);

absl::StatusOr<v1::GetNodeResponse> FindNode(
    const CommandContext& context, const std::string& name,
    v1::Consistency consistency = v1::CONSISTENCY_LINEARIZABLE);

// Marks a node whose host runs a replica. The value is the replica's ID.
inline constexpr char kReplicaLabel[] = "blixard/replica";
absl::StatusOr<v1::ListNodesResponse> ListReplicaHosts(const CommandContext& context);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_NODE_NODE_SHOW_H_
