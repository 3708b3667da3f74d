// Explains why a cluster has not activated the newest feature level.
#ifndef BLIXARD_RPC_SERVICE_LEVEL_HOLDERS_H_
#define BLIXARD_RPC_SERVICE_LEVEL_HOLDERS_H_

#include <grpcpp/support/status.h>

#include <cstdint>
#include <string>

#include "raft/core/node_status.h"

namespace blixard::rpc {

// A sentence that names each member that holds the level back, and why. Empty if there is none, if
// no member supports a higher level, or if `node` is not the leader.
// `state_level` is PlacementStateMachine::level().
std::string DescribeLevelHolders(const raft::NodeStatus& node, uint32_t state_level);

// The error of every write while stored data waits for its upgrade. It names the members that hold
// the level back. Clients and agents retry it, since those members may just be starting.
grpc::Status UpgradeWaitsStatus(const raft::NodeStatus& leader, uint32_t state_level);

// The error of a request that needs a higher level than the `active` one.
grpc::Status LevelTooLowStatus(uint32_t needed, uint32_t active);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_LEVEL_HOLDERS_H_
