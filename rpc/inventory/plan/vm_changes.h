// Plans the change of one VM. Both functions book it in `usage`, and record problems on the item.
#ifndef BLIXARD_RPC_INVENTORY_PLAN_VM_CHANGES_H_
#define BLIXARD_RPC_INVENTORY_PLAN_VM_CHANGES_H_

#include <cstdint>
#include <map>
#include <string>

#include "rpc/inventory/plan/group_planner.h"
#include "rpc/inventory/plan/node_finder.h"
#include "rpc/inventory/plan/plan.h"
#include "rpc/inventory/plan/usage.h"
#include "rpc/inventory/plan/vm_needs.h"
#include "rpc/inventory/plan/vm_plan.h"
#include "rpc/inventory/sources/item.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc::inventory {

struct VmContext {
  const VmImportOptions& options;
  NodeFinder nodes;
  Usage usage;
  GroupPlanner groups;
  std::map<std::string, int64_t> pool_growth_gib{};  // of the resizes planned so far
};

// `vm` has only a name and a tenant. `node` is null for a stopped VM that has none.
Change PlanNewVm(Item& item, v1::Vm vm, const v1::Node* node, VmContext& context);

// `node` is where the file has the VM; null leaves it where it is.
Change PlanVmUpdate(Item& item, v1::Vm vm, const v1::Node* node, VmContext& context);

// NAME, or TENANT/NAME outside the default tenant.
std::string DisplayName(const v1::Vm& vm);

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_PLAN_VM_CHANGES_H_
