#include "scheduler/replicated/lifecycle/operations.h"

#include <optional>
#include <set>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/lifecycle/admission.h"
#include "scheduler/replicated/lifecycle/drain.h"
#include "scheduler/replicated/lifecycle/migration.h"
#include "scheduler/replicated/lifecycle/nodes.h"
#include "scheduler/replicated/lifecycle/pending_requests.h"
#include "scheduler/replicated/lifecycle/plan_execution.h"
#include "scheduler/replicated/lifecycle/preemption.h"
#include "scheduler/replicated/lifecycle/recovery.h"
#include "scheduler/replicated/lifecycle/reservations.h"
#include "scheduler/replicated/lifecycle/vm_requests.h"

namespace blixard::scheduler::lifecycle {
namespace {

using stored::Operation;

constexpr int kMaxOperationsPerPass = 256;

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

void Expire(Editor& editor) {
  const IdIndex<uint64_t>& deadlines = editor.index().deadlines;
  while (!deadlines.empty() && !editor.IsFull()) {
    const auto [deadline, id] = *deadlines.begin();
    // Log time has whole seconds, so waiting for the next one never cuts a deadline short.
    if (deadline >= editor.now()) return editor.WakeAt(deadline + 1);
    const Operation& operation = editor.table().operation(id);
    if (operation.kind() == Operation::RESERVE) {
      EndRequest(editor, id, Operation::SUCCEEDED, "the reservation expired");
    } else {
      EndRequest(editor, id, Operation::FAILED,
                 absl::StrCat("the deadline passed: ", operation.reason()));
    }
  }
}

// Resumes where the previous pass stopped, so that every operation gets its turn.
void AdvanceActive(Editor& editor) {
  const std::set<uint64_t>& active = editor.index().active;
  LeaderCaches& caches = editor.caches();
  if (!caches.next_operation) return;
  for (int count = 0; count < kMaxOperationsPerPass && !editor.IsFull(); ++count) {
    const auto next = active.lower_bound(*caches.next_operation);
    if (next == active.end()) return caches.next_operation.reset();
    caches.next_operation = *next + 1;
    AdvanceOperation(editor, *next);
  }
}

}  // namespace

void AdvanceOperation(Editor& editor, uint64_t id) {
  if (editor.caches().preemptors.contains(id)) return AdvancePreemption(editor, id);
  if (!editor.index().active.contains(id)) return;
  const Operation& operation = editor.table().operation(id);
  if (operation.state() == Operation::CANCELLING) return AwaitMigrations(editor, id);
  switch (operation.kind()) {
    case Operation::DRAIN:
      return AdvanceDrain(editor, id);
    case Operation::REBALANCE:
      return AdvancePlan(editor, id);
    case Operation::RECOVER:
      return AdvanceRecovery(editor, id);
    case Operation::RESERVE:
      return AdvanceReservation(editor, id);
    default:
      return AwaitMigrations(editor, id);
  }
}

void CancelOperation(Editor& editor, uint64_t id) {
  if (editor.table().Has(RecordKind::kSubmission, id))
    return EndRequest(editor, id, Operation::CANCELLED);
  DropMoves(editor, id, editor.table().operation(id).end_move());
  Update(editor, id, [](Operation& operation) { operation.set_state(Operation::CANCELLING); });
}

// Recovery goes before the queue, since both compete for capacity.
void Reconcile(Editor& editor) {
  LeaderCaches& caches = editor.caches();
  if (caches.wake_at <= editor.now() && !caches.next_operation) {
    caches.wake_at = LeaderCaches::kNever;
    caches.next_operation = 0;
    AdvanceFences(editor);
    RestartFailedVms(editor);
    Expire(editor);
    for (const uint64_t id : std::set(caches.preemptors)) {
      if (!editor.IsFull()) AdvancePreemption(editor, id);
    }
  }
  AdvanceActive(editor);
  AdvanceQueue(editor);
}

}  // namespace blixard::scheduler::lifecycle
