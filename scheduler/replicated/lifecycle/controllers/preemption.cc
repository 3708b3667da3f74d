#include "scheduler/replicated/lifecycle/controllers/preemption.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/types/span.h"
#include "scheduler/operations/preemption.h"
#include "scheduler/operations/trial.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/lifecycle/controllers/operations.h"
#include "scheduler/replicated/lifecycle/controllers/pending_requests.h"
#include "scheduler/replicated/lifecycle/editor/holds.h"
#include "scheduler/replicated/lifecycle/editor/vm_states.h"
#include "scheduler/replicated/lifecycle/planning/attempt.h"
#include "scheduler/replicated/lifecycle/planning/disruption.h"
#include "scheduler/replicated/lifecycle/planning/request_builder.h"
#include "scheduler/replicated/store/lifecycle_booking.h"
#include "scheduler/search/memory_limit.h"

namespace blixard::scheduler::lifecycle {
namespace {

// How long an agent may take to stop a victim.
constexpr uint64_t kStopSeconds = 300;

PreemptibleIndex& EnsureIndex(const Editor& editor) {
  std::optional<PreemptibleIndex>& index = editor.controller_state().indexes.preemptible;
  if (index) return *index;
  index.emplace();
  editor.table().records().Scan(RecordKind::kVm, 0, [&](const stored::Record& record) {
    if (record.vm().options().preemptible()) editor.IndexVm(editor.VmWithRecord(record.id()));
    return true;
  });
  return *index;
}

// Adds the rows on which the preemptors would take measured memory that is held for a higher rank.
// A victim may be using none of its memory, so they must fit beside the holds before any eviction.
void ExcludeHeldMemory(const Editor& editor, absl::Span<const Preemptor> preemptors,
                       std::vector<uint64_t>& rows) {
  const Exclusion* rule = preemptors.empty() ? nullptr : preemptors[0].claim.FindHeldCapacity();
  if (rule == nullptr) return;
  uint64_t mib = 0;
  for (const Preemptor& vm : preemptors) mib += vm.claim.demand.resources.memory_mib;
  const Demand memory = {
      .resources = {.memory_mib = static_cast<uint32_t>(std::min<uint64_t>(mib, kMaxAmount))}};
  const HeldRoom& held = editor.controller_state().held_room;
  for (const Forecast::Vm& vm : held.forecast().vms) {
    const size_t row = Fleet::RowOf(vm.target.node);
    if (vm.unbacked_mib && vm.Outranks(rule->rank) && held.Find(vm.id) != nullptr &&
        held.IsNeeded(editor.fleet(), row, memory, rule->rank))
      Exclude(rows, row);
  }
}

// Other preemptions count on a victim until its preemptor's oldest hold on its node is overdue.
bool IsOnTime(const Editor& editor, const stored::VmRecord& victim) {
  for (const uint64_t id : IdsOf(editor.index().holds_by_operation, victim.preempted_by())) {
    const stored::Hold& hold = editor.table().hold(id);
    if (hold.node() == victim.node()) return editor.now() < hold.created() + kStopSeconds;
  }
  return false;
}

Nomination PlanNomination(const Editor& editor, std::vector<Preemptor> preemptors,
                          std::vector<uint64_t> excluded_rows) {
  PreemptibleIndex& index = EnsureIndex(editor);
  if (index.size() == 0 && editor.index().victims_by_operation.empty()) return {};
  ExcludeHeldMemory(editor, preemptors, excluded_rows);
  std::vector<Exclusion> rules(excluded_rows.empty() ? 0 : preemptors.size());
  for (size_t i = 0; i < rules.size(); ++i) {
    rules[i] = {.name = kHeldRoomRule,
                .rows = &excluded_rows,
                .next = std::exchange(preemptors[i].claim.exclusions, &rules[i])};
  }
  const auto allowance = [&](GroupTable::GroupId group) { return ComputeAllowance(editor, group); };
  Transaction trial(editor.state().engine().journal);
  // Earlier victims overlap with their holds, so that room would be made twice. Under a memory
  // limit they stay booked, because an idle victim frees less memory than it has booked.
  std::set<NodeId> freeing;
  for (const auto& [id, vm] : editor.index().victims_by_operation) {
    const PlacedVmRecord victim = editor.VmWithRecord(vm);
    if (!IsOnTime(editor, victim.record) || HasMemoryLimit(editor.state().engine())) continue;
    Claim booking = WithoutQuota(ClaimOf(editor, victim));
    booking.group_count = 0;  // it still counts against its disruption budgets
    trial.Release(booking, victim.vm.holding());
    freeing.insert(victim.vm.node);
  }
  const Preemption plan =
      PlanPreemption(editor.state().engine(), trial, index, preemptors, allowance);
  if (!plan.ok() || plan.victims.size() > kMaxVictims) return {};
  const auto is_freed = [&](const Holding& target) { return freeing.contains(target.node); };
  if (plan.victims.empty() && std::ranges::none_of(plan.holdings, is_freed)) return {};
  Nomination nomination = {.victims = plan.victims};
  for (size_t i = 0; i < preemptors.size(); ++i) {
    nomination.holds.push_back(
        MakeHold(editor, stored::Hold::NOMINATION, preemptors[i].claim, plan.holdings[i]));
  }
  return nomination;
}

// A deleted victim keeps its capacity until its guest has stopped.
const stored::Hold* FindStoppingGuest(const Editor& editor, NodeId node) {
  for (const uint64_t id : IdsOf(editor.index().holds_by_node, node)) {
    const stored::Hold& hold = editor.table().hold(id);
    if (hold.kind() == stored::Hold::TERMINATING && IsBooked(hold)) return &hold;
  }
  return nullptr;
}

// Without an agent, a victim stops only when its owner acts.
void ExcludeManualStops(const Editor& editor, std::vector<uint64_t>& rows) {
  const auto check = [&](NodeId node) {
    if (!HasAgent(editor.table().node(node))) Exclude(rows, Fleet::RowOf(node));
  };
  const PreemptibleIndex& index = EnsureIndex(editor);
  for (size_t row = 0; row < index.rows(); ++row) {
    if (!index.vms(row).empty()) check(Fleet::IdOfRow(row));
  }
  for (const auto& [id, vm] : editor.index().victims_by_operation)
    check(NodeId{editor.table().vm(vm).node()});
}

// A VM stays down on a node of last resort, and may on one with an overdue victim, so any victims
// elsewhere are better. With `overdue` holds to replace or any `tried` row, it uses no such node.
Nomination Nominate(const Editor& editor, std::vector<Preemptor> preemptors,
                    absl::Span<const uint64_t> overdue,
                    const std::vector<uint64_t>* tried = nullptr) {
  std::vector<uint64_t> stalled = tried != nullptr ? *tried : std::vector<uint64_t>();
  const bool must_leave = !overdue.empty() || !stalled.empty();
  const auto plan = [&](std::vector<Preemptor> vms, std::vector<uint64_t> excluded) {
    if (!overdue.empty() || tried != nullptr) ExcludeManualStops(editor, excluded);
    return PlanNomination(editor, std::move(vms), std::move(excluded));
  };
  for (const auto& [id, vm] : editor.index().victims_by_operation) {
    const stored::VmRecord& victim = editor.table().vm(vm);
    if (!IsOnTime(editor, victim)) Exclude(stalled, Fleet::RowOf(NodeId{victim.node()}));
  }
  for (const uint64_t hold : overdue) {
    const NodeId node{editor.table().hold(hold).node()};
    if (FindStoppingGuest(editor, node) != nullptr) Exclude(stalled, Fleet::RowOf(node));
  }
  if (!preemptors.empty() &&
      (preemptors[0].claim.last_resort_rows != nullptr || !stalled.empty())) {
    std::vector<Preemptor> on_agents = preemptors;
    for (Preemptor& vm : on_agents) vm.claim.excluded_rows = vm.claim.last_resort_rows;
    Nomination nomination = plan(std::move(on_agents), stalled);
    if (!nomination.holds.empty() || must_leave) return nomination;
  }
  return plan(std::move(preemptors), {});
}

// The holds come on top of the victims, which could overflow the amounts of a huge node.
bool CanBook(PlannedState& state, absl::Span<const stored::Hold> holds) {
  Transaction trial(state.engine().journal);
  return !holds.empty() && std::ranges::all_of(holds, [&](const stored::Hold& hold) {
    return BookHold(hold, state.specs(), trial);
  });
}

void OrderStops(Editor& editor, uint64_t id, Nomination& nomination) {
  for (stored::Hold& hold : nomination.holds) {
    hold.set_operation(id);
    hold.set_created(editor.now());
    editor.Put(editor.NextId(), hold);
  }
  for (const uint64_t vm : nomination.victims) {
    PlacedVmRecord victim = editor.VmWithRecord(vm);
    victim.record.set_preempted_by(id);
    SetMessage("preempted by a VM of higher priority", victim.record);
    Reassign(IsDown(editor.table(), victim.record) ? PowerState::kDown : PowerState::kUnknown,
             victim.record);
    editor.Put(victim);
  }
}

// A VM whose disks are on its node's default pool joins it, since it is about to lose its node.
std::string EncodeNeedsOfVictim(const Editor& editor, const PlacedVmRecord& victim,
                                const DecodedVm& spec) {
  std::string needs;
  EncodeNeedsOf(spec.config(), needs);
  Transaction trial(editor.state().engine().journal);
  const Claim booking = trial.Resolve(spec.For(victim.record.tenant())).value();
  RequestBuilder requests(editor, {.move = {PlacementReason::kPreempted}});
  const PoolId pool = requests.Build(trial.arena(), booking, victim).demand.storage_pool;
  if (pool == booking.demand.storage_pool) return needs;
  const NewVm joining = {.needs = needs, .storage_pool = editor.fleet().pools().at(pool).spec.name};
  std::string joined;
  return editor.state().specs().EncodeInPool(victim.vm.resources, joining, joined) ? joined : needs;
}

void Evict(Editor& editor, const PlacedVmRecord& victim) {
  const DecodedVm spec(victim.vm.resources, victim.vm.needs, victim.vm.lifetime_s);
  const std::string needs = EncodeNeedsOfVictim(editor, victim, spec);
  const bool is_manual = spec.config().spec.policy == kManualPolicy;
  stored::Submission request;
  VmBatchWriter(1, 1, *request.mutable_batch())
      .Add({.name = victim.record.name(),
            .resources = victim.vm.resources,
            .needs = needs,
            .labels = editor.state().LabelsOf(victim.key(), victim.vm.id),
            .node = is_manual ? editor.fleet().name(victim.vm.node) : ""});
  *request.mutable_options() = victim.record.options();
  if (victim.record.has_config()) *request.mutable_config() = victim.record.config();
  request.set_stopped(victim.record.stopped());
  request.set_wait(true);
  request.set_tenant(victim.record.tenant());
  request.set_vm(victim.id());
  request.set_generation(victim.record.generation() + 1);  // that of its termination
  Terminate(editor, victim, victim.vm.holding(), Copy::kDown);
  editor.RemoveVm(victim);
  Enqueue(editor, request);
}

// A request gives its victims as long as it had waited before, up to an hour. At a fixed interval,
// it would never start where all stops are slow.
uint64_t ReplacementTimeOf(const Editor& editor, const stored::Hold& hold) {
  const uint64_t waited = hold.created() - editor.table().operation(hold.operation()).created();
  return hold.created() + std::clamp<uint64_t>(waited, kStopSeconds, 3600);
}

enum class LastResorts : uint8_t { kAllowed, kExcluded };

bool FitsWithoutVictims(const Editor& editor, const stored::Submission& request,
                        const PlacementPurpose& purpose, LastResorts last_resorts) {
  ResolvedGang gang(editor, request, purpose);
  for (VmToPlace& vm : gang.vms()) {
    if (last_resorts == LastResorts::kExcluded) vm.claim.excluded_rows = vm.claim.last_resort_rows;
  }
  return gang.status().ok() && PlaceAll(editor.state().engine(), gang.vms()).back().is_placed();
}

// What the request could do without its nomination.
struct Alternative {
  bool fits = false;
  std::optional<Nomination> nomination{};
};

Alternative FindAlternative(const Editor& editor, uint64_t id, bool may_change_victims,
                            LastResorts last_resorts) {
  const stored::Submission& request = editor.table().submission(id);
  Transaction trial(editor.state().engine().journal);
  for (const uint64_t hold : IdsOf(editor.index().holds_by_operation, id))
    ReleaseHold(editor.table().hold(hold), editor.state().specs(), trial);
  if (FitsWithoutVictims(editor, request, PurposeOf(request), last_resorts)) return {.fits = true};
  if (!may_change_victims) return {};
  std::vector<uint64_t>& stalled = editor.controller_state().stalled_rows[id];
  if (auto untried = FindVictims(editor, request, &stalled)) return {.nomination = untried};
  stalled.clear();  // every host has had its turn
  return {.nomination = FindVictims(editor, request, &stalled)};
}

}  // namespace

std::optional<Nomination> FindVictims(const Editor& editor, const stored::Submission& request,
                                      const std::vector<uint64_t>* stalled_rows) {
  // No VM is stopped for a shortage that may pass.
  if (editor.controller_state().held_room.Outranks(RankOf(Tier::kQueue)) &&
      FitsWithoutVictims(editor, request,
                         {.move = PurposeOf(request).move, .ignores_held_room = true},
                         LastResorts::kAllowed))
    return std::nullopt;
  ResolvedGang gang(editor, request);
  if (!gang.status().ok()) return std::nullopt;
  std::vector<Preemptor> preemptors;
  for (const VmToPlace& vm : gang.vms())
    preemptors.push_back(
        {.claim = vm.claim, .priority = request.options().priority(), .node = vm.node});
  Nomination nomination = Nominate(editor, std::move(preemptors), /*overdue=*/{}, stalled_rows);
  // Or each of many requests would pass the quota alone, and evict VMs for nothing.
  for (stored::Hold& hold : nomination.holds) {
    hold.set_tenant(request.tenant());
    hold.set_counts_toward_quota(true);
  }
  if (!CanBook(editor.state(), nomination.holds)) return std::nullopt;
  return nomination;
}

void StartPreemption(Editor& editor, uint64_t id, Nomination nomination) {
  OrderStops(editor, id, nomination);
  editor.controller_state().Requeue(id);
}

std::optional<Blocker> AwaitVictims(Editor& editor, uint64_t id, const stored::Hold& nomination) {
  const NodeId node{nomination.node()};
  std::optional<Blocker> waiting;
  size_t left = 0;
  for (const PlacedVmRecord& victim : editor.VmsOn(node)) {
    if (victim.record.preempted_by() != id && !IsOnTime(editor, victim.record)) continue;
    if (IsDown(editor.table(), victim.record) && !editor.IsFull()) {
      Evict(editor, victim);
    } else if (left++ == 0) {
      waiting = WaitingFor(victim.record, "");
    }
  }
  if (waiting) {
    absl::StrAppend(&waiting->reason, left, " preempted VM(s) to stop");
  } else if (const stored::Hold* guest = FindStoppingGuest(editor, node)) {
    waiting = {.tenant = guest->tenant(),
               .vm = guest->name(),
               .reason = "waiting for a deleted VM to stop"};
  } else {
    return std::nullopt;
  }
  const uint64_t overdue = nomination.created() + kStopSeconds;
  waiting->is_blocked = HasAgent(editor.table().node(node)) && editor.now() >= overdue;
  editor.agenda().WaitFor(GuestsTopic(node));
  editor.agenda().WaitFor(NodeTopic(node));
  if (overdue > editor.now()) editor.agenda().WaitUntil(overdue);
  return waiting;
}

void AdvancePreemption(Editor& editor, uint64_t id) {
  std::vector<stored::Hold> holds;
  std::vector<std::string> nodes;
  bool is_usable = true;
  bool has_last_resort = false;
  for (const uint64_t hold : IdsOf(editor.index().holds_by_operation, id)) {
    const NodeId node{holds.emplace_back(editor.table().hold(hold)).node()};
    nodes.emplace_back(editor.fleet().name(node));
    const SharedNeeds needs = editor.state().specs().Find(holds.back().needs());
    const VmRef vm = {.spec = needs ? &needs->vm : nullptr,
                      .submission = &editor.table().submission(id)};
    is_usable &= !editor.fleet().room(Fleet::RowOf(node)).cordoned &&
                 FindLack(editor.table(), node, NeedsOf(editor.table(), vm)).empty();
    has_last_resort |= IsLastResort(editor.table(), node, vm.submission->options().template_name());
  }
  std::optional<Blocker> waiting;
  for (const stored::Hold& hold : holds) {
    const auto blocker = is_usable ? AwaitVictims(editor, id, hold) : std::nullopt;
    if (blocker && blocker->is_blocked && editor.now() >= ReplacementTimeOf(editor, hold))
      Exclude(editor.controller_state().stalled_rows[id], Fleet::RowOf(NodeId{hold.node()}));
    KeepWorst(waiting, blocker);
  }
  if (editor.IsFull()) return;
  if (waiting) {
    Alternative other = FindAlternative(
        editor, id, waiting->is_blocked && editor.now() >= ReplacementTimeOf(editor, holds[0]),
        waiting->is_blocked || has_last_resort ? LastResorts::kAllowed : LastResorts::kExcluded);
    if (!other.fits && !other.nomination) {
      editor.controller_state().queue.Sleep(id, WakeOn::kAnyChange, {}, editor.state().ledger());
      editor.controller_state().OnUnmetDemand({});
      return SetBlocker(editor, id, waiting);
    }
    EndPreemption(editor, id);
    if (other.nomination) return StartPreemption(editor, id, *std::move(other.nomination));
    nodes.clear();
  }
  EndPreemption(editor, id);
  const auto place = [&](absl::Span<const std::string> targets) {
    return TryPlace(editor, editor.table().submission(id), Turn::kQueued, targets).result.ok();
  };
  // An eviction can open other nodes too, by way of the failover reserve or a group's rule.
  if (is_usable && ((has_last_resort && place({})) || place(nodes)))
    return EndRequest(editor, id, stored::Operation::SUCCEEDED);
  SetBlocker(editor, id,
             Blocker{.reason = "its nominated node no longer fits; waiting for capacity",
                     .is_blocked = false});
  editor.controller_state().Requeue(id);
  editor.controller_state().queue.Wake(id);
}

void AbandonPreemption(Editor& editor, uint64_t id) {
  EndPreemption(editor, id);
  if (!editor.table().Has(RecordKind::kSubmission, id)) return;
  editor.controller_state().Requeue(id);
  editor.controller_state().queue.Wake(id);
}

void WatchNomination(Editor& editor, uint64_t id) {
  const std::vector<uint64_t> holds = IdsOf(editor.index().holds_by_operation, id);
  if (holds.empty()) return;
  const stored::Hold& hold = editor.table().hold(holds[0]);
  for (const uint64_t due : {hold.created() + kStopSeconds, ReplacementTimeOf(editor, hold)})
    due > editor.now() ? editor.agenda().WaitUntil(due) : editor.controller_state().queue.Wake(id);
}

bool PreemptForRecovery(Editor& editor, uint64_t id, const std::vector<Member>& lost,
                        const std::vector<uint64_t>& overdue) {
  std::vector<const PlacedVmRecord*> guests;
  Nomination nomination;
  {
    std::vector<DecodedVm> specs;
    Transaction trial(editor.state().engine().journal);
    for (const uint64_t hold : overdue)
      ReleaseHold(editor.table().hold(hold), editor.state().specs(), trial);
    std::vector<Preemptor> gang;
    RequestBuilder requests(editor, {.move = {PlacementReason::kRecovery}});
    for (const auto& [guest, target] : lost) {
      const DecodedVm& spec = specs.emplace_back(guest.vm.resources, guest.vm.needs);
      const Claim booking = trial.Resolve(spec.For(guest.record.tenant(), guest.vm.until)).value();
      trial.Release(booking, guest.vm.holding());
      if (!ShouldRun(guest.record) || guest.vm.node != lost[0].guest.vm.node) continue;
      guests.push_back(&guest);
      gang.push_back({.claim = WithoutQuota(requests.Build(trial.arena(), booking, guest)),
                      .priority = guest.record.options().priority()});
    }
    if (gang.size() > 1 && gang.size() <= kMaxMoveGroupVms)
      nomination = Nominate(editor, gang, overdue);
    if (nomination.holds.empty() && overdue.size() < 2)
      nomination = Nominate(editor, {gang[0]}, overdue);
  }
  for (size_t i = 0; i < nomination.holds.size(); ++i) {
    stored::Hold& hold = nomination.holds[i];
    hold.set_vm(guests[i]->id());
    hold.set_tenant(guests[i]->record.tenant());
    hold.set_name(guests[i]->record.name());
  }
  // Ending all nominations of one operation must fit a decision.
  if (IdsOf(editor.index().victims_by_operation, id).size() + nomination.victims.size() >
          kMaxVictims ||
      IdsOf(editor.index().holds_by_operation, id).size() + nomination.holds.size() > kMaxVictims ||
      !CanBook(editor.state(), nomination.holds))
    return false;
  for (const uint64_t hold : overdue) EndNomination(editor, hold);
  OrderStops(editor, id, nomination);
  return true;
}

}  // namespace blixard::scheduler::lifecycle
