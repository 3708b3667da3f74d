#include "scheduler/replicated/lifecycle/controllers/restarts.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include "scheduler/replicated/lifecycle/controllers/unknown_guests.h"
#include "scheduler/replicated/lifecycle/editor/disks.h"
#include "scheduler/replicated/lifecycle/editor/holds.h"
#include "scheduler/replicated/lifecycle/editor/unconfirmed.h"
#include "scheduler/replicated/lifecycle/planning/disruption.h"
#include "scheduler/replicated/lifecycle/planning/move_groups.h"
#include "scheduler/replicated/lifecycle/planning/spare.h"

namespace blixard::scheduler::lifecycle {
namespace {

constexpr uint32_t kStartsPerNode = 3;

bool IsCutOffFromDisks(const Editor& editor, const PlacedVmRecord& guest) {
  const std::optional<stored::Disks> disks = editor.FindDisks(guest);
  return disks && !ExplainUnreachedDisks(editor.fleet(), guest.vm.node, *disks).empty();
}

// An owner may keep the VM's disks on its node, so only guests of agents move by themselves. The
// planner also refuses a VM that is blocked or unconfirmed.
bool MayMoveCold(const Editor& editor, const PlacedVmRecord& guest) {
  return HasAgent(editor.table().node(guest.vm.node)) &&
         IsConfirmedDown(editor.table(), guest.record) && !CheckOnlyCopy(editor, guest);
}

bool ShouldMove(const Editor& editor, const PlacedVmRecord& guest) {
  const bool cannot_start =
      IsCutOffFromDisks(editor, guest) ||
      !FindObstacle(editor.table(), guest.vm.node, NeedsOf(editor.table(), guest.ref())).empty();
  return (cannot_start || guest.record.failed_starts() >= kStartsPerNode) &&
         MayMoveCold(editor, guest);
}

void MoveAway(Editor& editor, PlacedVmRecord& guest) {
  UpdateHeldRoom(editor, Tier::kDrain);  // it runs after the recoveries, not among them
  PlacedVmRecord avoiding = guest;
  RememberFailure(guest.vm.node, *avoiding.record.mutable_failed_nodes());
  MoveGroup move_group = PlanAvoidingFailures(editor, {PlacementReason::kRecovery}, avoiding);
  const auto may_move = [&](const Member& each) { return MayMoveCold(editor, each.guest); };
  // The VMs that affinity ties to it may be healthy, and without an agent nothing would retry.
  if (!std::ranges::all_of(move_group.members, may_move) || UsesLastResort(editor, move_group))
    return;
  for (auto& [planned, target] : move_group.members) {
    PlacedVmRecord& member = planned.id() == guest.id() ? guest : planned;
    Relocate(editor, member, target, Copy::kDown);
    // Any member may be the next one to fail, and must not take the group back.
    *member.record.mutable_failed_nodes() = avoiding.record.failed_nodes();
    if (&member == &guest) continue;  // the caller gives its order
    Reassign(PowerState::kDown, member.record);
    editor.Put(member);
  }
}

// Any node can claim any ID, so a report alone moves no VM.
void FollowRestoredGuest(Editor& editor, PlacedVmRecord& guest, NodeId stray) {
  const LifecycleTable& table = editor.table();
  if (table.node(stray).unknown_since_restore() && stray != guest.vm.node &&
      !guest.record.has_migration() && IsDown(table, guest.record) &&
      DescribeForeignGuest(table, stray, guest.id()).empty())
    FollowGuest(editor, guest, stray, PowerState::kRunning);
}

}  // namespace

void RestartFailedVm(Editor& editor, uint64_t id) {
  const LifecycleTable& table = editor.table();
  if (IsUnconfirmed(table.vm(id))) return;
  const bool may_have_moved = table.vm(id).presumed_ended() && FindStrayCopy(table, id) != kNoNode;
  if (table.vm(id).observed() != stored::VM_FAILED && !may_have_moved) return;
  PlacedVmRecord guest = editor.VmWithRecord(id);
  const stored::VmRecord& record = guest.record;
  editor.WaitFor(guest);
  const NodeId stray = FindStrayCopy(table, id);
  // Following a guest that runs elsewhere starts nothing, so it needs no backoff.
  if (stray == kNoNode && record.restart_at() > editor.now())
    return editor.agenda().WaitUntil(record.restart_at());
  if (table.is_restoring() || stray != kNoNode) editor.agenda().WaitFor(kUnknownGuestTopic);
  if (table.is_restoring() || IsMigrating(record)) return;
  if (stray != kNoNode) return FollowRestoredGuest(editor, guest, stray);
  if (IsUnavailable(table.node(guest.vm.node)) || IsBlocked(record)) return;
  const NodeId before = guest.vm.node;
  if (ShouldMove(editor, guest)) MoveAway(editor, guest);
  const bool has_moved = guest.vm.node != before;
  // With an order to run, the VM could no longer leave a node that does not report.
  if (!table.node(guest.vm.node).problem().empty() ||
      (!has_moved && IsCutOffFromDisks(editor, guest))) {
    if (IsConfirmedDown(table, record))
      editor.agenda().WaitUntil(editor.now() + BackoffSeconds(table, record.failures()));
    return;
  }
  Reassign(PowerState::kDown, guest.record);
  editor.Put(guest);
}

void CompareWithHosts(Editor& editor, uint64_t id) {
  const LifecycleTable& table = editor.table();
  if (!IsUnconfirmed(table.vm(id))) return;
  // Waiting for any report would wake all VMs once for each node.
  if (table.is_restoring()) {
    const NodeId late{static_cast<uint32_t>(*table.unreported_nodes().rbegin())};
    return editor.agenda().WaitFor(NodeTopic(late));
  }
  PlacedVmRecord guest = editor.VmWithRecord(id);
  editor.WaitFor(guest);
  editor.agenda().WaitFor(kUnknownGuestTopic);
  const Finding found = FindGuest(table, id);
  if (MatchesRecord(found, guest.record)) {
    ConfirmRecord(table, guest.record);
    editor.Put(guest);
  } else if (found.kind == Finding::kRunningElsewhere && IsRecordedToRun(guest.record)) {
    FollowRestoredGuest(editor, guest, found.node);
  }
}

void AwaitBoot(Editor& editor, uint64_t id) {
  if (!editor.table().vm(id).booting()) return;
  PlacedVmRecord guest = editor.VmWithRecord(id);
  const uint64_t booted =
      guest.record.running_since() + editor.table().settings().guest_boot_seconds();
  if (editor.now() < booted) return editor.agenda().WaitUntil(booted);
  guest.record.clear_booting();
  editor.Put(guest);
}

bool FollowGuest(Editor& editor, PlacedVmRecord& guest, NodeId node, PowerState state) {
  const Demand demand = ClaimOf(editor, guest).demand;
  const Resources running = RunningSizeOf(editor, guest);
  if (!editor.fleet().CanAdopt(node, demand) ||
      (running != guest.vm.resources && !editor.fleet().CanAdopt(node, {.resources = running})))
    return false;
  Holding holding = PickParts(editor.fleet().parts(Fleet::RowOf(node)), demand);
  holding.node = node;
  Relocate(editor, guest, holding,
           IsDown(editor.table(), guest.record) ? Copy::kDown : Copy::kMayRun);
  if (guest.record.presumed_ended() && FindStrayCopy(editor.table(), guest.id()) == node) {
    guest.record.clear_presumed_ended();
    guest.record.clear_stopped();
    state = PowerState::kRunning;
  }
  if (const auto hold = MakeShrinkHold(guest, running);
      hold && state == PowerState::kRunning && HasAgent(editor.table().node(node)))
    editor.Put(editor.NextId(), *hold);
  Reassign(state, guest.record);
  editor.Put(guest);
  ForgetUnknownGuest(editor, node, guest.id());
  return true;
}

}  // namespace blixard::scheduler::lifecycle
