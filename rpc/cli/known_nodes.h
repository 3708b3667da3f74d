// The nodes that a cluster has already, and whether they are those that somebody means.
#ifndef BLIXARD_RPC_CLI_KNOWN_NODES_H_
#define BLIXARD_RPC_CLI_KNOWN_NODES_H_

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/replay/traces/trace.h"

namespace blixard::rpc {

traces::NodeSpec ToSpec(const v1::Node& node);

// kFailedPrecondition: the cluster knows one of `nodes` in another size, and would place VMs by
// that one.
absl::Status CheckSizes(absl::Span<const traces::NodeSpec> nodes,
                        const v1::ListNodesResponse& known);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_KNOWN_NODES_H_
