// Plans `node import`. An existing node keeps every attribute that the file does not state, and its
// cordon.
#ifndef BLIXARD_RPC_INVENTORY_PLAN_NODE_PLAN_H_
#define BLIXARD_RPC_INVENTORY_PLAN_NODE_PLAN_H_

#include "rpc/inventory/plan/plan.h"
#include "rpc/inventory/sources/inventory.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc::inventory {

// `overcommit` applies to every node in the file. A ratio of 0 keeps the node's ratio.
Plan PlanNodes(Inventory inventory, const ClusterView& cluster, const v1::Overcommit& overcommit);

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_PLAN_NODE_PLAN_H_
