// Lists the part of a cluster that an import compares with.
#ifndef BLIXARD_RPC_INVENTORY_CLUSTER_VIEW_H_
#define BLIXARD_RPC_INVENTORY_CLUSTER_VIEW_H_

#include "absl/status/statusor.h"
#include "rpc/client/placement_client.h"
#include "rpc/inventory/plan/plan.h"
#include "rpc/inventory/sources/item.h"

namespace blixard::rpc::inventory {

// Waits for the feature level that writes need. Errors: those of the client.
absl::StatusOr<ClusterView> FetchClusterView(PlacementClient& client, ItemKind kind);

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_CLUSTER_VIEW_H_
