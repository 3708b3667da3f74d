#include "scheduler/replicated/lifecycle/controllers/drain.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/lifecycle/controllers/agreed_stops.h"
#include "scheduler/replicated/lifecycle/controllers/evacuation.h"
#include "scheduler/replicated/lifecycle/controllers/migration.h"
#include "scheduler/replicated/lifecycle/controllers/operations.h"
#include "scheduler/replicated/lifecycle/controllers/parking.h"
#include "scheduler/replicated/lifecycle/editor/progress.h"
#include "scheduler/replicated/lifecycle/planning/disruption.h"
#include "scheduler/replicated/lifecycle/planning/move_groups.h"
#include "scheduler/replicated/lifecycle/planning/spare.h"
#include "scheduler/replicated/store/node_failures.h"

namespace blixard::scheduler::lifecycle {
namespace {

constexpr uint32_t kFailuresUntilBlocked = 3;

// A guest may also be arriving, terminating or unknown.
std::optional<Blocker> FindOtherGuest(const Editor& editor, NodeId node) {
  const stored::NodeRecord& record = editor.table().node(node);
  for (const uint64_t id : IdsOf(editor.index().holds_by_node, node)) {
    const stored::Hold& hold = editor.table().hold(id);
    if (!IsForGuest(hold)) continue;
    return Blocker{.tenant = hold.tenant(),
                   .vm = hold.name(),
                   .reason = hold.kind() == stored::Hold::MIGRATION
                                 ? "waiting for its migration to this node to end"
                                 : "waiting for the node to report that the guest has stopped",
                   .is_blocked = IsOverdue(record)};
  }
  if (record.awaits_report())
    return Blocker{.reason = "the node has not reported since the restore"};
  if (OwesReport(record))
    return Blocker{.reason = "a guest may arrive until all nodes have reported since the restore"};
  if (record.unknown_vms().empty()) return std::nullopt;
  return Blocker{
      .reason = absl::StrCat("the node runs an unknown guest with VM ID ", record.unknown_vms(0))};
}

// Why a VM has not left, and whether a drain's fallback may apply.
struct Obstacle {
  std::optional<Blocker> blocker{};
  bool is_immovable = false;
  bool lacks_room = false;
};

Obstacle Immovable(std::optional<Blocker> blocker) {
  const bool lasts = blocker->is_blocked;
  return {.blocker = std::move(blocker), .is_immovable = lasts};
}

// Another node than the held one might leave too little for the VMs that follow.
MoveGroup PlanIntoHeldRoom(const Editor& editor, const MoveRules& rules,
                           const PlacedVmRecord& guest) {
  const Forecast::Vm* held = editor.controller_state().held_room.Find(guest.id());
  if (held != nullptr && held->rank == RankOf(Tier::kDrain) &&
      editor.fleet().Contains(held->target.node)) {
    MoveGroup move_group = PlanMoveGroup(editor, rules, {{.guest = guest, .target = held->target}});
    if (!move_group.blocker) return move_group;
  }
  return PlanMove(editor, rules, guest, kNoNode);
}

// `cause` is set for a fallback, and says why the VM cannot leave by its own strategy.
Obstacle MoveAway(Editor& editor, uint64_t id, const PlacedVmRecord& guest, const MoveRules& rules,
                  const std::optional<Blocker>& cause = std::nullopt) {
  const stored::VmRecord& record = guest.record;
  if (std::optional<Blocker> blocker = FindMoveBlocker(editor.state(), guest.ref(), rules))
    return Immovable(std::move(blocker));
  const bool has_failed = record.failed_operation() == id;
  const bool keeps_failing = has_failed && record.failed_migrations() >= kFailuresUntilBlocked;
  const bool has_fallback = editor.table().operation(id).fallback() != stored::EVICTION_MIGRATE;
  if (has_failed && record.migrate_after() > editor.now()) {
    editor.agenda().WaitUntil(record.migrate_after());
    Blocker blocker = WaitingFor(record, "a retry after ", record.failed_migrations(),
                                 " failed migration(s): ", record.message());
    blocker.is_blocked = keeps_failing && !has_fallback;
    return {blocker.is_blocked ? WithCause({Cause::kNoLiveMigration}, blocker) : blocker};
  }
  if (keeps_failing && has_fallback && rules.restarts_on == kNoNode)
    return Immovable(BlockedBy(record, "its migrations keep failing: ", record.message()));
  if (std::optional<Blocker> blocker = CheckStart(editor, guest, kNoNode)) return {blocker};
  // The migration is queued during a passing wait, so that VMs get their targets in the order of
  // the dry run. An owner who drains by hand sets that order instead.
  const bool keeps_order =
      editor.table().operation(id).rollout() != 0 || HasAgent(editor.table().node(guest.vm.node));
  if (std::optional<Blocker> blocker = CheckBudgets(editor, guest);
      blocker && (blocker->is_blocked || !keeps_order))
    return {blocker};
  MoveGroup move_group = has_failed ? PlanAvoidingFailures(editor, rules, guest)
                                    : PlanIntoHeldRoom(editor, rules, guest);
  WaitForNode(editor, guest, move_group, Preempts::kNo);
  if (move_group.blocker) {
    Obstacle obstacle = Immovable(move_group.blocker);
    obstacle.lacks_room = move_group.misfit.has_value();
    return obstacle;
  }
  // No agent could start it there later, whereas staying costs a stopped VM nothing.
  if (editor.table().operation(id).fallback() == stored::EVICTION_STOP && record.stopped() &&
      HasAgent(editor.table().node(guest.vm.node)) && UsesLastResort(editor, move_group))
    return Immovable(BlockedBy(record, "only a node without an agent fits"));
  // One member that cannot follow would leave the group split.
  for (const Member& member : move_group.members) {
    std::optional<Blocker> blocker = CheckStart(editor, member.guest, kNoNode);
    KeepWorst(blocker, CheckBudgets(editor, member.guest));
    if (!blocker || !blocker->is_blocked) continue;
    // With more capacity, the VM might move without that member.
    WaitForNode(editor, guest, {.misfit = Misfit::kGroup, .rules = rules}, Preempts::kNo);
    return {blocker};
  }
  for (const auto& [member, target] : move_group.members) {
    if (!cause || !rules.Restarts(member.record) ||
        member.record.options().eviction() == stored::EVICTION_RESTART)
      continue;
    std::optional<Blocker> blocker = RequireAgreement(editor, id, member, *cause);
    if (!blocker) continue;
    editor.agenda().WaitFor(GuestsTopic(target.node));
    return {blocker};
  }
  QueueMigrations(editor, id, std::move(move_group));
  return {};
}

// Parking such a VM would rank it among the stopped ones, and hide that it is down.
bool AwaitsRecovery(const Editor& editor, const PlacedVmRecord& guest) {
  const uint64_t recovery = FindOperation(editor, stored::Operation::RECOVER, guest.vm.node);
  if (recovery == 0 || !ShouldRun(guest.record)) return false;
  editor.agenda().WaitFor(OperationTopic(recovery));
  return !FindMoveBlocker(editor.state(), guest.ref(), {PlacementReason::kRecovery});
}

// A rollout's later drain may have to yield to an earlier one, and would then stop the VM twice.
std::optional<Blocker> AwaitEarlierDrain(const Editor& editor, uint64_t id,
                                         const PlacedVmRecord& guest) {
  using Node = stored::Maintenance::Node;
  const uint64_t rollout = editor.table().operation(id).rollout();
  const auto& nodes = editor.table().operation(rollout).maintenance().nodes();
  const auto first = std::ranges::find(nodes, Node::DRAINING, &Node::phase);
  if (guest.record.stopped() || first == nodes.end() || first->drain() == id) return std::nullopt;
  editor.agenda().WaitFor(OperationTopic(rollout));
  editor.agenda().WaitFor(OperationTopic(first->drain()));
  Blocker blocker =
      WaitingFor(guest.record, "the drain of node \"", first->name(), "\" to end before its stop");
  blocker.is_blocked = editor.table().operation(first->drain()).blocked();
  return blocker;
}

// `cause` is as in MoveAway.
std::optional<Blocker> StopInPlace(Editor& editor, uint64_t id, PlacedVmRecord guest,
                                   const std::optional<Blocker>& cause = std::nullopt) {
  if (guest.record.has_migration() || guest.record.preempted_by() != 0)
    return FindMoveBlocker(editor.state(), guest.ref(), {});
  std::optional<Blocker> blocker = CheckOnlyCopy(editor, guest);
  if (!blocker && !IsDown(editor.table(), guest.record)) blocker = CheckSource(editor, guest);
  if (!blocker) blocker = CheckStoppable(editor, guest);
  if (!blocker) blocker = CheckBudgets(editor, guest);
  if (!blocker && AwaitsRecovery(editor, guest)) {
    blocker = BlockedBy(guest.record, "it is down with its node, and awaits its recovery");
    if (cause) blocker->cause = cause->cause;
  }
  if (!blocker) blocker = AwaitEarlierDrain(editor, id, guest);
  if (!blocker && cause) blocker = RequireAgreement(editor, id, guest, *cause);
  if (blocker) return blocker;
  const bool should_run = ShouldRun(guest.record);
  Park(editor.table(), guest.record);
  editor.Put(guest);
  Update(editor, id, [&](stored::Operation& operation) {
    operation.set_done(operation.done() + 1);
    operation.set_stopped(operation.stopped() + should_run);
  });
  return WaitingFor(guest.record, "its guest to stop");
}

// Otherwise a script that drains host after host would not notice that its VMs stay down.
std::optional<Blocker> AwaitRestarts(Editor& editor, uint64_t id) {
  std::optional<Blocker> worst;
  std::vector<uint64_t> awaited;
  for (const uint64_t vm : editor.table().operation(id).restarted()) {
    if (!editor.table().Has(RecordKind::kVm, vm)) continue;
    const PlacedVmRecord guest = editor.VmWithRecord(vm);
    const stored::VmRecord& record = guest.record;
    if (!ShouldRun(record) ||
        (record.observed() != stored::VM_STARTING && record.observed() != stored::VM_FAILED))
      continue;
    editor.WaitFor(guest);
    awaited.push_back(vm);
    const stored::NodeRecord& node = editor.table().node(guest.vm.node);
    const bool is_stuck = record.failures() > 0 || IsUnavailable(node) || !HasAgent(node);
    KeepWorst(worst, is_stuck ? BlockedBy(record, "it has not started on ",
                                          editor.Describe(guest.vm.node), "; see vm get")
                              : WaitingFor(record, "its guest to start"));
  }
  Update(editor, id, [&](stored::Operation& operation) {
    operation.mutable_restarted()->Assign(awaited.begin(), awaited.end());
  });
  return worst;
}

bool StaysParked(const stored::VmRecord& vm) { return vm.parked() && !vm.has_migration(); }

}  // namespace

uint64_t StartDrain(Editor& editor, NodeId node, stored::Eviction fallback, uint64_t rollout) {
  uint64_t id = FindOperation(editor, stored::Operation::DRAIN, node);
  stored::Operation operation =
      id != 0 ? editor.table().operation(id)
              : NewOperation(editor, stored::Operation::DRAIN, editor.fleet().name(node));
  operation.set_node(static_cast<uint32_t>(node));
  operation.set_fallback(fallback);
  operation.set_rollout(rollout);
  if (id == 0) id = editor.NextId();
  editor.Put(id, operation);
  return id;
}

void AdvanceDrain(Editor& editor, uint64_t id) {
  const NodeId node{editor.table().operation(id).node()};
  std::optional<Blocker> moving = AdvanceMigrations(editor, id, node);
  ListEvacuees(editor, id);
  editor.controller_state().evacuations[id].blocker = std::move(moving);
}

std::optional<Blocker> DrainVm(Editor& editor, uint64_t id, const PlacedVmRecord& guest) {
  const stored::VmRecord& record = guest.record;
  if (record.migration().operation() == id && !IsMigrating(record))
    return AdvanceMigration(editor, guest);
  if (StaysParked(record))
    return IsDown(editor.table(), record) ? std::nullopt : CheckSource(editor, guest);
  if (record.options().eviction() == stored::EVICTION_STOP) return StopInPlace(editor, id, guest);
  const Obstacle own = MoveAway(editor, id, guest, {PlacementReason::kDrain});
  const stored::Eviction fallback = editor.table().operation(id).fallback();
  if (!own.is_immovable || fallback == stored::EVICTION_MIGRATE) return own.blocker;
  if (own.lacks_room && !IsAtRest(record)) {
    if (std::optional<Blocker> passing = FindPassingShortage(editor, id, guest)) return passing;
  }
  if (fallback == stored::EVICTION_STOP) return StopInPlace(editor, id, guest, own.blocker);
  return MoveAway(editor, id, guest,
                  {.reason = PlacementReason::kDrain, .restarts_on = guest.vm.node}, own.blocker)
      .blocker;
}

void SumUpDrain(Editor& editor, uint64_t id) {
  const NodeId node{editor.table().operation(id).node()};
  std::optional<Blocker> worst = FindWorstOfVms(editor, id);
  KeepWorst(worst, FindOtherGuest(editor, node));
  KeepWorst(worst, AwaitRestarts(editor, id));
  const Evacuation& evacuation = editor.controller_state().evacuations[id];
  // The drain counts as blocked only once nothing else moves.
  if (evacuation.blocker) worst = evacuation.blocker;
  size_t left = CountMigrations(editor, id);
  for (const auto& [vm, listed] : evacuation.vms)
    left +=
        editor.table().vm(vm).migration().operation() != id && !StaysParked(editor.table().vm(vm));
  Update(editor, id, [&](stored::Operation& operation) {
    operation.set_total(operation.done() + static_cast<uint32_t>(left));
  });
  if (left == 0 && !worst) return Finish(editor, id, stored::Operation::SUCCEEDED);
  SetBlocker(editor, id, worst);
}

}  // namespace blixard::scheduler::lifecycle
