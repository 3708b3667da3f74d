// Preconditions below feature level 6, where the client has to check them. Not public API.
#ifndef BLIXARD_RPC_CLIENT_RECHECK_H_
#define BLIXARD_RPC_CLIENT_RECHECK_H_

#include <cstdint>

#include "absl/status/status.h"
#include "rpc/client/placement_client.h"

namespace blixard::rpc::internal {

// Marks a version that PreconditionOf has computed. Those of servers have 53 bits.
inline constexpr uint64_t kClientVersionBit = uint64_t{1} << 63;

// No server can check such a version, even if the level has risen since the read.
bool HasClientVersion(const google::protobuf::Message& request);

// Whether the cluster checks preconditions itself.
absl::StatusOr<bool> ChecksPreconditions(PlacementClient& client);

// Reads the objects of the write `request`, and removes its preconditions if they hold. A patch
// gets the version as its `if_version`. A policy keeps its precondition, with the cluster's version
// if there is one. Errors: those of the server's check, and of the reads.
absl::Status Recheck(PlacementClient& client, google::protobuf::Message& request);

}  // namespace blixard::rpc::internal

#endif  // BLIXARD_RPC_CLIENT_RECHECK_H_
