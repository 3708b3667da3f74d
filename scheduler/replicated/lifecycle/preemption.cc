#include "scheduler/replicated/lifecycle/preemption.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>

#include "absl/types/span.h"
#include "scheduler/operations/preemption.h"
#include "scheduler/replicated/lifecycle/attempt.h"
#include "scheduler/replicated/lifecycle/disruption.h"
#include "scheduler/replicated/lifecycle/holds.h"
#include "scheduler/replicated/lifecycle/pending_requests.h"
#include "scheduler/replicated/lifecycle/vm_states.h"
#include "scheduler/replicated/store/lifecycle_booking.h"

namespace blixard::scheduler::lifecycle {
namespace {

PreemptibleIndex& EnsureIndex(const Editor& editor) {
  std::optional<PreemptibleIndex>& index = editor.caches().preemptible;
  if (index) return *index;
  index.emplace();
  editor.table().records().Scan(RecordKind::kVm, 0, [&](const stored::Record& record) {
    if (record.vm().options().preemptible()) editor.IndexGuest(editor.GuestWithRecord(record.id()));
    return true;
  });
  return *index;
}

Nomination Plan(const Editor& editor, const stored::Submission& request) {
  PreemptibleIndex& index = EnsureIndex(editor);
  ResolvedGang gang(editor, request);
  if (!gang.status().ok()) return {};
  std::vector<Preemptor> preemptors;
  for (const VmToPlace& vm : gang.vms())
    preemptors.push_back(
        {.claim = vm.claim, .priority = request.options().priority(), .node = vm.node});
  std::map<GroupTable::GroupId, uint32_t> allowances;
  const auto allowance = [&](GroupTable::GroupId group) {
    const auto [known, is_new] = allowances.try_emplace(group);
    if (is_new) known->second = ComputeAllowance(editor, group);
    return known->second;
  };
  const Preemption plan =
      PlanPreemption(editor.state().engine(), gang.transaction(), index, preemptors, allowance);
  if (!plan.ok()) return {};
  Nomination nomination = {.victims = plan.victims};
  for (size_t i = 0; i < preemptors.size(); ++i) {
    nomination.holds.push_back(
        MakeHold(editor, stored::Hold::NOMINATION, preemptors[i].claim, plan.holdings[i]));
  }
  return nomination;
}

// The holds come on top of the victims, which could overflow the amounts of a huge node.
bool CanBook(PlannedState& state, absl::Span<const stored::Hold> holds) {
  size_t booked = 0;
  while (booked < holds.size() && BookHold(holds[booked], state.specs(), state.ledger())) ++booked;
  for (const stored::Hold& hold : holds.first(booked))
    ReleaseHold(hold, state.specs(), state.ledger());
  return booked == holds.size();
}

void Evict(Editor& editor, const Guest& victim) {
  const DecodedVm spec(victim.vm.resources, victim.vm.needs, victim.vm.lifetime_s);
  std::string needs;
  EncodeNeedsOf(spec.config(), needs);
  const bool is_manual = spec.config().spec.policy == kManualPolicy;
  stored::Submission request;
  VmBatchWriter(1, 1, *request.mutable_batch())
      .Add({.name = victim.record.name(),
            .resources = victim.vm.resources,
            .needs = needs,
            .labels = editor.state().LabelsOf(victim.key(), victim.vm.id),
            .node = is_manual ? editor.fleet().name(victim.vm.node) : ""});
  *request.mutable_options() = victim.record.options();
  request.set_stopped(victim.record.stopped());
  request.set_wait(true);
  request.set_tenant(victim.record.tenant());
  request.set_vm(victim.id());
  request.set_generation(victim.record.generation() + 1);  // that of its termination
  if (!request.stopped())
    request.mutable_groups()->Add(spec.config().groups.begin(), spec.config().groups.end());
  Terminate(editor, victim, victim.vm.holding(), Copy::kDown);
  editor.RemoveVm(victim);
  Enqueue(editor, request);
}

// Returns whether all victims are gone.
bool EvictStopped(Editor& editor, uint64_t id) {
  for (const uint64_t vm : IdsOf(editor.index().victims_by_operation, id)) {
    if (editor.IsFull()) return false;
    if (IsDown(editor.table(), editor.table().vm(vm))) Evict(editor, editor.GuestWithRecord(vm));
  }
  const std::vector<uint64_t> left = IdsOf(editor.index().victims_by_operation, id);
  if (!left.empty())
    SetBlocker(editor, id,
               WaitingFor(editor.table().vm(left[0]), left.size(), " preempted VM(s) to stop"));
  return left.empty() && !editor.IsFull();
}

}  // namespace

std::optional<Nomination> FindVictims(const Editor& editor, const stored::Submission& request) {
  Nomination nomination = Plan(editor, request);
  if (nomination.holds.empty() || nomination.victims.size() > kMaxVictims ||
      !CanBook(editor.state(), nomination.holds))
    return std::nullopt;
  return nomination;
}

void StartPreemption(Editor& editor, uint64_t id, Nomination nomination) {
  editor.caches().queue.Remove(id, editor.table().submission(id));
  editor.caches().preemptors.insert(id);
  for (stored::Hold& hold : nomination.holds) {
    hold.set_operation(id);
    editor.Put(editor.NextId(), hold);
  }
  for (const uint64_t vm : nomination.victims) {
    Guest victim = editor.GuestWithRecord(vm);
    victim.record.set_preempted_by(id);
    SetMessage("preempted by a VM of higher priority", victim.record);
    Reassign(IsDown(editor.table(), victim.record) ? Presently::kDown : Presently::kUnknown,
             victim.record);
    editor.Put(victim);
  }
  EvictStopped(editor, id);
}

void AdvancePreemption(Editor& editor, uint64_t id) {
  std::vector<NodeId> nodes;
  for (const uint64_t hold : IdsOf(editor.index().holds_by_operation, id))
    nodes.push_back(NodeId{editor.table().hold(hold).node()});
  const bool is_usable = std::ranges::none_of(
      nodes, [&](NodeId node) { return editor.fleet().room(Fleet::RowOf(node)).cordoned; });
  if (is_usable && !EvictStopped(editor, id)) return;
  EndPreemption(editor, id);
  const stored::Submission& request = editor.table().submission(id);
  if (is_usable && TryPlace(editor, request, nodes).result.ok())
    return EndRequest(editor, id, stored::Operation::SUCCEEDED);
  SetBlocker(editor, id,
             Blocker{.reason = "its nominated node no longer fits; waiting for capacity",
                     .is_blocked = false});
  editor.caches().queue.Add(id, request);
  editor.caches().queue.OnConfigurationChange();
}

}  // namespace blixard::scheduler::lifecycle
