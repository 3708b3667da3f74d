#include "scheduler/replicated/lifecycle/editor/move_blocker.h"

#include <optional>
#include <string>

#include "scheduler/replicated/lifecycle/editor/disks.h"
#include "scheduler/replicated/lifecycle/editor/unconfirmed.h"
#include "scheduler/replicated/lifecycle/editor/vm_states.h"

namespace blixard::scheduler::lifecycle {
namespace {

// Whether the guest boots at the target, and so takes no state along.
bool MovesCold(const stored::VmRecord& vm, const MoveRules& rules) {
  return IsAtRest(vm) || rules.Restarts(vm) || rules.reason == PlacementReason::kRecovery ||
         rules.reason == PlacementReason::kPreempted;
}

std::optional<Blocker> FindPassingBlocker(const PlannedState& state, const VmRef& vm,
                                          const MoveRules& rules) {
  const stored::VmRecord& record = *vm.record;
  const bool is_forecast = rules.stage == MoveRules::Stage::kForecast;
  // A recovery waits for these to end, whereas a rebalancing plan would be outdated by then.
  if (is_forecast && rules.reason == PlacementReason::kRecovery) return std::nullopt;
  if (record.has_migration() && rules.stage != MoveRules::Stage::kQueued)
    return WaitingFor(record, "its migration in operation ", record.migration().operation());
  if (record.preempted_by() != 0)
    return WaitingFor(record, "its preemption by operation ", record.preempted_by());
  if (!is_forecast) return std::nullopt;
  if (state.ledger().fleet().is_unavailable(vm.node))
    return WaitingFor(record, "its node to be available");
  // The guest would move with a size that the plan does not know.
  if (!IdsOf(state.lifecycle().index().shrinks_by_vm, vm.id).empty())
    return WaitingFor(record, "a restart with its new size");
  return std::nullopt;
}

}  // namespace

bool MoveRules::Restarts(const stored::VmRecord& vm) const {
  if (stage == Stage::kQueued) return vm.migration().restarts();
  return reason == PlacementReason::kDrain && !IsAtRest(vm) &&
         (vm.options().eviction() == stored::EVICTION_RESTART || NodeId{vm.node()} == restarts_on);
}

// A guest that is starting will run by the time that a forecast comes true.
bool MoveRules::IsLive(const stored::VmRecord& vm) const {
  return !MovesCold(vm, *this) &&
         (vm.observed() == stored::VM_RUNNING || stage == Stage::kForecast);
}

std::optional<Blocker> FindMoveBlocker(const PlannedState& state, const VmRef& vm,
                                       const MoveRules& rules) {
  if (std::optional<Blocker> passing = FindPassingBlocker(state, vm, rules)) return passing;
  const LifecycleTable& table = state.lifecycle();
  const stored::VmRecord& record = *vm.record;
  if (IsUnconfirmed(record)) return BlockedBy(record, kUnconfirmedBlocker);
  const Fleet& fleet = state.ledger().fleet();
  const bool has_local_disks = HasLocalDisks(table, fleet, vm);
  if (has_local_disks && vm.id != rules.moved_disks) {
    return WithCause({Cause::kLocalDisks},
                     BlockedBy(record, ExplainLocalDisks(fleet, table.disks(vm.id))));
  }
  if (record.options().pinned())
    return WithCause({Cause::kPinned}, BlockedBy(record, "the VM is pinned"));
  if (IsBlocked(record) ||
      (IsTiedToNode(record) && (MovesCold(record, rules) || IsDown(table, record))))
    return BlockedBy(record, ExplainTie(record));
  if (!rules.IsLive(record)) return std::nullopt;
  if (has_local_disks && HasAgent(table.node(vm.node)))
    return BlockedBy(record, "it has local disks, and is running");
  if (const std::string& why = record.status().migration_blocker(); !why.empty())
    return WithCause({Cause::kNoLiveMigration}, BlockedBy(record, "it cannot migrate live: ", why));
  if (rules.reason != PlacementReason::kMigrate &&
      record.options().eviction() != stored::EVICTION_MIGRATE)
    return BlockedBy(record, "its eviction strategy is not to migrate");
  return std::nullopt;
}

}  // namespace blixard::scheduler::lifecycle
