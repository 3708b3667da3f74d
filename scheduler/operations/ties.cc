#include "scheduler/operations/ties.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <numeric>

#include "absl/types/span.h"

namespace blixard::scheduler {

GroupIds FindTyingGroups(const GroupTable& groups, const Claim& claim) {
  GroupIds tying;
  for (const GroupTable::GroupId group : GroupsOf(claim)) {
    for (size_t i = 0; i < groups.rule_count(group); ++i) {
      if (!IsTying(groups.rule(group, i).rule)) continue;
      tying.push_back(group);
      break;
    }
  }
  return tying;
}

bool ShareAffinityDomains(const GroupTable& groups, const Claim& claim, size_t row, size_t other) {
  for (const GroupTable::GroupId group : GroupsOf(claim)) {
    for (size_t i = 0; i < groups.rule_count(group); ++i) {
      const GroupTable::RuleView view = groups.rule(group, i);
      if (IsTying(view.rule) && view.DomainOf(row) != view.DomainOf(other)) return false;
    }
  }
  return true;
}

// Union-find with path halving.
Ties::Ties(const GroupTable& groups, absl::Span<const ResidentVm> vms)
    : root_(vms.size()), closures_(vms.size()) {
  std::iota(root_.begin(), root_.end(), 0);
  const auto find = [&](uint32_t vm) {
    for (; root_[vm] != vm; vm = root_[vm]) root_[vm] = root_[root_[vm]];
    return vm;
  };
  std::map<GroupTable::GroupId, uint32_t> first_member;
  for (uint32_t vm = 0; vm < vms.size(); ++vm) {
    for (const GroupTable::GroupId group : FindTyingGroups(groups, vms[vm].claim)) {
      const uint32_t root = find(first_member.try_emplace(group, vm).first->second);
      root_[find(vm)] = root;
    }
  }
  for (uint32_t vm = 0; vm < vms.size(); ++vm) {
    root_[vm] = find(vm);
    closures_[root_[vm]].push_back(vm);
  }
}

}  // namespace blixard::scheduler
