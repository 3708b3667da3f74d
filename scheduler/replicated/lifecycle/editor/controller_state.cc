#include "scheduler/replicated/lifecycle/editor/controller_state.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <tuple>

#include "absl/strings/string_view.h"
#include "scheduler/replicated/store/node_failures.h"

namespace blixard::scheduler::lifecycle {
namespace {

constexpr uint64_t kAgentStartSeconds = 10;

auto AvailabilityOf(const stored::NodeRecord& node) {
  return std::tuple(node.incarnation(), node.silent(), node.unheard(), node.fenced(),
                    node.fenced_automatically(), node.fenced_incarnation(), node.problem());
}

Tier TierOf(stored::Operation::Kind kind) {
  if (kind == stored::Operation::RESERVE) return Tier::kReservation;
  return kind == stored::Operation::REBALANCE ? Tier::kRebalance : Tier::kOperation;
}

}  // namespace

void ControllerState::OnVmChange(const KnownVm& vm) {
  queue.OnPlacement();
  agenda.Notify(VmTopic(static_cast<uint64_t>(vm.id)));
  agenda.Notify(GuestsTopic(vm.node));
  if (vm.needs == nullptr || vm.needs->groups.empty()) return;
  indexes.disruptions.Invalidate(vm.node);
  for (const std::string& group : vm.needs->groups) OnGroupChange(group);
}

void ControllerState::OnRelease(NodeId node) {
  queue.OnRelease();
  OnPoolRelease();
  const Fleet& fleet = state_.ledger().fleet();
  const size_t row = Fleet::RowOf(node);
  if (!least_demand_ || !fleet.Contains(node) || fleet.room(row).cordoned) return;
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

void ControllerState::OnNodeChange(NodeId node) {
  has_mass_failure_.reset();
  unfit_rows.Clear();
  queue.OnConfigurationChange();
  indexes.disruptions.Invalidate(node);
  agenda.Notify(NodeTopic(node));
  agenda.Notify(kAnyNodeTopic);
  OnRelease(node);
}

void ControllerState::OnGroupChange(absl::string_view group) {
  agenda.Notify(GroupTopic(group));
  const bool has_victims = indexes.preemptible && indexes.preemptible->size() > 0;
  if (has_victims && indexes.disruptions.groups.contains(group)) OnVictimsChange();  // its budget
}

void ControllerState::OnReservation(absl::string_view tenant) {
  queue.WakeTenant(tenant);
  agenda.OfferCapacity(released, [](const Shape&) { return true; });
}

void ControllerState::OnNodeRecordChange(NodeId node, const stored::NodeRecord& before,
                                         const stored::NodeRecord& after) {
  agenda.Notify(GuestsTopic(node));
  if (after.report_sequence() > 0 && expected_agents_.erase(node) > 0) OnNodeChange(node);
  const bool has_other_guests = before.awaits_report() != after.awaits_report() ||
                                !std::ranges::equal(before.unknown_vms(), after.unknown_vms());
  if (has_other_guests) agenda.Notify(kUnknownGuestTopic);
  if (!has_other_guests && AvailabilityOf(before) == AvailabilityOf(after)) return;
  OnNodeChange(node);
  if (IsOverdue(after)) agenda.Offer(kClusterSlotTopic);
  if (after.fenced()) agenda.Wake({.tier = Tier::kFence, .id = static_cast<uint32_t>(node)});
}

void ControllerState::OnVmRecordChange(uint64_t id, const stored::VmRecord& before,
                                       const stored::VmRecord& after) {
  if (after.observed() == stored::VM_FAILED || after.parked())
    agenda.Wake({.tier = Tier::kRestart, .id = id});
  for (const stored::VmRecord* vm : {&before, &after}) {
    if (!vm->has_migration()) continue;
    WakeOperation(vm->migration().operation());
    agenda.Notify(GuestsTopic(NodeId{vm->migration().target()}));
  }
  if (!IsMigrating(before) || before.migration().phase() == after.migration().phase()) return;
  agenda.Offer(kClusterSlotTopic);
  if (IsMigrating(after)) return;
  agenda.Offer(SlotTopic(NodeId{before.node()}));
  agenda.Offer(SlotTopic(NodeId{before.migration().target()}));
}

void ControllerState::OnHoldChange(const stored::Hold& hold) {
  agenda.Notify(GuestsTopic(NodeId{hold.node()}));
  if (hold.kind() == stored::Hold::RESERVATION) WakeOperation(hold.operation());
  if (hold.kind() == stored::Hold::TERMINATING) agenda.Notify(VmTopic(hold.vm()));
  queue.OnPlacement();
  if (const SharedNeeds needs = state_.specs().Find(hold.needs())) {
    for (const std::string& group : needs->groups) OnGroupChange(group);
  }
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
    case RecordKind::kHold:
      if (IsBooked(before.hold())) OnRelease(NodeId{before.hold().node()});
      return OnHoldChange(either.hold());
    case RecordKind::kOperation:
      agenda.Notify(OperationTopic(id));
      if (either.operation().kind() == stored::Operation::MAINTAIN) unmaintained_rows.reset();
      if (IsFinished(before.operation()) || either.operation().kind() == stored::Operation::PLACE)
        return;
      if (!before.has_operation() || before.operation().state() != after.operation().state())
        WakeOperation(id);
      return;
    case RecordKind::kSubmission:
      for (const std::string& group : before.submission().groups()) OnGroupChange(group);
      if (!after.has_submission()) queue.Remove(id);
      if (before.submission().vm() != 0) OnPoolRelease();
      return;
    case RecordKind::kPolicy:
      queue.OnConfigurationChange();
      OnVictimsChange();
      return OnGroupChange(either.policy().name());
    case RecordKind::kCluster:
      if (before.cluster().released_through() != after.cluster().released_through())
        queue.OnConfigurationChange();
      if (before.cluster().settings().SerializeAsString() ==
          after.cluster().settings().SerializeAsString())
        return;
      queue.OnConfigurationChange();  // the failover reserve
      has_mass_failure_.reset();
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
  agenda.Wake({.tier = TierOf(state_.lifecycle().operation(id).kind()), .operation = id});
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
  has_mass_failure_.reset();
  agenda.WakeDue(state_.time().value);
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
  if (!has_mass_failure_) has_mass_failure_ = scheduler::HasMassFailure(state_);
  return *has_mass_failure_;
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
}

}  // namespace blixard::scheduler::lifecycle
