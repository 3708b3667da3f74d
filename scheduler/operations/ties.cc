#include "scheduler/operations/ties.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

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

Ties::Ties(const GroupTable& groups, absl::Span<const ResidentVm> vms)
    : root_(vms.size(), UINT32_MAX), closures_(vms.size()) {
  std::map<GroupTable::GroupId, std::vector<uint32_t>> members;
  for (uint32_t vm = 0; vm < vms.size(); ++vm) {
    for (const GroupTable::GroupId group : FindTyingGroups(groups, vms[vm].claim))
      members[group].push_back(vm);
  }
  std::vector<uint32_t> closure;
  for (uint32_t root = 0; root < vms.size(); ++root) {
    if (root_[root] != UINT32_MAX) continue;
    root_[root] = root;
    closure = {root};
    const auto claim_of = [&](uint32_t vm) -> const Claim& { return vms[vm].claim; };
    ExpandClosure(groups, closure, SIZE_MAX, claim_of, [&](GroupTable::GroupId group) {
      for (const uint32_t vm : members[group]) {
        if (std::exchange(root_[vm], root) != root) closure.push_back(vm);
      }
    });
    std::ranges::sort(closure);
    closures_[root].assign(closure.begin(), closure.end());
  }
}

}  // namespace blixard::scheduler
