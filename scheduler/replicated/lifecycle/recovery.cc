#include "scheduler/replicated/lifecycle/recovery.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <tuple>
#include <vector>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/lifecycle/holds.h"
#include "scheduler/replicated/lifecycle/units.h"
#include "scheduler/replicated/lifecycle/vm_states.h"

namespace blixard::scheduler::lifecycle {
namespace {

// The rate limit counts restarts in fixed windows. It is replicated, so an election does not reset
// it.
constexpr uint64_t kWindowSeconds = 60;

uint32_t RecoveriesInWindow(const Editor& editor) {
  const stored::ClusterRecord& cluster = editor.table().cluster();
  return cluster.recovery_minute() == editor.now() / kWindowSeconds ? cluster.recoveries() : 0;
}

void CountRecovery(Editor& editor) {
  stored::ClusterRecord cluster = editor.table().cluster();
  cluster.set_recoveries(RecoveriesInWindow(editor) + 1);
  cluster.set_recovery_minute(editor.now() / kWindowSeconds);
  editor.Put(cluster);
}

bool MayRestartElsewhere(const Editor& editor, const Guest& guest) {
  const stored::NodeRecord& node = editor.table().node(guest.vm.node);
  return node.fenced() || (node.silent() && guest.record.options().restart_without_fence());
}

std::optional<Blocker> Recover(Editor& editor, uint64_t operation, const Guest& guest) {
  if (!MayRestartElsewhere(editor, guest)) {
    return BlockedBy(guest.record, editor.Describe(guest.vm.node),
                     " is silent; fence it to restart its VMs elsewhere");
  }
  if (ShouldRun(guest.record) &&
      RecoveriesInWindow(editor) >= editor.table().settings().recoveries_per_minute()) {
    editor.WakeAt((editor.now() / kWindowSeconds + 1) * kWindowSeconds);
    return WaitingFor(guest.record, "the recovery rate limit");
  }
  Unit unit = PlanMove(editor, guest, kNoNode);
  for (const auto& [member, target] : unit.movers) {
    if (const NodeId stray = FindStrayCopy(editor.table(), member.id()); stray != kNoNode) {
      return BlockedBy(member.record, editor.Describe(stray), " runs a copy without an assignment");
    }
    if (MayRestartElsewhere(editor, member) || IsDown(editor.table(), member.record)) continue;
    return BlockedBy(guest.record, "no node fits its affinity to VM \"", member.record.name(),
                     "\", which may be running");
  }
  for (auto& [member, target] : unit.movers) {
    Rehome(editor, member, target,
           IsDown(editor.table(), member.record) ? Copy::kDown : Copy::kMayRun);
    Reassign(Presently::kDown, member.record);
    editor.Put(member);
    if (ShouldRun(member.record)) CountRecovery(editor);
  }
  Update(editor, operation, [&](stored::Operation& record) {
    record.set_done(record.done() + static_cast<uint32_t>(unit.movers.size()));
  });
  return unit.blocker;
}

// An operator's fence is proof whatever the other nodes do, so it is never paused by them.
std::optional<Blocker> CheckPaused(const Editor& editor, const stored::NodeRecord& node) {
  if (editor.table().is_restoring())
    return Blocker{.reason = "not all nodes have reported or been fenced since the restore"};
  if (!editor.table().has_mass_failure() || (node.fenced() && !node.fenced_automatically()))
    return std::nullopt;
  return Blocker{
      .reason = absl::StrCat("recovery is paused because more than ",
                             editor.table().settings().mass_failure_percent(),
                             " % of the nodes are silent; fence the node by hand to continue")};
}

}  // namespace

uint64_t StartRecovery(Editor& editor, NodeId node) {
  if (const uint64_t running = FindOperation(editor, stored::Operation::RECOVER, node))
    return running;
  stored::Operation operation =
      NewOperation(editor, stored::Operation::RECOVER, editor.fleet().name(node));
  operation.set_node(static_cast<uint32_t>(node));
  const uint64_t id = editor.NextId();
  editor.Put(id, operation);
  return id;
}

void AdvanceRecovery(Editor& editor, uint64_t id) {
  const NodeId node{editor.table().operation(id).node()};
  if (!editor.fleet().is_unavailable(node)) {
    return Finish(editor, id, stored::Operation::SUCCEEDED,
                  "the node is back and keeps its remaining VMs");
  }
  std::optional<Blocker> worst = CheckPaused(editor, editor.table().node(node));
  std::vector<Guest> guests = worst ? std::vector<Guest>() : editor.GuestsOn(node);
  std::ranges::stable_sort(guests, std::greater(), [](const Guest& each) {
    return std::tuple(ShouldRun(each.record), each.record.options().priority(),
                      each.vm.resources.memory_mib);
  });
  for (const Guest& listed : guests) {
    if (editor.IsFull()) return;
    // A stopped VM must not take the capacity of one that is only waiting for its turn.
    if (!ShouldRun(listed.record) && worst && !worst->is_blocked) break;
    const Guest guest =
        editor.FindGuest(listed.key()).value();  // an earlier unit may have included it
    if (guest.vm.node == node) KeepWorst(worst, Recover(editor, id, guest));
  }
  const uint32_t left = editor.fleet().view(node).vm_count - editor.table().CountBookedHolds(node);
  Update(editor, id,
         [&](stored::Operation& operation) { operation.set_total(operation.done() + left); });
  left == 0 ? Finish(editor, id, stored::Operation::SUCCEEDED) : SetBlocker(editor, id, worst);
}

}  // namespace blixard::scheduler::lifecycle
