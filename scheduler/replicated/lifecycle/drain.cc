#include "scheduler/replicated/lifecycle/drain.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/lifecycle/disruption.h"
#include "scheduler/replicated/lifecycle/evacuation.h"
#include "scheduler/replicated/lifecycle/migration.h"
#include "scheduler/replicated/lifecycle/progress.h"
#include "scheduler/replicated/lifecycle/units.h"

namespace blixard::scheduler::lifecycle {
namespace {

constexpr uint32_t kFailuresUntilBlocked = 3;

// A guest may also be arriving, terminating or unknown.
std::optional<Blocker> FindOtherGuest(const Editor& editor, NodeId node) {
  const stored::NodeRecord& record = editor.table().node(node);
  for (const uint64_t id : IdsOf(editor.index().holds_by_node, node)) {
    const stored::Hold& hold = editor.table().hold(id);
    if (hold.vm() == 0 || !IsBooked(hold) || hold.kind() == stored::Hold::SHRINK) continue;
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

void AdvanceDrain(Editor& editor, uint64_t id) {
  const NodeId node{editor.table().operation(id).node()};
  std::optional<Blocker> moving = AdvanceMigrations(editor, id, node);
  ListEvacuees(editor, id);
  editor.caches().evacuations[id].blocker = std::move(moving);
}

std::optional<Blocker> DrainVm(Editor& editor, uint64_t id, const Guest& guest) {
  const stored::VmRecord& record = guest.record;
  if (record.migration().operation() == id && !IsMigrating(record))
    return AdvanceMigration(editor, guest);
  if (std::optional<Blocker> blocker = CheckMovable(record)) return blocker;
  const bool has_failed = record.failed_operation() == id;
  if (has_failed && record.migrate_after() > editor.now()) {
    editor.agenda().WaitUntil(record.migrate_after());
    Blocker blocker = WaitingFor(record, "a retry after ", record.failed_migrations(),
                                 " failed migration(s): ", record.message());
    blocker.is_blocked = record.failed_migrations() >= kFailuresUntilBlocked;
    return blocker;
  }
  if (std::optional<Blocker> blocker = CheckStart(editor, guest, kNoNode)) return blocker;
  if (std::optional<Blocker> blocker = CheckBudgets(editor, guest)) return blocker;
  Unit unit = has_failed ? PlanAvoidingFailures(editor, PlacementReason::kDrain, guest)
                         : PlanMove(editor, PlacementReason::kDrain, guest, kNoNode);
  WaitForNode(editor, guest, unit, Preempts::kNo);
  if (unit.blocker) return unit.blocker;
  // One member that cannot follow would leave the group split.
  for (const Mover& mover : unit.movers) {
    std::optional<Blocker> blocker = CheckStart(editor, mover.guest, kNoNode);
    KeepWorst(blocker, CheckBudgets(editor, mover.guest));
    if (!blocker || !blocker->is_blocked) continue;
    // With more capacity, the VM might move without that member.
    WaitForNode(editor, guest, {.misfit = Misfit::kGroup}, Preempts::kNo);
    return blocker;
  }
  QueueMigrations(editor, id, std::move(unit));
  return std::nullopt;
}

void SumUpDrain(Editor& editor, uint64_t id) {
  const NodeId node{editor.table().operation(id).node()};
  std::optional<Blocker> worst = FindWorstOfVms(editor, id);
  KeepWorst(worst, FindOtherGuest(editor, node));
  const Evacuation& evacuation = editor.caches().evacuations[id];
  // The drain counts as blocked only once nothing else moves.
  if (evacuation.blocker) worst = evacuation.blocker;
  size_t left = CountMigrations(editor, id);
  for (const auto& [vm, listed] : evacuation.vms)
    left += editor.table().vm(vm).migration().operation() != id;
  Update(editor, id, [&](stored::Operation& operation) {
    operation.set_total(operation.done() + static_cast<uint32_t>(left));
  });
  if (left == 0 && !worst) return Finish(editor, id, stored::Operation::SUCCEEDED);
  SetBlocker(editor, id, worst);
}

}  // namespace blixard::scheduler::lifecycle
