// Tells a shortage that passes from one that justifies a fallback.
#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>

#include "scheduler/replicated/lifecycle/planning/move_groups.h"
#include "scheduler/replicated/lifecycle/planning/spare.h"
#include "scheduler/replicated/store/lifecycle_booking.h"
#include "scheduler/search/memory_limit.h"

namespace blixard::scheduler::lifecycle {
namespace {

// Whether the rollout has taken the node out of service, and will return it.
bool WillReturn(const Editor& editor, const stored::Maintenance::Node& node) {
  return node.phase() != stored::Maintenance::Node::QUEUED &&
         editor.table().node(NodeId{node.id()}).cordoned_by() != 0;
}

// It counts as blocked, so that of two drains that wait for each other, one yields.
Blocker AwaitReturn(const PlacedVmRecord& guest, const stored::Maintenance::Node& node) {
  return BlockedBy(guest.record, "no other node fits until node \"", node.name(),
                   "\" returns from its maintenance");
}

// Returns whether any guest is on its way off a node.
bool AssumeDepartures(const Editor& editor, Transaction& trial) {
  bool has_any = false;
  for (const auto& [node, vm] : editor.index().transfers_by_node) {
    if (node != NodeId{editor.table().vm(vm).node()}) continue;
    const PlacedVmRecord leaving = editor.VmWithRecord(vm);
    const DecodedVm spec(leaving.vm.resources, leaving.vm.needs);
    trial.Release(trial.Resolve(spec.For(leaving.record.tenant(), leaving.vm.until)).value(),
                  leaving.vm.holding());
    editor.WaitFor(leaving);
    has_any = true;
  }
  for (const auto& [vm, id] : editor.index().terminations_by_vm) {
    if (!IsBooked(editor.table().hold(id))) continue;
    ReleaseHold(editor.table().hold(id), editor.state().specs(), trial);
    has_any = true;
  }
  return has_any;
}

}  // namespace

void AssumeInService(const Editor& editor, Transaction& trial, NodeId node) {
  Ledger& ledger = editor.state().ledger();
  trial.OnRollback([&ledger, node, was_cordoned = ledger.fleet().is_cordoned(node),
                    was_unavailable = ledger.fleet().is_unavailable(node)] {
    ledger.SetCordoned(node, was_cordoned);
    ledger.SetUnavailable(node, was_unavailable);
  });
  ledger.SetCordoned(node, false);
  ledger.SetUnavailable(node, false);
}

std::optional<Blocker> FindPassingShortage(const Editor& editor, uint64_t drain,
                                           const PlacedVmRecord& guest) {
  const LifecycleTable& table = editor.table();
  const stored::Operation& rollout = table.operation(table.FindMaintenance());
  editor.agenda().WaitFor(OperationTopic(table.FindMaintenance()));
  editor.agenda().WaitFor(kAnyNodeTopic);
  Transaction trial(editor.state().engine().journal);
  if (LiftMemoryLimit(editor.state().engine(), trial)) {
    // By its bookings the VM may only have to wait, as for held room.
    const MoveGroup booked = PlanMove(editor, {PlacementReason::kDrain}, guest, kNoNode);
    if (!booked.blocker || !booked.blocker->is_blocked) {
      return BlockedBy(guest.record, "no other node fits by its ", kMemoryLimitName,
                       ", which is no reason for a fallback; free memory, or stop the VM");
    }
  }
  // This also holds for an operator's drain of a node whose turn it is.
  const bool is_step = std::ranges::contains(rollout.maintenance().nodes(), drain,
                                             &stored::Maintenance::Node::drain);
  std::map<NodeId, Blocker> absent;
  for (const stored::Maintenance::Node& node : rollout.maintenance().nodes()) {
    if (node.drain() == drain && rollout.series() == 0) return std::nullopt;
    if (NodeId{node.id()} == guest.vm.node || !WillReturn(editor, node)) continue;
    // The room on a node that is still being drained is not known yet, so parallel drains take
    // turns.
    if (table.operation(drain).rollout() != 0) return AwaitReturn(guest, node);
    if (node.phase() >= stored::Maintenance::Node::EMPTY) {
      absent[NodeId{node.id()}] = AwaitReturn(guest, node);
      continue;
    }
    if (is_step) return AwaitReturn(guest, node);
    // A blocked drain may need this very node, so it is not waited for.
    editor.agenda().WaitFor(OperationTopic(node.drain()));
    if (!table.operation(node.drain()).blocked())
      return WaitingFor(guest.record, "the maintenance of node \"", node.name(),
                        "\", which may make room");
  }
  for (const auto* overdue : {&editor.index().silent, &editor.index().unheard}) {
    for (const uint64_t id : *overdue) {
      const NodeId node{static_cast<uint32_t>(id)};
      if (editor.fleet().is_cordoned(node)) continue;
      absent[node] =
          WithCause(FailedHost(node),
                    BlockedBy(guest.record, "no other node fits while ", editor.Describe(node),
                              " is not heard; bring it back, or the fallback applies once it is "
                              "cordoned or fenced"));
    }
  }
  for (const auto& [node, why] : absent) AssumeInService(editor, trial, node);
  if (!AssumeDepartures(editor, trial) && absent.empty()) return std::nullopt;
  const MoveGroup later = PlanMove(editor, {PlacementReason::kDrain}, guest, kNoNode);
  // The VM may then still have to wait, as for held room.
  if (later.blocker) return later.blocker->is_blocked ? std::nullopt : later.blocker;
  for (const Member& member : later.members)
    editor.agenda().WaitFor(GuestsTopic(member.target.node));
  const NodeId target = later.members[0].target.node;
  if (absent.contains(target)) return absent[target];
  return WaitingFor(guest.record, "other migrations and deletions to make room on ",
                    editor.Describe(target));
}

}  // namespace blixard::scheduler::lifecycle
