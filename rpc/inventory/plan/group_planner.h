// Turns affinity rules into placement groups.
#ifndef BLIXARD_RPC_INVENTORY_PLAN_GROUP_PLANNER_H_
#define BLIXARD_RPC_INVENTORY_PLAN_GROUP_PLANNER_H_

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "rpc/inventory/plan/plan.h"
#include "rpc/inventory/sources/item.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc::inventory {

// Different rules get different groups, and a rule keeps its group in later imports, whatever else
// the file contains. Call AddRules for every item, then AssignGroups, then Join.
class GroupPlanner {
 public:
  // Adds the creation of missing groups to `plan`. Both arguments must outlive this object.
  GroupPlanner(const ClusterView& cluster, Plan& plan);

  // `vm` is null if the item is new.
  void AddRules(const Item& item, const std::string& tenant, const v1::Vm* vm);
  void AssignGroups();

  // Adds `vm` to the groups of the item's rules, and returns the ones that it was not in.
  std::vector<std::string> Join(Item& item, v1::Vm& vm);

 private:
  using RuleKey = std::tuple<std::string, std::string, std::string, v1::GroupRule::Kind>;
  using GroupKey = std::pair<std::string, std::string>;  // owner and name

  struct Rule {
    std::string owner{};
    AffinityRule source{};
    std::string hashed_name{};
    std::string scoped_name{};
    std::string plain_name{};
    std::map<std::string, size_t> members{};  // how many of the rule's VMs are in each group
    std::string group{};
  };

  static RuleKey KeyOf(const std::string& tenant, const AffinityRule& rule);
  const v1::Group* FindGroup(const Rule& rule, const std::string& name) const;
  bool IsAvailable(const Rule& rule, const std::string& name) const;
  bool HasOtherScope(const Rule& rule, const std::string& name) const;
  std::string CurrentGroup(const Rule& rule) const;
  std::string NewGroup(const Rule& rule) const;
  void EnsureExists(const Rule& rule);

  Plan& plan_;
  std::map<RuleKey, Rule> rules_;
  std::map<GroupKey, const v1::Group*> existing_;
  // The scopes of a group's members, or for a new group those of the file's rules of that name.
  std::map<GroupKey, std::set<std::string>> scopes_;
  std::set<GroupKey> assigned_;
  std::set<GroupKey> created_;
};

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_PLAN_GROUP_PLANNER_H_
