#include "scheduler/replicated/lifecycle/migration.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "scheduler/replicated/lifecycle/disruption.h"
#include "scheduler/replicated/lifecycle/holds.h"
#include "scheduler/replicated/lifecycle/vm_states.h"
#include "scheduler/replicated/store/lifecycle_booking.h"

namespace blixard::scheduler::lifecycle {
namespace {

using stored::Migration;

NodeId TargetOf(const Guest& guest) { return NodeId{guest.record.migration().target()}; }

// The end whose report the current phase needs.
NodeId AwaitedEnd(const Guest& guest) {
  const Migration::Phase phase = guest.record.migration().phase();
  return phase == Migration::PREPARE || phase == Migration::SETTLE_TARGET ? TargetOf(guest)
                                                                          : guest.vm.node;
}

void Enter(Editor& editor, Guest& guest, Migration::Phase phase) {
  guest.record.mutable_migration()->set_phase(phase);
  guest.record.set_generation(guest.record.generation() + 1);
  editor.Put(guest);
}

// Releases the target's hold, and returns it.
Holding EndMigration(Editor& editor, Guest& guest) {
  const uint64_t hold = guest.record.migration().hold();
  const Holding target = HoldingOf(editor.table().hold(hold));
  editor.Erase(RecordKind::kHold, hold);
  guest.record.clear_migration();
  return target;
}

void Complete(Editor& editor, Guest& guest) {
  const Migration migration = guest.record.migration();
  const uint32_t source = guest.record.node();
  const bool is_cold = IsAtRest(guest.record) || !IsMigrating(guest.record);
  Rehome(editor, guest, EndMigration(editor, guest),
         migration.runs_at_source() ? Copy::kMayRun : Copy::kDown);
  Reassign(is_cold ? Presently::kDown : Presently::kRunning, guest.record);
  Update(editor, migration.operation(), [&](stored::Operation& operation) {
    operation.set_done(operation.done() + 1);
    if (operation.kind() == stored::Operation::REBALANCE) guest.record.set_rebalanced_from(source);
  });
  editor.Put(guest);
}

// The VM stays at its source. The target is known not to run it.
void RollBack(Editor& editor, Guest& guest) {
  stored::VmRecord& record = guest.record;
  const Migration migration = record.migration();
  const Holding target = EndMigration(editor, guest);
  if (record.message().empty()) SetMessage("the migration failed", record);
  if (migration.phase() != Migration::QUEUED) {
    Terminate(editor, guest, target, Copy::kDown);
    if (migration.runs_at_source()) {
      Reassign(IsAtRest(record) ? Presently::kDown : Presently::kRunning, record);
    } else {
      MarkFailed(editor.table(), editor.now(), record);
    }
  }
  if (record.failed_operation() != migration.operation()) record.clear_failed_migrations();
  record.set_migrate_after(editor.now() +
                           BackoffSeconds(editor.table(), record.failed_migrations()));
  record.set_failed_migrations(record.failed_migrations() + 1);
  record.set_failed_operation(migration.operation());
  record.set_failed_target(migration.target());
  editor.Put(guest);
  Update(editor, migration.operation(), [&](stored::Operation& operation) {
    operation.set_failed(operation.failed() + 1);
    operation.set_last_error(absl::StrCat("VM \"", record.name(), "\": ", record.message()));
  });
}

void Abort(Editor& editor, Guest& guest, absl::string_view why) {
  const Migration::Phase phase = guest.record.migration().phase();
  if (phase > Migration::TRANSFER) return;
  SetMessage(why, guest.record);
  if (phase == Migration::TRANSFER) return Enter(editor, guest, Migration::SETTLE_SOURCE);
  // The source was never told to send, so neither end has to answer.
  guest.record.mutable_migration()->set_runs_at_source(true);
  RollBack(editor, guest);
}

// Applies the awaited end's final answer: running or stopped.
void Settle(Editor& editor, Guest& guest, stored::VmState state) {
  const bool is_running = state == stored::VM_RUNNING;
  if (guest.record.migration().phase() == Migration::SETTLE_TARGET) {
    return is_running ? Complete(editor, guest) : RollBack(editor, guest);
  }
  guest.record.mutable_migration()->set_runs_at_source(is_running);
  Enter(editor, guest, Migration::SETTLE_TARGET);
}

// An owner moves even a stopped VM by hand, since it may have local disks.
bool MovesAtOnce(const LifecycleTable& table, const Guest& guest, NodeId target) {
  const stored::NodeRecord& source = table.node(guest.vm.node);
  return IsDown(table, guest.record) &&
         (source.fenced() || HasAgent(source) || HasAgent(table.node(target)));
}

std::optional<Blocker> Start(Editor& editor, Guest& guest) {
  const LifecycleTable& table = editor.table();
  const NodeId target = TargetOf(guest);
  std::optional<Blocker> blocker = CheckStart(editor, guest, target);
  // An explicit migration is the operator's way past a budget.
  if (!blocker &&
      table.operation(guest.record.migration().operation()).kind() != stored::Operation::MIGRATE) {
    blocker = CheckBudgets(editor, guest);
  }
  if (blocker) return blocker;
  if (MovesAtOnce(table, guest, target)) {
    Complete(editor, guest);
    return std::nullopt;
  }
  if (FindTermination(editor, guest.id(), target) != 0) {
    return WaitingFor(guest.record, editor.Describe(target), " to remove an earlier copy");
  }
  if (HasAgent(table.node(guest.vm.node))) {
    guest.record.mutable_migration()->set_deadline(editor.now() +
                                                   table.settings().migration_timeout_seconds());
  }
  guest.record.clear_message();
  Enter(editor, guest, HasAgent(table.node(target)) ? Migration::PREPARE : Migration::TRANSFER);
  return std::nullopt;
}

// Cancelling must not split an affinity group, so its members finish moving. Each can still be
// aborted.
bool IsCancelled(const Editor& editor, const Migration& migration) {
  const stored::Operation& operation = editor.table().operation(migration.operation());
  return operation.state() == stored::Operation::CANCELLING && !migration.follows_unit();
}

std::optional<std::string> FindReasonToAbort(const Editor& editor, const Guest& guest) {
  const Migration& migration = guest.record.migration();
  const NodeId target = TargetOf(guest);
  if (migration.phase() > Migration::TRANSFER) return std::nullopt;
  if (IsCancelled(editor, migration)) return "the migration was cancelled";
  if (migration.deadline() != 0 && editor.now() >= migration.deadline())
    return "the migration timed out";
  if (editor.fleet().is_unavailable(target)) return editor.Describe(target) + " became unavailable";
  if (IsMigrating(guest.record)) {
    if (editor.table().node(guest.vm.node).fenced())
      return editor.Describe(guest.vm.node) + " was fenced";
  } else if (editor.fleet().room(Fleet::RowOf(target)).cordoned) {
    return editor.Describe(target) + " was cordoned";
  }
  return std::nullopt;
}

// A fenced node that has joined again could have received the guest since, so it must answer.
bool IsOff(const stored::NodeRecord& node) {
  return node.fenced() && node.incarnation() == node.fenced_incarnation();
}

Blocker DescribeWait(const Editor& editor, const Guest& guest) {
  const NodeId end = AwaitedEnd(guest);
  const stored::NodeRecord& node = editor.table().node(end);
  if (!HasAgent(node)) {
    return WaitingFor(guest.record, "the owner to confirm or abort the migration to ",
                      editor.Describe(TargetOf(guest)));
  }
  if (node.silent()) {
    return BlockedBy(guest.record, editor.Describe(end),
                     " is silent; the migration's outcome needs its report or a fence");
  }
  return WaitingFor(guest.record, "the migration to ", editor.Describe(TargetOf(guest)));
}

std::optional<Blocker> Advance(Editor& editor, Guest guest) {
  const stored::VmRecord& record = guest.record;
  if (const std::optional<std::string> why = FindReasonToAbort(editor, guest))
    Abort(editor, guest, *why);
  if (record.has_migration() && !IsMigrating(record)) {
    if (std::optional<Blocker> blocker = Start(editor, guest)) return blocker;
  }
  while (record.migration().phase() > Migration::TRANSFER &&
         IsOff(editor.table().node(AwaitedEnd(guest)))) {
    Settle(editor, guest, stored::VM_STOPPED);
  }
  if (!record.has_migration()) return std::nullopt;
  if (record.migration().deadline() > editor.now()) editor.WakeAt(record.migration().deadline());
  return DescribeWait(editor, guest);
}

}  // namespace

void QueueMigrations(Editor& editor, uint64_t operation, Unit unit) {
  for (auto& [guest, target] : unit.movers) {
    Migration& migration = *guest.record.mutable_migration();
    migration.set_operation(operation);
    migration.set_hold(editor.NextId());
    migration.set_target(static_cast<uint32_t>(target.node));
    migration.set_follows_unit(unit.movers.size() > 1);
    editor.Put(migration.hold(), MakeHold(editor, stored::Hold::MIGRATION, guest, target));
    editor.Put(guest);
  }
  for (Mover& mover : unit.movers) {
    if (!editor.IsFull()) Advance(editor, std::move(mover.guest));
  }
}

std::optional<Blocker> AdvanceMigrations(Editor& editor, uint64_t operation) {
  std::optional<Blocker> worst;
  for (const uint64_t vm : IdsOf(editor.index().migrations_by_operation, operation)) {
    if (editor.IsFull()) break;
    KeepWorst(worst, Advance(editor, editor.GuestWithRecord(vm)));
  }
  return worst;
}

size_t CountMigrations(const Editor& editor, uint64_t operation) {
  return IdsOf(editor.index().migrations_by_operation, operation).size();
}

std::optional<Blocker> CheckStart(const Editor& editor, const Guest& guest, NodeId target) {
  const LifecycleTable& table = editor.table();
  const stored::VmRecord& record = guest.record;
  if (table.is_restoring())
    return BlockedBy(record, "not all nodes have reported or been fenced since the restore");
  if (const NodeId stray = FindStrayCopy(table, guest.id()); stray != kNoNode) {
    return BlockedBy(record, editor.Describe(stray), " runs a copy without an assignment");
  }
  if (MovesAtOnce(table, guest, target)) return std::nullopt;
  if (table.node(guest.vm.node).silent()) {
    return BlockedBy(record, editor.Describe(guest.vm.node),
                     " is silent; fence it to restart its VMs elsewhere");
  }
  if (record.observed() != stored::VM_RUNNING && !IsDown(table, record)) {
    if (record.message().empty() || record.failures() > 0)
      return WaitingFor(record, "its start or stop to be confirmed");
    return BlockedBy(record, "its start or stop is not confirmed: ", record.message());
  }
  const IdIndex<NodeId>& transfers = editor.index().transfers_by_node;
  if (transfers.size() / 2 >= table.settings().migrations_per_cluster())
    return WaitingFor(record, "a migration slot in the cluster");
  for (const NodeId end : {guest.vm.node, target}) {
    if (IdsOf(transfers, end).size() >= table.settings().migrations_per_node()) {
      return WaitingFor(record, "a migration slot on ", editor.Describe(end));
    }
  }
  return std::nullopt;
}

void ReportMigration(Editor& editor, Guest guest, NodeId node, stored::VmState state) {
  const Migration::Phase phase = guest.record.migration().phase();
  const bool is_awaited = node == AwaitedEnd(guest);
  if (phase > Migration::TRANSFER) {
    if (is_awaited && (state == stored::VM_RUNNING || state == stored::VM_STOPPED))
      Settle(editor, guest, state);
  } else if (state == stored::VM_FAILED) {
    Abort(editor, guest,
          absl::StrCat("the migration failed on ", editor.Describe(node), ": ",
                       guest.record.message()));
  } else if (is_awaited && phase == Migration::PREPARE) {
    if (state == stored::VM_MIGRATING) Enter(editor, guest, Migration::TRANSFER);
  } else if (is_awaited && state == stored::VM_STOPPED) {
    Settle(editor, guest, state);
  }
}

Result ConfirmMigration(Editor& editor, Guest guest,
                        const stored::LifecycleRequest::Confirm& confirm) {
  const auto is_owners_turn = [&] {
    return guest.record.migration().phase() >= Migration::TRANSFER &&
           (confirm.force() || !HasAgent(editor.table().node(AwaitedEnd(guest))));
  };
  const uint64_t operation = guest.record.migration().operation();
  if (confirm.failed()) {
    Abort(editor, guest,
          confirm.message().empty() ? "the migration was aborted" : confirm.message());
  } else if (!is_owners_turn()) {
    return Refuse(
        OutcomeCode::kUnsuitable, "the migration of VM \"", guest.record.name(), "\" ",
        IsMigrating(guest.record) ? "is waiting for a node's agent" : "has not started yet");
  }
  while (is_owners_turn()) {
    const bool has_guest = (AwaitedEnd(guest) == guest.vm.node) == confirm.failed();
    Settle(editor, guest, has_guest ? stored::VM_RUNNING : stored::VM_STOPPED);
  }
  return {.id = operation};
}

}  // namespace blixard::scheduler::lifecycle
