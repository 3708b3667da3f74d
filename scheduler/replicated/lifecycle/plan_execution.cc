#include "scheduler/replicated/lifecycle/plan_execution.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/lifecycle/disruption.h"
#include "scheduler/replicated/lifecycle/migration.h"

namespace blixard::scheduler::lifecycle {
namespace {

// Clients pass the plan through as bytes, and unknown fields would end up in the records.
constexpr size_t kMaxMoveBytes = 40;

Result Validate(const Editor& editor, const stored::LifecycleRequest::Plan& plan) {
  if (plan.moves_size() > int{kMaxPlanMoves}) {
    return Refuse(OutcomeCode::kLimitReached, "moves: want at most ", kMaxPlanMoves, ", got ",
                  plan.moves_size());
  }
  std::set<uint64_t> step;
  for (const stored::PlannedMove& move : plan.moves()) {
    if (move.ByteSizeLong() > kMaxMoveBytes)
      return Refuse(OutcomeCode::kBadArgument, "the plan is malformed");
    if (!editor.fleet().Contains(NodeId{move.source()}) ||
        !editor.fleet().Contains(NodeId{move.target()})) {
      return Refuse(OutcomeCode::kNotFound, "the plan names a node that does not exist");
    }
    if (!move.with_previous()) step.clear();
    if (step.insert(move.vm()).second && step.size() <= kMaxUnitVms) continue;
    return Refuse(OutcomeCode::kBadArgument, "a step must move at most ", kMaxUnitVms,
                  " VMs, each once");
  }
  for (const uint64_t id : editor.index().active) {
    if (editor.table().operation(id).kind() != stored::Operation::REBALANCE) continue;
    return Refuse(OutcomeCode::kUnsuitable, "operation ", id,
                  " is already rebalancing; wait for it or cancel it");
  }
  return {};
}

// Checks the moves with IDs in [first, end).
Unit CheckStep(const Editor& editor, uint64_t first, uint64_t end) {
  std::vector<Mover> movers;
  for (uint64_t id = first; id < end; ++id) {
    const stored::PlannedMove& move = editor.table().move(id);
    const std::vector<Guest> guests = editor.GuestsOn(NodeId{move.source()});
    const auto guest = std::ranges::find(guests, move.vm(), &Guest::id);
    if (guest == guests.end()) {
      return {.blocker = Blocker{.reason = absl::StrCat("VM ID ", move.vm(), " is not on ",
                                                        editor.Describe(NodeId{move.source()}))}};
    }
    std::optional<Blocker> blocker = CheckStart(editor, *guest, NodeId{move.target()});
    if (!blocker) blocker = CheckBudgets(editor, *guest);
    if (blocker) return {.blocker = std::move(blocker)};
    movers.push_back({.guest = *guest,
                      .target = {.node = NodeId{move.target()},
                                 .devices = static_cast<uint16_t>(move.gpus()),
                                 .cells = static_cast<uint8_t>(move.cells())}});
  }
  return PlanUnit(editor, std::move(movers));
}

// Starts or skips the next step, or says what it waits for.
std::optional<Blocker> TakeStep(Editor& editor, uint64_t id) {
  const stored::Operation operation = editor.table().operation(id);
  uint64_t end = operation.next_move() + 1;
  while (end < operation.end_move() && editor.table().move(end).with_previous()) ++end;
  Unit unit = CheckStep(editor, operation.next_move(), end);
  if (unit.blocker && (!unit.blocker->is_blocked || CountMigrations(editor, id) > 0))
    return unit.blocker;
  DropMoves(editor, id, end);
  if (const std::optional<Blocker>& why = unit.blocker) {
    Update(editor, id, [&](stored::Operation& record) {
      record.set_failed(record.failed() + static_cast<uint32_t>(end - operation.next_move()));
      record.set_last_error(why->vm.empty() ? why->reason
                                            : absl::StrCat("VM \"", why->vm, "\": ", why->reason));
    });
  }
  QueueMigrations(editor, id, std::move(unit));
  return std::nullopt;
}

}  // namespace

Result StartPlan(Editor& editor, const stored::LifecycleRequest::Plan& plan) {
  if (Result valid = Validate(editor, plan); !valid.ok()) return valid;
  const uint64_t id = editor.NextId();
  for (const stored::PlannedMove& move : plan.moves()) editor.Put(editor.NextId(), move);
  stored::Operation operation =
      NewOperation(editor, stored::Operation::REBALANCE, editor.context().request.name);
  operation.set_total(plan.moves_size());
  operation.set_next_move(id + 1);
  operation.set_end_move(id + 1 + operation.total());
  editor.Put(id, operation);
  return {.id = id};
}

void AdvancePlan(Editor& editor, uint64_t id) {
  const auto operation = [&]() -> const stored::Operation& { return editor.table().operation(id); };
  std::optional<Blocker> waiting;
  while (!waiting && operation().next_move() < operation().end_move()) {
    if (editor.IsFull()) return;
    waiting = TakeStep(editor, id);
  }
  if (std::optional<Blocker> moving = AdvanceMigrations(editor, id)) waiting = std::move(moving);
  if (waiting || CountMigrations(editor, id) > 0) return SetBlocker(editor, id, waiting);
  Finish(editor, id,
         operation().failed() == 0 ? stored::Operation::SUCCEEDED : stored::Operation::FAILED,
         operation().last_error());
}

void DropMoves(Editor& editor, uint64_t id, uint64_t end) {
  for (uint64_t move = editor.table().operation(id).next_move(); move < end; ++move)
    editor.Erase(RecordKind::kMove, move);
  Update(editor, id, [&](stored::Operation& operation) { operation.set_next_move(end); });
}

}  // namespace blixard::scheduler::lifecycle
