#include "scheduler/replicated/lifecycle/controllers/operations.h"

#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/lifecycle/controllers/deletion.h"
#include "scheduler/replicated/lifecycle/controllers/drain.h"
#include "scheduler/replicated/lifecycle/controllers/evacuation.h"
#include "scheduler/replicated/lifecycle/controllers/maintenance.h"
#include "scheduler/replicated/lifecycle/controllers/migration.h"
#include "scheduler/replicated/lifecycle/controllers/pending_requests.h"
#include "scheduler/replicated/lifecycle/controllers/plan_execution.h"
#include "scheduler/replicated/lifecycle/controllers/preemption.h"
#include "scheduler/replicated/lifecycle/controllers/recovery.h"
#include "scheduler/replicated/lifecycle/controllers/reservations.h"
#include "scheduler/replicated/lifecycle/editor/progress.h"
#include "scheduler/replicated/lifecycle/planning/next_step.h"

namespace blixard::scheduler::lifecycle {
namespace {

using stored::Operation;

// Never on the agenda; it only identifies a suspension.
Task ExpiryOf(uint64_t request) { return {.tier = Tier::kStatus, .operation = request}; }

void Expire(Editor& editor, uint64_t id) {
  const Operation& operation = editor.table().operation(id);
  if (operation.kind() == Operation::RESERVE)
    return EndRequest(editor, id, Operation::SUCCEEDED, "the reservation expired");
  EndRequest(editor, id, Operation::FAILED,
             absl::StrCat("the deadline passed: ", operation.reason()));
}

// For operations that start no further migrations.
void AwaitMigrations(Editor& editor, uint64_t id) {
  const std::optional<Blocker> waiting = AdvanceMigrations(editor, id);
  if (CountMigrations(editor, id) > 0) return SetBlocker(editor, id, waiting);
  const Operation& operation = editor.table().operation(id);
  if (operation.kind() == Operation::MIGRATE && operation.failed() == 0)
    return Finish(editor, id, Operation::SUCCEEDED);
  if (operation.state() == Operation::CANCELLING) return Finish(editor, id, Operation::CANCELLED);
  Finish(editor, id, Operation::FAILED, operation.last_error());
}

}  // namespace

void AdvanceOperation(Editor& editor, const Task& task) {
  const uint64_t id = task.operation;
  const Operation& operation = editor.table().operation(id);
  if (operation.kind() == Operation::PLACE) return WatchNomination(editor, id);
  const bool is_active = editor.index().active.contains(id);
  if (is_active && operation.kind() == Operation::MAINTAIN) return AdvanceMaintenance(editor, id);
  if (!is_active || operation.state() == Operation::CANCELLING) {
    EndEvacuation(editor, id);
    if (is_active && task.id == 0 && task.tier != Tier::kStatus) AwaitMigrations(editor, id);
    return;
  }
  const bool is_drain = operation.kind() == Operation::DRAIN;
  if (task.id != 0) return EvacuateVm(editor, task, is_drain ? DrainVm : RecoverVm);
  if (task.tier == Tier::kStatus) return (is_drain ? SumUpDrain : SumUpRecovery)(editor, id);
  switch (operation.kind()) {
    case Operation::DRAIN:
      return AdvanceDrain(editor, id);
    case Operation::REBALANCE:
      return AdvancePlan(editor, id);
    case Operation::RECOVER:
      return AdvanceRecovery(editor, id);
    case Operation::RESERVE:
      return AdvanceReservation(editor, id);
    case Operation::DELETE:
      return AdvanceDeletion(editor, id);
    default:
      return AwaitMigrations(editor, id);
  }
}

void SetBlocker(Editor& editor, uint64_t id, const std::optional<Blocker>& blocker) {
  const Blocker shown = blocker.value_or(Blocker{.is_blocked = false});
  const std::string reason = ExplainBlocker(editor, shown, id);
  Update(editor, id, [&](stored::Operation& operation) {
    operation.set_blocked_tenant(shown.tenant);
    operation.set_blocked_vm(shown.vm);
    operation.set_reason(reason);
    operation.set_blocked(shown.is_blocked);
  });
}

void CancelOperation(Editor& editor, uint64_t id) {
  if (editor.table().Has(RecordKind::kSubmission, id))
    return EndRequest(editor, id, Operation::CANCELLED);
  EndPreemption(editor, id);
  DropMoves(editor, id, editor.table().operation(id).end_move());
  MarkCancelling(editor, id);
}

// Log time has whole seconds, so waiting for the next one never cuts a deadline short.
uint64_t FindExpiredRequest(const LifecycleIndexes& index, const ControllerState& controller_state,
                            uint64_t now) {
  for (const auto& [deadline, id] : index.deadlines) {
    if (deadline >= now) break;
    if (controller_state.SuspendedUntil(ExpiryOf(id)) <= now) return id;
  }
  return 0;
}

void ExpireRequests(Editor& editor) {
  while (const uint64_t id =
             FindExpiredRequest(editor.index(), editor.controller_state(), editor.now())) {
    if (editor.IsFull() || editor.controller_state().is_outdated) return;
    editor.RunTask(ExpiryOf(id), [&] { Expire(editor, id); });
  }
}

}  // namespace blixard::scheduler::lifecycle
