#include "scheduler/replicated/lifecycle/editor/controller_state.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <tuple>

#include "absl/strings/string_view.h"
#include "scheduler/replicated/lifecycle/editor/disks.h"
#include "scheduler/replicated/lifecycle/editor/vm_states.h"

namespace blixard::scheduler::lifecycle {
namespace {

constexpr uint64_t kAgentStartSeconds = 10;

auto AvailabilityOf(const stored::NodeRecord& node) {
  return std::tuple(node.incarnation(), node.silent(), node.unheard(), node.fenced(),
                    node.fenced_automatically(), node.fenced_incarnation(), ProblemOf(node));
}

Tier TierOfOperation(stored::Operation::Kind kind) {
  if (kind == stored::Operation::RESERVE) return Tier::kReservation;
  return kind == stored::Operation::REBALANCE ? Tier::kRebalance : Tier::kOperation;
}

}  // namespace

void ControllerState::OnVmChange(const KnownVm& vm) {
  OnBooking(vm.node);
  queue.OnPlacement();
  const LifecycleTable& table = state_.lifecycle();
  const auto id = static_cast<uint64_t>(vm.id);
  agenda.Notify(VmTopic(id));
  agenda.Notify(GuestsTopic(vm.node));
  if (!table.index().fenced.empty() && !IsAtRest(table.vm(id))) agenda.Notify(FenceTopic(vm.node));
  for (const uint64_t operation : IdsOf(table.index().operations_by_node, vm.node)) {
    const auto found = evacuations.find(operation);
    if (found == evacuations.end()) continue;
    if (auto& changed = found->second.changed) changed->insert(id);
  }
  if (vm.needs == nullptr || vm.needs->groups.empty()) return;
  indexes.disruptions.Invalidate(vm.node);
  for (const std::string& group : vm.needs->groups) OnGroupChange(group);
}

void ControllerState::OnRelease(NodeId node) {
  if (held_room.DependsOnRelease(node) && !IsUnavailable(state_.lifecycle().node(node)))
    OutdateHeldRoom();
  queue.OnRelease();
  OnPoolRelease();
  const Fleet& fleet = state_.ledger().fleet();
  const size_t row = Fleet::RowOf(node);
  if (!fleet.Contains(node)) return;
  // Once such a node is empty, it no longer counts toward a mass failure.
  if (fleet.is_cordoned(node) && IsOverdue(state_.lifecycle().node(node))) {
    node_failures_.reset();
    OutdateHeldRoom();
    agenda.Notify(kAnyNodeTopic);
  }
  if (!least_demand_ || fleet.room(row).cordoned) return;
  const std::optional<PreemptibleIndex>& victims = indexes.preemptible;
  if (victims && row < victims->rows() && !victims->vms(row).empty()) OnVictimsChange();
  if (!AvailableAmounts(fleet, row).Covers(*least_demand_)) return;
  released.Add(row);
  has_new_capacity_ = true;
}

void ControllerState::OnPoolRelease() {
  if (state_.ledger().fleet().pools().size() == 0) return;
  queue.OnRelease();
  agenda.Notify(kPoolTopic);
}

void ControllerState::OnStorageChange() {
  indexes.preemptible.reset();
  OnVictimsChange();
}

void ControllerState::OnNodeChange(NodeId node) {
  OutdateHeldRoom();
  node_failures_.reset();
  unfit_rows.Clear();
  queue.OnConfigurationChange();
  indexes.disruptions.Invalidate(node);
  agenda.Notify(NodeTopic(node));
  agenda.Notify(kAnyNodeTopic);
  OnRelease(node);
}

void ControllerState::OnGroupChange(absl::string_view group) {
  agenda.Notify(GroupTopic(group));
  if (held_room.HasMemberOf(state_.ledger().groups(), group)) OutdateHeldRoom();
  const bool has_victims = indexes.preemptible && indexes.preemptible->size() > 0;
  if (has_victims && indexes.disruptions.groups.contains(group)) OnVictimsChange();  // its budget
}

void ControllerState::OnReservation(absl::string_view tenant) {
  queue.WakeTenant(tenant);
  agenda.OfferCapacity(released, [](const Shape&) { return true; });
}

void ControllerState::OnDeparture(uint64_t vm, NodeId target) {
  if (held_room.Find(vm) == nullptr) {
    if (held_room.forecast().is_short) OutdateHeldRoom();
    return;
  }
  if (!held_room.Consume(vm, target)) OutdateHeldRoom();
  agenda.Notify(kHeldRoomTopic);
}

void ControllerState::OnSourceChange(NodeId node) {
  if (held_room.forecast().sources.contains(node)) OutdateHeldRoom();
}

void ControllerState::OnBooking(NodeId node) {
  if (held_room.forecast().sources.empty()) return;
  if (held_room.DependsOnBooking(state_.ledger().fleet(), node)) OutdateHeldRoom();
}

// New work must have its room before the next request runs.
void ControllerState::OnOperationChange(const stored::Operation& before,
                                        const stored::Operation& after) {
  const bool is_rollout = after.kind() == stored::Operation::MAINTAIN;
  if (after.node() == 0 && !is_rollout) return;
  const bool has_new_state = before.state() != after.state() || before.blocked() != after.blocked();
  const bool has_advanced =
      is_rollout && (has_new_state || before.maintenance().SerializeAsString() !=
                                          after.maintenance().SerializeAsString());
  if (before.kind() != after.kind() || has_advanced)
    return OutdateHeldRoom(HeldRoom::Validity::kVoid);
  if (has_new_state) OutdateHeldRoom();
}

void ControllerState::OutdateHeldRoom(HeldRoom::Validity validity) {
  // A rollout's own step outdates the forecast that it then waits on.
  agenda.Notify(kHeldRoomTopic);
  // Other work that has asked since has either replaced the forecast or set its expiry.
  if (!held_room.Outdate(validity, state_.time().value) || held_room.rows().empty()) return;
  queue.OnRelease();
  if (held_room.Outranks(RankOf(Tier::kStoppedDrain)))
    agenda.OfferCapacity(released, [](const Shape&) { return true; });
}

void ControllerState::OnNodeRecordChange(NodeId node, const stored::NodeRecord& before,
                                         const stored::NodeRecord& after) {
  agenda.Notify(GuestsTopic(node));
  agenda.Notify(FenceTopic(node));
  if (after.report_sequence() > 0 && expected_agents_.erase(node) > 0) OnNodeChange(node);
  const auto has_same_owner = [](const auto& one, const auto& other) {
    return one.vm() == other.vm() && one.owner_id() == other.owner_id();
  };
  if (!std::ranges::equal(before.unknown_guests(), after.unknown_guests(), has_same_owner))
    agenda.Notify(kUnknownGuestTopic);
  const bool has_other_guests = before.awaits_report() != after.awaits_report() ||
                                OwesReport(before) != OwesReport(after) ||
                                !std::ranges::equal(before.unknown_vms(), after.unknown_vms());
  if (has_other_guests) agenda.Notify(kUnknownGuestTopic);
  for (const uint64_t vm : after.unknown_vms()) {
    if (has_other_guests && state_.lifecycle().Has(RecordKind::kVm, vm))
      agenda.Wake({.tier = Tier::kFollow, .id = vm});
  }
  if (before.silent() != after.silent()) OutdateHeldRoom(HeldRoom::Validity::kVoid);
  if (!has_other_guests && AvailabilityOf(before) == AvailabilityOf(after)) return;
  OnNodeChange(node);
  if (IsOverdue(after)) agenda.Offer(kClusterSlotTopic);
  if (after.fenced()) agenda.Wake({.tier = Tier::kFence, .id = static_cast<uint32_t>(node)});
}

void ControllerState::OnVmRecordChange(uint64_t id, const stored::VmRecord& before,
                                       const stored::VmRecord& after) {
  if (before.node() == after.node() && !after.has_migration()) OnSourceChange(NodeId{after.node()});
  if (FindStrayCopy(state_.lifecycle(), id) != kNoNode)
    agenda.Wake({.tier = Tier::kFollow, .id = id});
  if (after.observed() == stored::VM_FAILED || after.parked() || after.booting() ||
      IsUnconfirmed(after))
    agenda.Wake({.tier = Tier::kRestart, .id = id});
  for (const stored::VmRecord* vm : {&before, &after}) {
    if (!vm->has_migration()) continue;
    WakeOperation(vm->migration().operation());
    agenda.Notify(GuestsTopic(NodeId{vm->migration().target()}));
  }
  if (!IsMigrating(before) || before.migration().phase() == after.migration().phase()) return;
  agenda.Offer(kClusterSlotTopic);
  if (IsMigrating(after)) return;
  OnSourceChange(NodeId{before.migration().target()});
  agenda.Offer(SlotTopic(NodeId{before.node()}));
  agenda.Offer(SlotTopic(NodeId{before.migration().target()}));
}

void ControllerState::OnHoldChange(const stored::Hold& hold) {
  agenda.Notify(GuestsTopic(NodeId{hold.node()}));
  if (IsBooked(hold)) agenda.Notify(FenceTopic(NodeId{hold.node()}));
  if (hold.kind() == stored::Hold::RESERVATION) WakeOperation(hold.operation());
  if (hold.kind() == stored::Hold::TERMINATING) agenda.Notify(VmTopic(hold.vm()));
  queue.OnPlacement();
  if (const SharedNeeds needs = state_.specs().Find(hold.needs())) {
    for (const std::string& group : needs->groups) OnGroupChange(group);
  }
}

void ControllerState::OnDisksChange(uint64_t vm, const stored::Disks& before,
                                    const stored::Disks& after) {
  if (after.quota_gib() < before.quota_gib()) queue.OnRelease();
  if (before.pool_gib() > 0) OnPoolRelease();
  if (before.node_gib() > 0) OnRelease(NodeId{before.node()});
  if (!state_.lifecycle().Has(RecordKind::kVm, vm)) return;
  if (after.node_gib() > 0) OnBooking(NodeId{after.node()});
  const Fleet& fleet = state_.ledger().fleet();
  if (AreLocal(fleet, before) == AreLocal(fleet, after) && before.pool() == after.pool()) return;
  agenda.Notify(VmTopic(vm));
  OnSourceChange(NodeId{after.node()});
}

// An absent record is an empty message.
void ControllerState::OnRecordChange(const stored::Record& before, const stored::Record& after) {
  const stored::Record& either = after.value_case() != RecordKind::VALUE_NOT_SET ? after : before;
  const uint64_t id = either.id();
  switch (either.value_case()) {
    case RecordKind::kNode:
      return OnNodeRecordChange(NodeId{static_cast<uint32_t>(id)}, before.node(), after.node());
    case RecordKind::kVm:
      return OnVmRecordChange(id, before.vm(), after.vm());
    case RecordKind::kDisks:
      return OnDisksChange(id, before.disks(), after.disks());
    case RecordKind::kHold:
      if (const stored::Hold& hold = either.hold();
          hold.kind() == stored::Hold::MIGRATION || hold.kind() == stored::Hold::NOMINATION) {
        if (!before.has_hold()) OnDeparture(hold.vm(), NodeId{hold.node()});
      }
      // The forecast leaves out a lost VM while it is preempting.
      if (before.hold().kind() == stored::Hold::NOMINATION && before.hold().vm() != 0)
        OutdateHeldRoom();
      if (after.has_hold()) OnBooking(NodeId{after.hold().node()});
      if (IsBooked(before.hold())) OnRelease(NodeId{before.hold().node()});
      return OnHoldChange(either.hold());
    case RecordKind::kOperation:
      agenda.Notify(OperationTopic(id));
      OnOperationChange(before.operation(), after.operation());
      if (either.operation().kind() == stored::Operation::MAINTAIN) unmaintained_rows.reset();
      if (IsFinished(before.operation()) || either.operation().kind() == stored::Operation::PLACE)
        return;
      if (!before.has_operation() || before.operation().state() != after.operation().state())
        WakeOperation(id);
      return;
    case RecordKind::kSubmission:
      for (const std::string& group : before.submission().groups()) OnGroupChange(group);
      if (!after.has_submission()) {
        queue.Remove(id);
        stalled_rows.erase(id);
      }
      if (before.submission().vm() != 0) OnPoolRelease();
      return;
    case RecordKind::kPolicy:
      queue.OnConfigurationChange();
      OnVictimsChange();
      return OnGroupChange(either.policy().name());
    case RecordKind::kCluster:
      // Inheriting ends a rehearsal, so more nodes may release disks.
      if (after.cluster().owner().inherited_ids_size() >
          before.cluster().owner().inherited_ids_size())
        agenda.Notify(kAnyNodeTopic);
      // It also decides whether an unknown guest is foreign.
      if (after.cluster().owner().inherited_ids_size() !=
          before.cluster().owner().inherited_ids_size())
        agenda.Notify(kUnknownGuestTopic);
      if (before.cluster().released_through() != after.cluster().released_through())
        queue.OnConfigurationChange();
      if (before.cluster().settings().SerializeAsString() ==
          after.cluster().settings().SerializeAsString())
        return;
      queue.OnConfigurationChange();  // the failover reserve
      OutdateHeldRoom(HeldRoom::Validity::kVoid);
      node_failures_.reset();
      return agenda.WakeAll();
    case RecordKind::kHost:
      return OnNodeChange(NodeId{static_cast<uint32_t>(id)});
    case RecordKind::kMove:
    case RecordKind::kUserData:
    case RecordKind::kCpuFeatures:
    case RecordKind::kMaintenanceOrder:
    case RecordKind::kEvent:
    case RecordKind::VALUE_NOT_SET:
      return;
  }
}

void ControllerState::ExpectAgent(NodeId node) {
  expected_agents_[node] = state_.time().value + kAgentStartSeconds;
}

bool ControllerState::HasOverdueAgent(uint64_t now) const {
  return std::ranges::any_of(expected_agents_,
                             [&](const auto& each) { return each.second <= now; });
}

void ControllerState::ForgetOverdueAgents() {
  std::erase_if(expected_agents_, [&](const auto& each) {
    const bool is_overdue = each.second <= state_.time().value;
    if (is_overdue) OnNodeChange(each.first);
    return is_overdue;
  });
}

void ControllerState::WakeOperation(uint64_t id) {
  agenda.Wake({.tier = TierOfOperation(state_.lifecycle().operation(id).kind()), .operation = id});
}

// A preemptor with a nomination waits for its own victims, and a request from a backup for the
// nodes' reports. Neither says anything about other requests of its shape.
void ControllerState::Requeue(uint64_t id) {
  const LifecycleTable& table = state_.lifecycle();
  const bool is_nominated = !IdsOf(table.index().holds_by_operation, id).empty();
  const bool is_restored = id <= table.cluster().generation_base();
  queue.Add(id, table.submission(id), is_nominated ? id << 1 : is_restored);
  if (is_nominated) WakeOperation(id);
}

void ControllerState::OnUnmetDemand(const Amounts& size) {
  least_demand_ = Min(least_demand_.value_or(size), size);
  ++unmet_demands_;
  // The failure suggests that the released capacity is used up.
  released.Measure(state_.ledger().fleet());
}

uint64_t ControllerState::failed_retries() const {
  return failures_time_ == state_.time() ? failures_ : 0;
}

void ControllerState::CountFailedRetries(uint64_t count) {
  failures_ = failed_retries() + count;
  failures_time_ = state_.time();
}

void ControllerState::BeginRound() {
  node_failures_.reset();
  agenda.WakeDue(state_.time().value);
  ExpireHeldRoom();
  if (!HasEvents()) return;
  released.Measure(state_.ledger().fleet());
  if (has_new_capacity_ || has_new_victims_) {
    agenda.OfferCapacity(released,
                         [&](const Shape& shape) { return has_new_victims_ && shape.may_preempt; });
  }
  has_new_capacity_ = has_new_victims_ = false;
  least_demand_ = queue.BeginRound(state_.ledger(), released);
  if (const std::optional<Amounts> least = agenda.ComputeLeastSize())
    least_demand_ = Min(least_demand_.value_or(*least), *least);
}

bool ControllerState::HasMassFailure() {
  const LifecycleTable& table = state_.lifecycle();
  return (!table.index().silent.empty() || !table.index().unheard.empty()) &&
         node_failures().IsMassFailure(table.settings());
}

const NodeFailures& ControllerState::node_failures() {
  if (!node_failures_)
    node_failures_ =
        CountNodeFailures(state_.ledger().fleet(), state_.lifecycle(), state_.time().value);
  return *node_failures_;
}

void ControllerState::Suspend(const Task& task) {
  constexpr uint64_t kFirstSeconds = 60;
  constexpr uint32_t kDoublings = 6;
  Suspension& suspension = suspensions_[task];
  suspension.until =
      state_.time().value + (kFirstSeconds << std::min(suspension.count++, kDoublings));
}

uint64_t ControllerState::SuspendedUntil(const Task& task) const {
  const auto found = suspensions_.find(task);
  return found == suspensions_.end() ? 0 : found->second.until;
}

void ControllerState::InheritFrom(ControllerState& outdated) {
  suspensions_.swap(outdated.suspensions_);
  expected_agents_.swap(outdated.expected_agents_);
  stalled_rows.swap(outdated.stalled_rows);
}

}  // namespace blixard::scheduler::lifecycle
