// Per-group disruption budgets: how many members may be unavailable at once.
//
// A member is unavailable while it should run but is not running on a responsive node, is
// paused, booting or migrating, or has been preempted. A member that was stopped on purpose does
// not count.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_DISRUPTION_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_DISRUPTION_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/types/span.h"
#include "scheduler/replicated/lifecycle/editor/blocker.h"
#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// Costs time in proportion to the VMs on the members' nodes. So does the first look at a group's
// budget; later ones cost only the nodes that have changed since.
std::vector<PlacedVmRecord> ListMembers(const Editor& editor, GroupTable::GroupId group);

// How many more members may be disrupted; UINT32_MAX if the group has no budget.
uint32_t ComputeAllowance(const Editor& editor, GroupTable::GroupId group);

// Whether no member may be disrupted, even once the current migrations and starts have ended.
bool IsBudgetExhausted(const Editor& editor, GroupTable::GroupId group);

// Says why the guest may not be disrupted now. A guest that is not running needs no budget.
std::optional<Blocker> CheckBudgets(const Editor& editor, const PlacedVmRecord& guest);

// The guest's claim, without the spec.
Claim ClaimOf(const Editor& editor, const PlacedVmRecord& guest);

inline absl::Span<const std::string> GroupNamesOf(const KnownVm& vm) {
  return vm.needs ? absl::MakeConstSpan(vm.needs->groups) : absl::Span<const std::string>();
}

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_DISRUPTION_H_
