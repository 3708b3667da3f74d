#include "scheduler/replicated/lifecycle/units.h"

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "scheduler/operations/relocation.h"
#include "scheduler/operations/ties.h"
#include "scheduler/replicated/lifecycle/disruption.h"

namespace blixard::scheduler::lifecycle {
namespace {

// The VM comes first. Stops once there are more than kMaxUnitVms.
std::vector<Mover> FindClosure(const Editor& editor, const Mover& first) {
  std::vector<Mover> closure = {first};
  std::set<uint64_t> seen_vms = {first.guest.id()};
  std::set<GroupTable::GroupId> seen_groups;
  for (size_t i = 0; i < closure.size() && closure.size() <= kMaxUnitVms; ++i) {
    for (const GroupTable::GroupId group :
         FindTyingGroups(editor.state().ledger().groups(), ClaimOf(editor, closure[i].guest))) {
      if (!seen_groups.insert(group).second) continue;
      for (Guest& member : ListMembers(editor, group)) {
        if (seen_vms.insert(member.id()).second) closure.push_back({.guest = std::move(member)});
      }
    }
  }
  return closure;
}

}  // namespace

std::optional<Blocker> CheckMovable(const stored::VmRecord& vm) {
  if (vm.has_migration())
    return WaitingFor(vm, "its migration in operation ", vm.migration().operation());
  if (vm.preempted_by() != 0)
    return WaitingFor(vm, "its preemption by operation ", vm.preempted_by());
  if (vm.options().pinned()) return BlockedBy(vm, "the VM is pinned");
  return std::nullopt;
}

Unit PlanUnit(const Editor& editor, std::vector<Mover> movers) {
  std::vector<DecodedVm> specs;
  std::vector<VmToMove> unit;
  for (const auto& [guest, target] : movers) {
    if (std::optional<Blocker> blocker = CheckMovable(guest.record))
      return {.blocker = std::move(blocker)};
    const DecodedVm& spec = specs.emplace_back(guest.vm.resources, guest.vm.needs);
    const Claim claim =
        editor.state().ledger().Resolve(spec.For(guest.record.tenant(), guest.vm.until)).value();
    unit.push_back({.vm = {.id = unit.size(), .claim = claim, .holding = guest.vm.holding()},
                    .target = target});
  }
  const Relocation relocation = PlanRelocation(editor.state().engine(), unit);
  if (relocation.blocked) {
    const auto& [guest, target] = movers[relocation.blocked->vm];
    const std::string where = target.node == kNoNode
                                  ? "no other node fits"
                                  : editor.Describe(target.node) + " does not fit";
    return {.blocker =
                BlockedBy(guest.record, where, ": ", DescribeMisfit(relocation.blocked->misfit))};
  }
  for (const Move& move : relocation.moves) movers[move.vm].target = move.to;
  return {.movers = std::move(movers)};
}

Unit PlanMove(const Editor& editor, const Guest& guest, NodeId target) {
  const Mover mover = {.guest = guest, .target = {.node = target}};
  Unit alone = PlanUnit(editor, {mover});
  if (!alone.blocker || CheckMovable(guest.record)) return alone;
  std::vector<Mover> closure = FindClosure(editor, mover);
  if (closure.size() == 1) return alone;
  if (closure.size() > kMaxUnitVms) {
    return {.blocker = BlockedBy(guest.record, "affinity ties it to more than ", kMaxUnitVms,
                                 " VMs, which cannot move at once")};
  }
  return PlanUnit(editor, std::move(closure));
}

}  // namespace blixard::scheduler::lifecycle
