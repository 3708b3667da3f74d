// Plans `vm import`.
#ifndef BLIXARD_RPC_INVENTORY_PLAN_VM_PLAN_H_
#define BLIXARD_RPC_INVENTORY_PLAN_VM_PLAN_H_

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "rpc/inventory/plan/plan.h"
#include "rpc/inventory/sources/inventory.h"

namespace blixard::rpc::inventory {

struct VmImportOptions {
  std::string tenant{};              // empty: "default"
  bool namespace_as_tenant = false;  // `tenant` then gets only the VMs without a namespace
  bool keep_stopped = false;         // import stopped VMs, and record starts and stops
  bool record_migrations = false;    // otherwise a VM on another node is a failure
  bool any_cluster = false;          // ignore Item::boundaries
  // If set, asks the cluster whether a storage pool would refuse this much more. For dry runs.
  std::function<absl::Status(const std::string& pool, int64_t gib)> check_pool{};
};

// kInvalidArgument for an invalid tenant.
absl::StatusOr<Plan> PlanVms(Inventory inventory, const ClusterView& cluster,
                             const VmImportOptions& options);

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_PLAN_VM_PLAN_H_
