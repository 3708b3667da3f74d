// Which VMs are tied together by required affinity. A tied VM can still move alone within its rack
// or zone, so try that before moving its closure.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_TIES_H_
#define BLIXARD_SCHEDULER_OPERATIONS_TIES_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/types/span.h"
#include "scheduler/operations/resident_vm.h"
#include "scheduler/state/groups.h"
#include "scheduler/state/ledger.h"

namespace blixard::scheduler {

inline absl::Span<const GroupTable::GroupId> GroupsOf(const Claim& claim) {
  return {claim.groups.data(), claim.group_count};
}

inline bool IsInAny(const Claim& claim, absl::Span<const GroupTable::GroupId> groups) {
  return std::ranges::find_first_of(groups, GroupsOf(claim)) != groups.end();
}

inline bool IsTying(const GroupRule& rule) {
  return rule.required && rule.kind == GroupRuleKind::kTogether;
}

// The claim's groups that have a required affinity rule.
using GroupIds = absl::InlinedVector<GroupTable::GroupId, kMaxGroupsOfAVm + 1>;
GroupIds FindTyingGroups(const GroupTable& groups, const Claim& claim);

// Whether no required affinity rule of the claim tells the two rows apart.
bool ShareAffinityDomains(const GroupTable& groups, const Claim& claim, size_t row, size_t other);

// Breadth-first search over required affinity. `closure` starts with one VM and receives those tied
// to it, until it has more than `limit`. `add_members(group)` is called once for each tying group,
// and appends the members that `closure` lacks.
template <class Vm>
void ExpandClosure(const GroupTable& groups, const std::vector<Vm>& closure, size_t limit,
                   const auto& claim_of, const auto& add_members) {
  std::set<GroupTable::GroupId> seen;
  for (size_t i = 0; i < closure.size() && closure.size() <= limit; ++i) {
    for (const GroupTable::GroupId group : FindTyingGroups(groups, claim_of(closure[i]))) {
      if (seen.insert(group).second) add_members(group);
    }
  }
}

// The transitive closures of a list of VMs. VMs are identified by their position in the list.
class Ties {
 public:
  Ties(const GroupTable& groups, absl::Span<const ResidentVm> vms);

  // All VMs tied to `vm`, including itself, in ascending order.
  absl::Span<const uint32_t> closure(size_t vm) const { return closures_[root_[vm]]; }

 private:
  std::vector<uint32_t> root_;
  std::vector<absl::InlinedVector<uint32_t, 8>> closures_;  // by root
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_TIES_H_
