#include "scheduler/replicated/lifecycle/plan_execution.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/strings/str_cat.h"
#include "scheduler/replicated/lifecycle/disruption.h"
#include "scheduler/replicated/lifecycle/migration.h"
#include "scheduler/replicated/lifecycle/progress.h"

namespace blixard::scheduler::lifecycle {
namespace {

// Clients pass the plan through as bytes, and unknown fields would end up in the records.
constexpr size_t kMaxMoveBytes = 40;
// Bounds the search for steps that can overtake.
constexpr size_t kMaxWaitingSteps = 256;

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
    editor.agenda().WaitFor(NodeTopic(NodeId{move.target()}));
    if (blocker) return {.blocker = std::move(blocker)};
    movers.push_back({.guest = *guest,
                      .target = {.node = NodeId{move.target()},
                                 .devices = static_cast<uint16_t>(move.gpus()),
                                 .cells = static_cast<uint8_t>(move.cells())}});
  }
  return PlanUnit(editor, {PlacementReason::kRebalance}, std::move(movers));
}

// The steps that a scan has left waiting.
struct WaitingSteps {
  std::optional<Blocker> first{};
  size_t checked = 0;
  absl::flat_hash_set<uint64_t> vms{};
  absl::flat_hash_set<uint32_t> targets{};
};

// A later step could take the capacity that an earlier one is waiting for, or move a VM out of
// turn.
bool DependsOn(const Editor& editor, uint64_t first, uint64_t end, const WaitingSteps& waiting) {
  for (uint64_t id = first; id < end; ++id) {
    const stored::PlannedMove& move = editor.table().move(id);
    if (waiting.vms.contains(move.vm()) || waiting.targets.contains(move.target())) return true;
  }
  return false;
}

void Skip(Editor& editor, uint64_t id, uint64_t moves, const Blocker& why) {
  Update(editor, id, [&](stored::Operation& record) {
    record.set_failed(record.failed() + static_cast<uint32_t>(moves));
    record.set_last_error(why.vm.empty() ? why.reason
                                         : absl::StrCat("VM \"", why.vm, "\": ", why.reason));
  });
}

// Starts or skips the step with the moves in [first, end). Returns false if it must wait.
bool TakeStep(Editor& editor, uint64_t id, uint64_t first, uint64_t end, WaitingSteps& waiting) {
  if (DependsOn(editor, first, end, waiting)) return false;
  Unit unit = CheckStep(editor, first, end);
  if (unit.blocker &&
      (!unit.blocker->is_blocked || waiting.first || CountMigrations(editor, id) > 0)) {
    if (!waiting.first) waiting.first = std::move(unit.blocker);
    ++waiting.checked;
    return false;
  }
  for (uint64_t move = first; move < end; ++move) editor.Erase(RecordKind::kMove, move);
  if (unit.blocker) Skip(editor, id, end - first, *unit.blocker);
  QueueMigrations(editor, id, std::move(unit));
  return true;
}

// Returns the ID of the operation's first remaining move from `id` on, or `end`.
uint64_t FindMove(const Editor& editor, uint64_t id, uint64_t end) {
  uint64_t found = end;
  editor.table().records().Scan(RecordKind::kMove, id, [&](const stored::Record& record) {
    found = std::min(record.id(), end);
    return false;
  });
  return found;
}

// Says what the first remaining step waits for.
std::optional<Blocker> TakeSteps(Editor& editor, uint64_t id) {
  const uint64_t last = editor.table().operation(id).end_move();
  // An older leader expects the remaining moves without gaps.
  const size_t max_waiting = editor.state().level() >= kAutomationLevel ? kMaxWaitingSteps : 1;
  WaitingSteps waiting;
  uint64_t first = FindMove(editor, editor.table().operation(id).next_move(), last);
  while (first < last && waiting.checked < max_waiting && !editor.IsFull()) {
    uint64_t end = first + 1;
    while (end < last && editor.table().move(end).with_previous()) ++end;
    if (!TakeStep(editor, id, first, end, waiting)) {
      if (!HasClusterSlot(editor)) break;
      for (uint64_t move = first; move < end; ++move) {
        waiting.vms.insert(editor.table().move(move).vm());
        waiting.targets.insert(editor.table().move(move).target());
      }
    }
    first = FindMove(editor, end, last);
  }
  DropMoves(editor, id, FindMove(editor, editor.table().operation(id).next_move(), last));
  return waiting.first;
}

}  // namespace

Result StartPlan(Editor& editor, const stored::LifecycleRequest::Plan& plan) {
  if (Result valid = Validate(editor, plan); !valid.ok()) return valid;
  const uint64_t id = editor.NextId();
  for (const stored::PlannedMove& move : plan.moves()) editor.Put(editor.NextId(), move);
  stored::Operation operation =
      NewOperation(editor, stored::Operation::REBALANCE, editor.request().name);
  operation.set_total(plan.moves_size());
  operation.set_next_move(id + 1);
  operation.set_end_move(id + 1 + operation.total());
  editor.Put(id, operation);
  return {.id = id};
}

void AdvancePlan(Editor& editor, uint64_t id) {
  const auto operation = [&]() -> const stored::Operation& { return editor.table().operation(id); };
  AdvanceMigrations(editor, id);
  std::optional<Blocker> waiting = TakeSteps(editor, id);
  if (editor.IsFull()) return;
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
