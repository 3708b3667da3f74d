// Fits a VM's constraints, devices and affinity rules to what its node and the cluster support.
// What does not fit is dropped with a warning, because the VM uses CPU and memory either way.
#ifndef BLIXARD_RPC_INVENTORY_PLAN_VM_NEEDS_H_
#define BLIXARD_RPC_INVENTORY_PLAN_VM_NEEDS_H_

#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "rpc/inventory/plan/plan.h"
#include "rpc/inventory/sources/item.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc::inventory {

// `node` is null if the scheduler will choose it.
v1::VmNeeds NeedsOf(Item& item, const v1::Node* node, uint32_t level);

// The selector that keeps the VM within its boundaries. Warns if its node lacks their labels.
std::vector<v1::LabelExpression> BoundariesOf(Item& item, const v1::Node* node);

// Whether `node` has the GPUs, extended resources and NUMA cells to adopt such a VM, free or not.
bool CanHost(const v1::Node& node, const v1::VmNeeds& needs);

// Prefixes the names of rules with their scope where they would collide. Other names stay, so that
// a repeated import finds its groups.
void QualifyAmbiguousRules(std::vector<Item>& items);

// Turns affinity rules into placement groups.
class GroupPlanner {
 public:
  // Adds the creation of missing groups to `plan`, which must outlive this object.
  GroupPlanner(const ClusterView& cluster, Plan& plan);

  // Adds `vm` to the groups of the item's rules, and returns the ones that it was not in.
  std::vector<std::string> Join(Item& item, v1::Vm& vm);

 private:
  void EnsureExists(const std::string& tenant, const std::string& name, v1::GroupRule::Kind kind);

  const uint32_t level_;
  Plan& plan_;
  std::set<std::pair<std::string, std::string>> groups_;  // owner and name
};

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_PLAN_VM_NEEDS_H_
