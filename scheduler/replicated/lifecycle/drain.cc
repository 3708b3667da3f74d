#include "scheduler/replicated/lifecycle/drain.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/format/updates.h"
#include "scheduler/replicated/lifecycle/disruption.h"
#include "scheduler/replicated/lifecycle/migration.h"

namespace blixard::scheduler::lifecycle {
namespace {

OutcomeCode Cordon(const CommandContext& context) {
  std::string body;
  EncodeNodeUpdate({.cordoned = true}, body);
  const Request request = {
      .op = RequestOp::kUpdateNode, .name = context.request.name, .body = body};
  return commands::UpdateNode(
      {request, context.state, context.decision, context.batch, context.is_cancelled});
}

// Uses `avoided` only if nothing else fits.
Unit PlanAvoiding(const Editor& editor, const Guest& guest, NodeId avoided) {
  if (editor.fleet().Contains(avoided) && !editor.fleet().is_unavailable(avoided)) {
    editor.state().ledger().SetUnavailable(avoided, true);
    Unit unit = PlanMove(editor, guest, kNoNode);
    editor.state().ledger().SetUnavailable(avoided, false);
    if (!unit.blocker) return unit;
  }
  return PlanMove(editor, guest, kNoNode);
}

std::optional<Blocker> Evict(Editor& editor, uint64_t operation, const Guest& guest) {
  const stored::VmRecord& record = guest.record;
  if (std::optional<Blocker> blocker = CheckMovable(record)) return blocker;
  const bool has_failed = record.failed_operation() == operation;
  if (has_failed && record.migrate_after() > editor.now()) {
    editor.WakeAt(record.migrate_after());
    Blocker blocker = WaitingFor(record, "a retry after ", record.failed_migrations(),
                                 " failed migration(s): ", record.message());
    blocker.is_blocked = record.failed_migrations() >= 3;
    return blocker;
  }
  if (std::optional<Blocker> blocker = CheckStart(editor, guest, kNoNode)) return blocker;
  if (std::optional<Blocker> blocker = CheckBudgets(editor, guest)) return blocker;
  Unit unit = PlanAvoiding(editor, guest, has_failed ? NodeId{record.failed_target()} : kNoNode);
  if (unit.blocker) return unit.blocker;
  // One member that cannot follow would leave the group split.
  for (const Mover& mover : unit.movers) {
    std::optional<Blocker> blocker = CheckStart(editor, mover.guest, kNoNode);
    KeepWorst(blocker, CheckBudgets(editor, mover.guest));
    if (blocker && blocker->is_blocked) return blocker;
  }
  QueueMigrations(editor, operation, std::move(unit));
  return std::nullopt;
}

// A guest may also be arriving, terminating or unknown.
std::optional<Blocker> FindOtherGuest(const Editor& editor, NodeId node) {
  const stored::NodeRecord& record = editor.table().node(node);
  for (const uint64_t id : IdsOf(editor.index().holds_by_node, node)) {
    const stored::Hold& hold = editor.table().hold(id);
    if (hold.vm() == 0 || !IsBooked(hold)) continue;
    return Blocker{.tenant = hold.tenant(),
                   .vm = hold.name(),
                   .reason = hold.kind() == stored::Hold::MIGRATION
                                 ? "waiting for its migration to this node to end"
                                 : "waiting for the node to report that the guest has stopped",
                   .is_blocked = record.silent()};
  }
  if (record.awaits_report())
    return Blocker{.reason = "the node has not reported since the restore"};
  if (record.unknown_vms().empty()) return std::nullopt;
  return Blocker{
      .reason = absl::StrCat("the node runs an unknown guest with VM ID ", record.unknown_vms(0))};
}

}  // namespace

Result StartDrain(Editor& editor, NodeId node) {
  uint64_t id = FindOperation(editor, stored::Operation::DRAIN, node);
  if (Result limit = CheckOperationLimit(editor); id == 0 && !limit.ok()) return limit;
  if (const OutcomeCode code = Cordon(editor.context()); code != OutcomeCode::kOk)
    return Refuse(code, "cannot cordon ", editor.Describe(node));
  if (id != 0) return {.id = id};
  stored::Operation operation =
      NewOperation(editor, stored::Operation::DRAIN, editor.fleet().name(node));
  operation.set_node(static_cast<uint32_t>(node));
  id = editor.NextId();
  editor.Put(id, operation);
  return {.id = id};
}

void AdvanceDrain(Editor& editor, uint64_t id) {
  const NodeId node{editor.table().operation(id).node()};
  AdvanceMigrations(editor, id);
  // The largest VMs go first, while the most destinations are left.
  std::vector<Guest> guests = editor.GuestsOn(node);
  std::ranges::stable_sort(guests, std::greater(),
                           [](const Guest& each) { return each.vm.resources.memory_mib; });
  std::optional<Blocker> worst;
  for (const Guest& listed : guests) {
    if (editor.IsFull()) return;
    const Guest guest =
        editor.FindGuest(listed.key()).value();  // an earlier unit may have included it
    if (guest.vm.node == node) KeepWorst(worst, Evict(editor, id, guest));
  }
  KeepWorst(worst, FindOtherGuest(editor, node));
  // The drain counts as blocked only once nothing else moves.
  if (std::optional<Blocker> moving = AdvanceMigrations(editor, id)) worst = std::move(moving);
  size_t left = CountMigrations(editor, id);
  for (const Guest& guest : editor.GuestsOn(node))
    left += guest.record.migration().operation() != id;
  Update(editor, id, [&](stored::Operation& operation) {
    operation.set_total(operation.done() + static_cast<uint32_t>(left));
  });
  if (left == 0 && !worst) return Finish(editor, id, stored::Operation::SUCCEEDED);
  SetBlocker(editor, id, worst);
}

}  // namespace blixard::scheduler::lifecycle
