#include "scheduler/replicated/lifecycle/editor/held_room.h"

#include <algorithm>
#include <utility>

#include "scheduler/operations/trial.h"
#include "scheduler/state/node_parts.h"

namespace blixard::scheduler::lifecycle {
namespace {

// Whether the held VM passes the memory limit if `left` stays unbooked beside it.
bool HasMeasuredMemory(const Forecast::Vm& vm, const Amounts& left) {
  return !vm.unbacked_mib || left.of[1] >= *vm.unbacked_mib;
}

// Whether the row has room for `demand` and for those of its holds that `counts` selects.
bool FitsWithHolds(const Fleet& fleet, size_t row, const Demand& demand, const Forecast& forecast,
                   const std::vector<size_t>& holds, const auto& counts) {
  Amounts free = AvailableAmounts(fleet, row);
  bool has_parts = false;
  for (const size_t position : holds) {
    const Forecast::Vm& vm = forecast.vms[position];
    if (!counts(vm)) continue;
    if (!free.Covers(AmountsOf(vm.demand))) return false;
    free = free - AmountsOf(vm.demand);
    if (!HasMeasuredMemory(vm, free - AmountsOf(demand))) return false;
    has_parts |= vm.demand.needs_parts();
  }
  if (!free.Covers(AmountsOf(demand))) return false;
  if (!has_parts) return true;
  // The further VM chooses first, as it will when it is placed.
  NodeParts parts = fleet.parts(row);
  const auto take = [&](const Demand& each) {
    if (!each.needs_parts()) return true;
    if (!PartsFit(parts, each)) return false;
    TakeParts(parts, each, PickFittingParts(parts, each));
    return true;
  };
  return take(demand) && std::ranges::all_of(holds, [&](size_t position) {
           return !counts(forecast.vms[position]) || take(forecast.vms[position].demand);
         });
}

void ExcludeDomainOf(const GroupTable::RuleView& rule, size_t row, std::vector<uint64_t>& rows) {
  Exclude(rows, row);
  if (rule.topology == nullptr || rule.DomainOf(row) == NodePartition::kNoDomain) return;
  for (const auto& [position, bits] : rule.topology->words(rule.DomainOf(row))) {
    rows.resize(std::max<size_t>(rows.size(), position + 1));
    rows[position] |= bits;
  }
}

}  // namespace

void HeldRoom::Replace(Forecast forecast) {
  forecast_ = std::move(forecast);
  validity_ = Validity::kCurrent;
  expires_ = forecast_.expires;
  verdicts_.clear();
  by_vm_.clear();
  by_row_.clear();
  by_group_.clear();
  rows_.clear();
  ranks_.clear();
  displaced_ = {};
  for (size_t i = 0; i < forecast_.vms.size(); ++i) {
    const Forecast::Vm& vm = forecast_.vms[i];
    by_vm_[vm.id] = i;
    for (const GroupTable::GroupId group : vm.groups) by_group_[group].push_back(i);
    Row& row = by_row_[Fleet::RowOf(vm.target.node)];
    row.holds.push_back(i);
    if (!vm.is_standby) row.total = row.total + AmountsOf(vm.demand);
    const bool is_summed = !vm.is_standby && !vm.is_blocked && !vm.demand.needs_parts() &&
                           vm.unbacked_mib.value_or(0) == 0;
    row.summed_rank = is_summed ? std::min(row.summed_rank, vm.rank) : INT64_MIN;
    Exclude(rows_, Fleet::RowOf(vm.target.node));
    ranks_.insert(vm.rank);
    CountDisplaced(vm, 1);
  }
  if (forecast_.next_drain == kNoNode) return;
  Exclude(rows_, Fleet::RowOf(forecast_.next_drain));
  ranks_.insert(RankOf(Tier::kNextDrain));
}

bool HeldRoom::MayForecast(uint64_t now) {
  if (std::exchange(effort_time_, now) != now) effort_ = 0;
  if (effort_ >= kMaxForecastVms) expires_ = std::min(expires_, now + 1);
  return effort_ < kMaxForecastVms;
}

std::optional<Blocker> HeldRoom::FindVerdict(NodeId node,
                                             absl::FunctionRef<std::optional<Blocker>()> compute) {
  return verdicts_.contains(node) ? verdicts_[node] : verdicts_[node] = compute();
}

bool HeldRoom::Outdate(Validity validity, uint64_t now) {
  if (HasExpired(now)) {
    expires_ = UINT64_MAX;
    validity = Validity::kVoid;
  }
  return std::exchange(validity_, std::max(validity_, validity)) < validity;
}

bool HeldRoom::Consume(uint64_t vm, NodeId target) {
  const auto found = by_vm_.extract(vm);
  if (!found) return false;
  const Forecast::Vm& held = forecast_.vms[found.mapped()];
  Row& row = by_row_.at(Fleet::RowOf(held.target.node));
  std::erase(row.holds, found.mapped());
  if (!held.is_standby) row.total = row.total - AmountsOf(held.demand);
  for (const GroupTable::GroupId group : held.groups)
    std::erase(by_group_.at(group), found.mapped());
  ranks_.erase(ranks_.find(held.rank));
  CountDisplaced(held, -1);
  return held.target.node == target && !held.is_standby;
}

bool HeldRoom::IsNeeded(const Fleet& fleet, size_t row, const Demand& demand, int64_t rank) const {
  if (Fleet::IdOfRow(row) == forecast_.next_drain && rank < RankOf(Tier::kNextDrain) &&
      !forecast_.free_after_drain.Covers(AmountsOf(demand)))
    return true;
  const auto found = by_row_.find(row);
  if (found == by_row_.end()) return false;
  const Row& held = found->second;
  const Amounts free = AvailableAmounts(fleet, row);
  if (rank < held.summed_rank)
    return !free.Covers(held.total) || !(free - held.total).Covers(AmountsOf(demand));
  const auto counts = [&](const Forecast::Vm& vm) { return vm.Outranks(rank) && !vm.is_standby; };
  if (!FitsWithHolds(fleet, row, demand, forecast_, held.holds, counts)) return true;
  // Each standby counts alone.
  const Amounts left = free - AmountsOf(demand);
  return std::ranges::any_of(held.holds, [&](size_t position) {
    const Forecast::Vm& vm = forecast_.vms[position];
    const Amounts size = AmountsOf(vm.demand);
    return vm.is_standby && vm.Outranks(rank) &&
           !(left.Covers(size) && HasMeasuredMemory(vm, left - size));
  });
}

bool HeldRoom::IsOverdrawn(const Fleet& fleet, NodeId node, Tier tier) const {
  const size_t row = Fleet::RowOf(node);
  return !by_vm_.empty() && !fleet.room(row).cordoned && IsNeeded(fleet, row, {}, RankOf(tier));
}

bool HeldRoom::DependsOnBooking(const Fleet& fleet, NodeId node) const {
  return node == forecast_.next_drain || !verdicts_.empty() ||
         (is_current() &&
          (IsOverdrawn(fleet, node) ||
           (HoldsFor(Tier::kDrain) && IsOverdrawn(fleet, node, Tier::kStoppedDrain))));
}

// A hold of measured memory depends on the memory use of the node's present VMs.
bool HeldRoom::DependsOnRelease(NodeId node) const {
  if (forecast_.is_short || forecast_.next_drain != kNoNode || !verdicts_.empty()) return true;
  if (by_vm_.empty()) return false;
  const auto found = by_row_.find(Fleet::RowOf(node));
  return found != by_row_.end() && std::ranges::any_of(found->second.holds, [&](size_t position) {
           return forecast_.vms[position].unbacked_mib.has_value();
         });
}

bool HeldRoom::HasMemberOf(const GroupTable& groups, absl::string_view group) const {
  if (by_group_.empty()) return false;
  const absl::StatusOr<GroupTable::GroupId> id = groups.Find(group);
  return id.ok() && by_group_.contains(*id) && !by_group_.at(*id).empty();
}

std::vector<uint64_t> HeldRoom::FindHeldDomains(const GroupTable& groups, const Claim& claim,
                                                int64_t rank) const {
  std::vector<uint64_t> rows;
  for (const GroupTable::GroupId group : GroupsOf(claim)) {
    const auto members = by_group_.find(group);
    for (size_t i = 0; members != by_group_.end() && i < groups.rule_count(group); ++i) {
      const GroupTable::RuleView view = groups.rule(group, i);
      if (!view.rule.required || view.rule.kind != GroupRuleKind::kApart) continue;
      for (const size_t position : members->second) {
        const Forecast::Vm& member = forecast_.vms[position];
        if (member.Outranks(rank)) ExcludeDomainOf(view, Fleet::RowOf(member.target.node), rows);
      }
    }
  }
  return rows;
}

const Forecast::Vm* HeldRoom::Find(uint64_t vm) const {
  const auto found = by_vm_.find(vm);
  return found == by_vm_.end() ? nullptr : &forecast_.vms[found->second];
}

NodeId HeldRoom::FindTarget(const Fleet& fleet, uint64_t vm) const {
  const Forecast::Vm* held = Find(vm);
  const bool has_target = held != nullptr && !held->is_standby && fleet.Contains(held->target.node);
  return has_target ? held->target.node : kNoNode;
}

void HeldRoom::CountDisplaced(const Forecast::Vm& vm, int64_t sign) {
  if (!vm.is_displaced || vm.is_standby || vm.is_blocked) return;
  displaced_[0] += sign * vm.demand.resources.vcpu_milli;
  displaced_[1] += sign * vm.demand.resources.memory_mib;
}

HeldRoomAndDomains::HeldRoomAndDomains(const HeldRoom& room, std::vector<uint64_t> domains)
    : room_(room), domains_(std::move(domains)), rows_(room.rows()) {
  rows_.resize(std::max(rows_.size(), domains_.size()));
  for (size_t i = 0; i < domains_.size(); ++i) rows_[i] |= domains_[i];
}

bool HeldRoomAndDomains::IsNeeded(const Fleet& fleet, size_t row, const Demand& demand,
                                  int64_t rank) const {
  return Exclusion{.rows = &domains_}.Contains(row) || room_.IsNeeded(fleet, row, demand, rank);
}

}  // namespace blixard::scheduler::lifecycle
