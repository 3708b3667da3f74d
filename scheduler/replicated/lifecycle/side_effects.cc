#include "scheduler/replicated/lifecycle/side_effects.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/lifecycle/holds.h"
#include "scheduler/replicated/lifecycle/operations.h"
#include "scheduler/replicated/lifecycle/progress.h"
#include "scheduler/replicated/lifecycle/reservation_loan.h"
#include "scheduler/replicated/lifecycle/vm_states.h"
#include "scheduler/replicated/store/record_fields.h"

namespace blixard::scheduler::lifecycle {
namespace {

// Erasing them must fit kMaxSideEffectBytes.
constexpr size_t kMaxHoldsOfARemovedNode = 8000;

OutcomeCode Place(Editor& editor, commands::Run& command) {
  const CommandContext& context = editor.context();
  editor.caches().queue.OnPlacement();
  if (!editor.index().reservation_counts.contains(context.request.tenant)) return command(context);
  ReservationLoan loan(editor, context.request.tenant);
  const OutcomeCode code = command(context);
  for (const stored::Vm& vm : context.decision.added_vms()) loan.OnPlaced(PlacementOf(vm));
  return code;
}

bool IsDelete(RequestOp op) { return op == RequestOp::kDeleteVm || op == RequestOp::kRemoveVm; }

OutcomeCode ChangePendingVm(Editor& editor, uint64_t operation) {
  const CommandContext& context = editor.context();
  if (!IsDelete(context.request.op)) return context.Fail(OutcomeCode::kUnsuitable, "it is pending");
  if (editor.table().operation(operation).total() > 1) {
    return context.Fail(OutcomeCode::kUnsuitable,
                        absl::StrCat("it is part of a pending gang; cancel operation ", operation));
  }
  CancelOperation(editor, operation);
  return OutcomeCode::kOk;
}

OutcomeCode ChangeVm(Editor& editor, commands::Run& command) {
  const CommandContext& context = editor.context();
  const LifecycleTable& table = editor.table();
  const VmKey key(context.request.tenant, context.request.name);
  const std::optional<KnownVm> vm = editor.state().FindVm(key);
  if (!vm) {
    const uint64_t pending = table.FindPending(key);
    return pending != 0 ? ChangePendingVm(editor, pending) : command(context);
  }
  editor.caches().queue.OnRelease(vm->node);
  if (!table.Has(RecordKind::kVm, static_cast<uint64_t>(vm->id)) && !HasAgent(table.node(vm->node)))
    return command(context);
  const Guest before = {.vm = *vm, .record = RecordOf(table, key, *vm)};
  if (before.record.has_migration()) {
    return context.Fail(
        OutcomeCode::kUnsuitable,
        absl::StrCat("it is migrating; wait for operation ", before.record.migration().operation(),
                     " or abort the migration"));
  }
  if (const OutcomeCode code = command(context); code != OutcomeCode::kOk) return code;
  if (IsDelete(context.request.op)) {
    editor.Erase(RecordKind::kVm, before.id());
    Terminate(editor, before, vm->holding(),
              IsDown(table, before.record) ? Copy::kDown : Copy::kMayRun);
  } else {
    editor.IndexGuest(editor.FindGuest(key).value());
  }
  return OutcomeCode::kOk;
}

OutcomeCode RemoveNode(Editor& editor, commands::Run& command) {
  const CommandContext& context = editor.context();
  const NodeId node = editor.fleet().Find(context.request.name);
  const std::vector<uint64_t> holds = IdsOf(editor.index().holds_by_node, node);
  if (editor.table().CountBookedHolds(node) > 0 || holds.size() > kMaxHoldsOfARemovedNode) {
    return context.Fail(
        OutcomeCode::kNodeNotEmpty,
        "it holds capacity for a migration, a reservation or a guest that is still stopping");
  }
  // Forgetting such a node would allow a second copy of a guest that it runs.
  if (editor.table().node(node).awaits_report() ||
      !editor.table().node(node).unknown_vms().empty()) {
    return context.Fail(OutcomeCode::kNodeNotEmpty,
                        "it may run unknown guests; stop them or fence the node");
  }
  if (const OutcomeCode code = command(context); code != OutcomeCode::kOk) return code;
  for (const uint64_t hold : holds) editor.Erase(RecordKind::kHold, hold);
  for (const uint64_t operation : IdsOf(editor.index().operations_by_node, node))
    CancelOperation(editor, operation);
  editor.Erase(RecordKind::kNode, static_cast<uint32_t>(node));
  editor.caches().queue.OnConfigurationChange();
  return OutcomeCode::kOk;
}

OutcomeCode Configure(Editor& editor, commands::Run& command) {
  const CommandContext& context = editor.context();
  if (const OutcomeCode code = command(context); code != OutcomeCode::kOk) return code;
  editor.caches().queue.OnConfigurationChange();
  for (const stored::Node& changed : context.decision.changed_nodes()) {
    const NodeId node{changed.id()};
    const uint64_t drain = FindOperation(editor, stored::Operation::DRAIN, node);
    if (drain != 0 && !editor.fleet().is_cordoned(node)) CancelOperation(editor, drain);
  }
  for (const stored::Definition& definition : context.decision.definitions()) {
    if (definition.kind() != stored::Definition::GROUP || !definition.value().empty()) continue;
    editor.Erase(RecordKind::kPolicy,
                 editor.table().FindPolicy(stored::Policy::GROUP, definition.name()).id());
  }
  return OutcomeCode::kOk;
}

}  // namespace

OutcomeCode RunWithSideEffects(Editor& editor, commands::Run& command) {
  // Any change may unblock an operation. Retrying once a second keeps that off the placement path.
  if (!editor.index().active.empty() || !editor.caches().preemptors.empty())
    editor.WakeAt(editor.now() + 1);
  switch (editor.context().request.op) {
    case RequestOp::kCreateVm:
    case RequestOp::kPlaceVms:
      return Place(editor, command);
    case RequestOp::kDeleteVm:
    case RequestOp::kRemoveVm:
    case RequestOp::kChangeVm:
    case RequestOp::kPatchVm:
      return ChangeVm(editor, command);
    case RequestOp::kRemoveNode:
      return RemoveNode(editor, command);
    default:
      return Configure(editor, command);
  }
}

}  // namespace blixard::scheduler::lifecycle
