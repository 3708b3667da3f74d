#include "scheduler/replicated/lifecycle/disruption.h"

#include <algorithm>
#include <utility>

#include "absl/strings/string_view.h"
#include "scheduler/operations/ties.h"
#include "scheduler/replicated/lifecycle/vm_states.h"

namespace blixard::scheduler::lifecycle {
namespace {

const stored::Policy& BudgetOf(const Editor& editor, absl::string_view group) {
  return editor.table().FindPolicy(stored::Policy::GROUP, group).policy();
}

struct Disruptions {
  int64_t in_progress = 0;  // migrating or starting
  int64_t lasting = 0;
};

Disruptions CountDisruptions(const Editor& editor, GroupTable::GroupId group) {
  Disruptions count;
  const auto& preempted = editor.index().preempted_by_group;
  const auto queued = preempted.find(editor.state().ledger().groups().name(group));
  if (queued != preempted.end()) count.lasting = queued->second;
  for (const auto& [vm, record] : ListMembers(editor, group)) {
    if (record.stopped()) continue;
    if (!ShouldRun(record) || IsAtRest(record) || editor.fleet().is_unavailable(vm.node)) {
      ++count.lasting;
    } else if (IsMigrating(record) || record.observed() != stored::VM_RUNNING) {
      ++count.in_progress;
    }
  }
  return count;
}

}  // namespace

Claim ClaimOf(const Editor& editor, const Guest& guest) {
  const DecodedVm decoded(guest.vm.resources, guest.vm.needs);
  Claim claim = editor.state().ledger().Resolve(decoded.For(guest.record.tenant())).value();
  claim.vm = nullptr;
  return claim;
}

std::vector<Guest> ListMembers(const Editor& editor, GroupTable::GroupId group) {
  std::vector<Guest> members;
  for (const NodeId node : editor.state().ledger().groups().MemberNodes(group)) {
    for (Guest& guest : editor.GuestsOn(node)) {
      if (guest.vm.needs && IsInAny(ClaimOf(editor, guest), {group}))
        members.push_back(std::move(guest));
    }
  }
  return members;
}

uint32_t ComputeAllowance(const Editor& editor, GroupTable::GroupId group) {
  const stored::Policy& budget = BudgetOf(editor, editor.state().ledger().groups().name(group));
  if (!budget.has_max_unavailable()) return UINT32_MAX;
  const Disruptions count = CountDisruptions(editor, group);
  return static_cast<uint32_t>(
      std::max<int64_t>(budget.max_unavailable() - count.in_progress - count.lasting, 0));
}

std::optional<Blocker> CheckBudgets(const Editor& editor, const Guest& guest) {
  std::optional<Blocker> worst;
  if (guest.record.observed() != stored::VM_RUNNING) return worst;
  const Claim claim = ClaimOf(editor, guest);
  for (const GroupTable::GroupId group : GroupsOf(claim)) {
    const absl::string_view name = editor.state().ledger().groups().name(group);
    const stored::Policy& budget = BudgetOf(editor, name);
    if (!budget.has_max_unavailable()) continue;
    const Disruptions count = CountDisruptions(editor, group);
    if (count.in_progress + count.lasting < budget.max_unavailable()) continue;
    Blocker blocker = BlockedBy(guest.record, "the disruption budget of group \"", name,
                                "\" is used up: ", count.in_progress + count.lasting,
                                " unavailable, ", budget.max_unavailable(), " allowed");
    blocker.is_blocked = count.lasting >= budget.max_unavailable();
    KeepWorst(worst, std::move(blocker));
  }
  return worst;
}

}  // namespace blixard::scheduler::lifecycle
