// An index of the groups that tenants own. Lookups do not allocate.
#ifndef BLIXARD_SCHEDULER_REPLICATED_PLANNED_OWNED_GROUPS_H_
#define BLIXARD_SCHEDULER_REPLICATED_PLANNED_OWNED_GROUPS_H_

#include <cstddef>
#include <map>
#include <string>

#include "absl/strings/string_view.h"
#include "scheduler/model/group_name.h"
#include "scheduler/state/tenants.h"

namespace blixard::scheduler {

inline constexpr size_t kMaxGroupsPerTenant = 1000;

class OwnedGroups {
 public:
  // Both take a qualified name, and ignore shared groups.
  void Add(const std::string& qualified) {
    const GroupName group = SplitGroupName(qualified);
    if (group.tenant.empty()) return;
    tenants_[std::string(TenantKey(group.tenant))].emplace(group.name, qualified);
  }
  void Remove(absl::string_view qualified) {
    const GroupName group = SplitGroupName(qualified);
    const auto groups = tenants_.find(TenantKey(group.tenant));
    if (group.tenant.empty() || groups == tenants_.end()) return;
    groups->second.erase(std::string(group.name));
    if (groups->second.empty()) tenants_.erase(groups);
  }

  size_t Count(absl::string_view tenant) const {
    const auto groups = tenants_.find(TenantKey(tenant));
    return groups == tenants_.end() ? 0 : groups->second.size();
  }
  // Returns the qualified name, or null.
  const std::string* Find(absl::string_view tenant, const std::string& name) const {
    const auto groups = tenants_.find(TenantKey(tenant));
    if (groups == tenants_.end()) return nullptr;
    const auto group = groups->second.find(name);
    return group == groups->second.end() ? nullptr : &group->second;
  }

 private:
  std::map<std::string, std::map<std::string, std::string>, std::less<>> tenants_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_PLANNED_OWNED_GROUPS_H_
