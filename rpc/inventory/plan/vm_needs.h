// Fits a VM's constraints and devices to what its node has and a spec can hold.
// What does not fit is dropped with a warning, because the VM uses CPU and memory either way.
#ifndef BLIXARD_RPC_INVENTORY_PLAN_VM_NEEDS_H_
#define BLIXARD_RPC_INVENTORY_PLAN_VM_NEEDS_H_

#include <vector>

#include "rpc/inventory/plan/plan.h"
#include "rpc/inventory/sources/item.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc::inventory {

// `node` is null if the scheduler will choose it.
v1::VmNeeds NeedsOf(Item& item, const v1::Node* node);

// The selector that keeps the VM within its boundaries. Warns if its node lacks their labels.
std::vector<v1::LabelExpression> BoundariesOf(Item& item, const v1::Node* node);

// Whether `node` has the GPUs, extended resources and NUMA cells to adopt such a VM, free or not.
bool CanHost(const v1::Node& node, const v1::VmNeeds& needs);

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_PLAN_VM_NEEDS_H_
