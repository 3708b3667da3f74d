#include "scheduler/replicated/lifecycle/planning/disruption.h"

#include <algorithm>
#include <utility>

#include "absl/strings/string_view.h"
#include "scheduler/operations/ties.h"
#include "scheduler/replicated/lifecycle/editor/vm_states.h"

namespace blixard::scheduler::lifecycle {
namespace {

const stored::Policy& BudgetOf(const Editor& editor, absl::string_view group) {
  return editor.table().FindPolicy(stored::Policy::GROUP, group).policy();
}

using Disruptions = DisruptionCounts::Count;

Disruptions CountOf(const Editor& editor, const PlacedVmRecord& guest) {
  const stored::VmRecord& record = guest.record;
  if (record.stopped()) return {};
  if (record.parked() && record.has_migration()) return {.in_progress = 1};
  if (record.preempted_by() != 0 || record.parked() || IsAtRest(record) || IsPaused(record) ||
      IsUnavailable(editor.table().node(guest.vm.node)))
    return {.lasting = 1};
  return {.in_progress =
              record.booting() || IsMigrating(record) || record.observed() != stored::VM_RUNNING};
}

void Recount(const Editor& editor, NodeId node, DisruptionCounts& counts) {
  auto& members = counts.by_node[node];
  const auto add_all = [&](int64_t sign) {
    for (const auto& [group, count] : members) {
      counts.by_group[group].in_progress += sign * count.in_progress;
      counts.by_group[group].lasting += sign * count.lasting;
    }
  };
  add_all(-1);
  members.clear();
  for (const PlacedVmRecord& guest : editor.VmsOn(node)) {
    const Disruptions count = CountOf(editor, guest);
    if (count.in_progress + count.lasting == 0) continue;
    for (const std::string& group : GroupNamesOf(guest.vm)) members.emplace_back(group, count);
  }
  add_all(1);
}

Disruptions CountDisruptions(const Editor& editor, absl::string_view name) {
  DisruptionCounts& counts = editor.controller_state().indexes.disruptions;
  // A trial may have released the VMs of failed nodes from the ledger, so the records name those
  // nodes. Later failures invalidate their nodes themselves.
  if (counts.groups.empty()) {
    for (const auto* failed :
         {&editor.index().silent, &editor.index().unheard, &editor.index().fenced}) {
      for (const uint64_t node : *failed)
        counts.stale.Add(Fleet::RowOf(NodeId{static_cast<uint32_t>(node)}));
    }
  }
  if (counts.groups.emplace(name).second) {
    const GroupTable& groups = editor.state().ledger().groups();
    for (const NodeId node : groups.MemberNodes(groups.Find(name).value())) counts.Invalidate(node);
  }
  for (const size_t row : counts.stale.rows()) Recount(editor, Fleet::IdOfRow(row), counts);
  counts.stale.Clear();
  Disruptions count = counts.by_group[name];
  const auto& preempted = editor.index().preempted_by_group;
  if (const auto queued = preempted.find(name); queued != preempted.end())
    count.lasting += queued->second;
  return count;
}

}  // namespace

Claim ClaimOf(const Editor& editor, const PlacedVmRecord& guest) {
  const DecodedVm decoded(guest.vm.resources, guest.vm.needs);
  Claim claim =
      editor.state().ledger().Resolve(decoded.For(guest.record.tenant(), guest.vm.until)).value();
  claim.vm = nullptr;
  return claim;
}

std::vector<PlacedVmRecord> ListMembers(const Editor& editor, GroupTable::GroupId group) {
  std::vector<PlacedVmRecord> members;
  for (const NodeId node : editor.state().ledger().groups().MemberNodes(group)) {
    for (PlacedVmRecord& guest : editor.VmsOn(node)) {
      if (guest.vm.needs && IsInAny(ClaimOf(editor, guest), {group}))
        members.push_back(std::move(guest));
    }
  }
  return members;
}

uint32_t ComputeAllowance(const Editor& editor, GroupTable::GroupId group) {
  const absl::string_view name = editor.state().ledger().groups().name(group);
  const stored::Policy& budget = BudgetOf(editor, name);
  if (!budget.has_max_unavailable()) return UINT32_MAX;
  const Disruptions count = CountDisruptions(editor, name);
  return static_cast<uint32_t>(
      std::max<int64_t>(budget.max_unavailable() - count.in_progress - count.lasting, 0));
}

bool IsBudgetExhausted(const Editor& editor, GroupTable::GroupId group) {
  const absl::string_view name = editor.state().ledger().groups().name(group);
  const stored::Policy& budget = BudgetOf(editor, name);
  return budget.has_max_unavailable() &&
         CountDisruptions(editor, name).lasting >= budget.max_unavailable();
}

std::optional<Blocker> CheckBudgets(const Editor& editor, const PlacedVmRecord& guest) {
  std::optional<Blocker> worst;
  if (guest.record.observed() != stored::VM_RUNNING || IsPaused(guest.record)) return worst;
  for (const std::string& name : GroupNamesOf(guest.vm)) {
    const stored::Policy& budget = BudgetOf(editor, name);
    if (!budget.has_max_unavailable()) continue;
    const Disruptions count = CountDisruptions(editor, name);
    if (count.in_progress + count.lasting < budget.max_unavailable()) continue;
    editor.agenda().WaitFor(GroupTopic(name));
    editor.agenda().WaitFor(kAnyNodeTopic);
    Blocker blocker = BlockedBy(guest.record, "the disruption budget of group \"", name,
                                "\" is used up: ", count.in_progress + count.lasting,
                                " unavailable, ", budget.max_unavailable(), " allowed");
    blocker.is_blocked = count.lasting >= budget.max_unavailable();
    KeepWorst(worst, std::move(blocker));
  }
  return worst;
}

}  // namespace blixard::scheduler::lifecycle
