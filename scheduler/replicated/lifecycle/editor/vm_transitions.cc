#include "scheduler/replicated/lifecycle/editor/vm_transitions.h"

#include "scheduler/replicated/lifecycle/editor/vm_states.h"

namespace blixard::scheduler::lifecycle {
namespace {

bool IsNextPhase(const stored::VmRecord& before, const stored::VmRecord& after) {
  using stored::Migration;
  const Migration::Phase from = before.migration().phase();
  const Migration::Phase to = after.migration().phase();
  if (!before.has_migration()) return to == Migration::QUEUED;
  if (!after.has_migration()) return from < Migration::TRANSFER || from == Migration::SETTLE_TARGET;
  const bool may_skip = from == Migration::QUEUED || from == Migration::TRANSFER;
  return to >= from && to - from <= (may_skip ? 2 : 1);
}

bool IsNewOrder(const stored::VmRecord& before, const stored::VmRecord& after) {
  if (after.node() != before.node() || after.migration().phase() != before.migration().phase())
    return true;
  const bool is_managed = before.unconfirmed() != stored::VmRecord::UNMANAGED;
  if (is_managed && !IsMigrating(after) && IsOrderedToRun(after) && !IsOrderedToRun(before))
    return true;
  if (after.observed() == before.observed()) return false;
  if (after.observed() == stored::VM_RUNNING) return IsAtRest(before);
  return after.observed() != stored::VM_STOPPED || ShouldRun(after);
}

bool IsMigratingVictim(const stored::VmRecord& vm) {
  return vm.has_migration() && vm.preempted_by() != 0;
}

}  // namespace

absl::string_view CheckTransition(const LifecycleTable& table, const stored::VmRecord& before,
                                  const stored::VmRecord& after) {
  if (after.name() != before.name() || after.tenant() != before.tenant())
    return "its name and tenant must not change";
  // A node ignores an order that is older than one it has seen.
  if (after.generation() < before.generation()) return "its generation must not fall";
  // A report on the old order would count for the new one.
  if (after.generation() == before.generation() && IsNewOrder(before, after))
    return "a new order needs a new generation";
  if (!IsNextPhase(before, after)) return "its migration must pass through the phases in order";
  if (before.has_migration() && after.has_migration() &&
      after.migration().target() != before.migration().target())
    return "the target of its migration must not change";
  if (after.down_generation() != before.down_generation() &&
      (after.down_generation() != GenerationOf(table, before) || IsOrderedToRun(before) ||
       IsMigrating(before) || !IsAtRest(after)))
    return "only a report on an order to stop confirms that it is down";
  if (IsMigratingVictim(after) && !IsMigratingVictim(before))
    return "it cannot be both migrated and preempted";
  return "";
}

absl::string_view CheckDeparture(const LifecycleTable& table, const stored::VmRecord& vm,
                                 NodeId target) {
  if (IsMigrating(vm)) {
    const bool has_arrived = vm.migration().phase() == stored::Migration::SETTLE_TARGET &&
                             NodeId{vm.migration().target()} == target;
    return has_arrived ? "" : "it must stay on its node until its migration has settled";
  }
  const bool accepts_risk =
      vm.options().restart_without_fence() && table.node(NodeId{vm.node()}).silent();
  return IsDown(table, vm) || accepts_risk ? "" : "it must stay on its node while it may run there";
}

}  // namespace blixard::scheduler::lifecycle
