// The rules of spare.h that concern capacity.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/lifecycle/planning/forecast.h"
#include "scheduler/replicated/lifecycle/planning/spare.h"
#include "scheduler/search/memory_limit.h"

namespace blixard::scheduler::lifecycle {
namespace {

// Other work may have taken all but the room of a drain, which must then follow the forecast.
Forecast::Scope ScopeFor(const HeldRoom& held, Tier tier) {
  if (tier == Tier::kStoppedDrain) return Forecast::Scope::kBlockedDrains;
  if (tier == Tier::kDrain && held.HoldsFor(tier)) return held.forecast().scope;
  return tier > Tier::kDrain ? Forecast::Scope::kDrains : Forecast::Scope::kRecoveries;
}

// Whether a forecast may find a better packing for the VMs of fenced nodes than the agenda does.
// It searches only among a few hundred, and each fence or deletion would play a larger one again.
bool IsRecoverySearchable(const Editor& editor) {
  constexpr size_t kMaxNodesAndVms = 512;
  if (editor.index().fenced.empty()) return false;
  size_t count = 0;
  for (const auto& [node, id] : editor.index().operations_by_node) {
    if (editor.table().node(node).fenced()) count += editor.fleet().view(node).vm_count;
    if (++count > kMaxNodesAndVms) return false;
  }
  return true;
}

// A migrating VM may have left its fenced source, so its recovery then waits for the target.
NodeId FindAwaitedNode(const Editor& editor, uint64_t vm, NodeId source) {
  if (editor.index().silent.empty() || !editor.table().node(source).fenced()) return source;
  const uint32_t target = editor.table().vm(vm).migration().target();
  return editor.index().silent.contains(target) ? NodeId{target} : source;
}

// `wait` ends with the node's name.
Blocker AwaitFailedNode(const Editor& editor, NodeId failed, Blocker wait) {
  const bool is_fenced = editor.table().node(failed).fenced();
  wait.reason += is_fenced ? ", which is being recovered" : ", which is silent";
  if (!is_fenced) wait.cause = FailedHost(failed);
  return wait;
}

// A forecast cannot tell whether a nominated node is needed: it leaves out a lost VM that is
// preempting, and any preemptor is booked on top of its victims. A cordon would end the nomination.
std::optional<Blocker> AwaitPreemption(const Editor& editor, NodeId node) {
  for (const uint64_t id : IdsOf(editor.index().holds_by_node, node)) {
    const stored::Hold& hold = editor.table().hold(id);
    if (hold.kind() != stored::Hold::NOMINATION) continue;
    editor.agenda().WaitFor(GuestsTopic(node));
    const std::string what = ", which is preempting VMs on " + editor.Describe(node);
    if (hold.vm() != 0) return WaitingFor(editor.table().vm(hold.vm()), "its recovery", what);
    editor.agenda().WaitFor(OperationTopic(hold.operation()));
    const stored::Operation& request = editor.table().operation(hold.operation());
    return Blocker{.tenant = request.tenant(),
                   .vm = request.subject(),
                   .reason = "waiting for its placement" + what,
                   .is_blocked = request.blocked()};
  }
  return std::nullopt;
}

}  // namespace

bool MayHoldRoom(const LifecycleTable& table) {
  const LifecycleIndexes& index = table.index();
  return !index.silent.empty() || !index.operations_by_node.empty() || !index.maintenances.empty();
}

void UpdateHeldRoom(const Editor& editor, Tier tier) {
  editor.controller_state().ExpireHeldRoom();
  HeldRoom& held = editor.controller_state().held_room;
  const Forecast::Scope scope = ScopeFor(held, tier);
  const bool is_complete = held.forecast().scope >= scope;
  if (held.is_current() && is_complete) return;
  if (!MayHoldRoom(editor.table())) return held.Replace({.scope = Forecast::Scope::kBlockedDrains});
  // The agenda itself orders the VMs of fenced nodes, and those of drains, unless some wait for
  // samples.
  const bool may_be_outranked = scope > Forecast::Scope::kRecoveries ||
                                !editor.index().silent.empty() ||
                                AwaitsMemorySamples(editor.state().engine()) ||
                                (tier == Tier::kDrain && !editor.index().fenced.empty());
  if (!may_be_outranked && !held.Outranks(RankOf(Tier::kDrain)) && !IsRecoverySearchable(editor))
    return;
  if (!held.MayForecast(editor.now()) && !held.is_void() && is_complete) return;
  held.Replace(ComputeForecast(editor, {.scope = scope}));
}

bool CanDisplaceHolds(const Editor& editor) {
  HeldRoom& held = editor.controller_state().held_room;
  if (!held.MayForecast(editor.now())) return false;
  HeldRoom after;
  after.Replace(ComputeForecast(editor, {.scope = Forecast::Scope::kDrains}));
  return std::ranges::all_of(held.forecast().vms, [&](const Forecast::Vm& vm) {
    const Forecast::Vm* moved = after.Find(vm.id);
    return held.Find(vm.id) == nullptr || vm.is_blocked ||
           (moved != nullptr && (vm.is_standby || !moved->is_standby) &&
            moved->memory_fit <= std::min(vm.memory_fit, Forecast::MemoryFit::kBySamples));
  });
}

Blocker AwaitHeldRoom(const Editor& editor, Tier tier) {
  editor.agenda().WaitFor(kHeldRoomTopic);
  const HeldRoom& held = editor.controller_state().held_room;
  // The hold that lasts longest: of a silent node, a fenced one, or a drain.
  const auto duration = [&](NodeId node) {
    const auto id = static_cast<uint32_t>(node);
    return editor.index().silent.contains(id) ? 2 : int{editor.index().fenced.contains(id)};
  };
  NodeId source = kNoNode;
  for (const Forecast::Vm& vm : held.forecast().vms) {
    const NodeId awaited = FindAwaitedNode(editor, vm.id, vm.source);
    if (awaited == source || !vm.Outranks(RankOf(tier, INT32_MIN)) || held.Find(vm.id) == nullptr)
      continue;
    if (source == kNoNode || duration(awaited) > duration(source)) source = awaited;
    if (duration(source) == 2) break;
  }
  if (source == kNoNode) source = held.forecast().next_drain;
  const std::string what = "capacity that is held for the VMs of " + editor.Describe(source);
  if (duration(source) > 0) return AwaitFailedNode(editor, source, {.reason = what});
  return {.reason = what + (source == held.forecast().next_drain
                                ? ", which is maintained next; wait, or pause the maintenance"
                                : ", which is being drained; wait, or cancel the drain")};
}

Blocker AwaitHeldRoom(const Editor& editor, Tier tier, const stored::VmRecord& vm) {
  const Blocker held = AwaitHeldRoom(editor, tier);
  return WithCause(held.cause, WaitingFor(vm, held.reason));
}

bool IsHeldForBlockedDrains(const Editor& editor, Tier tier) {
  const HeldRoom& held = editor.controller_state().held_room;
  return tier == Tier::kStoppedDrain &&
         std::ranges::all_of(held.forecast().vms, [&](const Forecast::Vm& vm) {
           return vm.is_blocked || !vm.Outranks(RankOf(tier)) || held.Find(vm.id) == nullptr;
         });
}

NodeId FindDeletedClaim(const Editor& editor, absl::string_view pool) {
  NodeId found = kNoNode;
  for (const auto& [vm, id] : editor.index().terminations_by_vm) {
    const stored::Hold& hold = editor.table().hold(id);
    if (!hold.keeps_pools() || !IsBooked(hold)) continue;
    const SharedNeeds needs = editor.state().specs().Find(hold.needs());
    const auto is_pool = [&](const NamedAmount& claim) { return claim.name == pool; };
    if (!needs ||
        (needs->vm.storage_pool != pool && std::ranges::none_of(needs->vm.pools, is_pool)))
      continue;
    found = NodeId{hold.node()};
    if (IsHealthy(editor.table().node(found))) break;
  }
  return found;
}

std::optional<Blocker> CheckRoomToTakeDown(const Editor& editor, NodeId node) {
  editor.agenda().WaitFor(kAnyNodeTopic);
  if (editor.index().silent.empty() && editor.index().fenced.empty()) return std::nullopt;
  // Nothing is held then, so any drain could take the room that the lost VMs will need.
  if (editor.controller_state().HasMassFailure()) {
    editor.agenda().WaitUntil(editor.controller_state().node_failures().changes_at);
    return Blocker{.reason = absl::StrCat(editor.Describe(node),
                                          " stays in service during a mass failure; see blixardctl "
                                          "cluster problems")};
  }
  if (std::optional<Blocker> waiting = AwaitPreemption(editor, node)) return waiting;
  UpdateHeldRoom(editor, Tier::kDrain);
  editor.agenda().WaitFor(kHeldRoomTopic);
  HeldRoom& held = editor.controller_state().held_room;
  const auto is_on_node = [&](const Forecast::Vm& vm) {
    return vm.target.node == node && vm.rank > RankOf(Tier::kDrain);
  };
  if (!held.forecast().is_short && std::ranges::none_of(held.forecast().vms, is_on_node))
    return std::nullopt;
  return held.FindVerdict(node, [&]() -> std::optional<Blocker> {
    const std::optional<PlacedVmRecord> lost = FindVmThatNeeds(editor, node);
    if (!lost) return std::nullopt;
    const NodeId awaited = FindAwaitedNode(editor, lost->id(), lost->vm.node);
    return AwaitFailedNode(editor, awaited,
                           WaitingFor(lost->record, "its recovery, which needs the capacity of ",
                                      editor.Describe(node),
                                      awaited == lost->vm.node ? "; it is on " : "; it may be on ",
                                      editor.Describe(awaited)));
  });
}

}  // namespace blixard::scheduler::lifecycle
