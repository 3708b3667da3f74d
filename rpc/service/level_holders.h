// Explains why a cluster has not activated the newest feature level.
#ifndef BLIXARD_RPC_SERVICE_LEVEL_HOLDERS_H_
#define BLIXARD_RPC_SERVICE_LEVEL_HOLDERS_H_

#include <string>

#include "raft/core/node_status.h"

namespace blixard::rpc {

// A sentence that names each member that holds the level back, and why. Empty if there is none, if
// no member supports a higher level, or if `node` is not the leader.
std::string DescribeLevelHolders(const raft::NodeStatus& node);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_LEVEL_HOLDERS_H_
