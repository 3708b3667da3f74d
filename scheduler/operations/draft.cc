#include "scheduler/operations/draft.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "glog/logging.h"
#include "scheduler/operations/trial.h"
#include "scheduler/operations/work_costs.h"
#include "scheduler/search/memory_limit.h"
#include "scheduler/search/query.h"
#include "scheduler/state/spec_table.h"

namespace blixard::scheduler {
namespace {

constexpr uint64_t kWorkPerPoll = 100'000;

uint32_t CountFits(const Amounts& free, const Amounts& slot) {
  int32_t slots = free.Covers(slot) ? Draft::kMaxSlots : 0;
  for (size_t i = 0; i < Amounts::kSize && slots > 0; ++i) {
    if (slot.of[i] > 0) slots = std::min(slots, free.of[i] / slot.of[i]);
  }
  return static_cast<uint32_t>(slots);
}

}  // namespace

Draft::Draft(const Engine& engine, absl::Span<const ResidentVm> vms,
             absl::FunctionRef<bool()> is_cancelled, const LoadOptions* balancing)
    : ledger_(engine.ledger),
      engine_(ledger_, {}, engine.plugins),
      plugins_(engine_.plugins),
      vms_(vms),
      is_cancelled_(is_cancelled),
      ties_(ledger_.groups(), vms),
      nodes_(fleet().rows()),
      has_moved_(vms.size()) {
  for (uint32_t row = 0; row < nodes_.size(); ++row) {
    std::ranges::copy(fleet().room(row).per_unit, nodes_[row].per_unit.begin());
    const uint32_t gpus = fleet().parts(row).device_count * kWholeDevice;
    if (gpus > 0) nodes_[row].per_unit.back() = 1 / static_cast<float>(gpus);
    Refresh(row);
    if (fleet().room(row).is_node() && !fleet().room(row).cordoned) {
      schedulable_rows_.push_back(row);
    } else {
      Close(row);
    }
  }
  if (balancing != nullptr) {
    load_ = std::make_unique<LoadTerm>(ledger_, vms, *balancing, work_);
  } else if (engine.policy_state.load != nullptr) {
    CopyLoadSummary(engine);
  }
  ClassifyVms();
}

void Draft::CopyLoadSummary(const Engine& engine) {
  const LoadSummary& summary = *engine.policy_state.load;
  summary_ = std::make_shared<LoadSummary>(LoadSummary{.threshold = summary.threshold});
  for (size_t row = 0; row < nodes_.size(); ++row) {
    LoadSummary::Node& node = summary_->nodes.emplace_back(summary.Extrapolate(fleet(), row));
    node.busy[1] = std::max(node.busy[1], static_cast<float>(ComputeMemoryInUse(engine, row)));
  }
  engine_.policy_state.load = summary_;
  engine_.policy_state.limits_memory = false;  // AcceptsReleased does
}

// In the summary, the source keeps its load, because the VM's peaks may not have been the node's.
void Draft::MoveLoad(const Entry& move, int32_t sign) {
  const size_t target = Fleet::RowOf(move.to.node);
  if (load_) {
    load_->Leave(move.vm, static_cast<float>(sign));
    load_->Arrive(move.vm, target, static_cast<float>(sign));
  }
  if (!summary_) return;
  const std::array<float, 2> load = ExpectedLoad(vms_[move.vm].claim);
  for (size_t i = 0; i < load.size(); ++i) {
    const int32_t size = sign * residents_[move.vm].size.of[i];
    summary_->nodes[source(move.vm)].booked[i] -= size;
    summary_->nodes[target].booked[i] += size;
    summary_->nodes[target].busy[i] += static_cast<float>(sign) * load[i];
  }
}

void Draft::ClassifyVms() {
  SpecTable specs;
  std::map<std::tuple<ShapeId, TenantTable::TenantId, float, absl::string_view, uintptr_t,
                      uintptr_t, uintptr_t, uint32_t, uint32_t>,
           uint32_t>
      shapes;
  const auto find_shape = [&](uint32_t vm) {
    const Claim& claim = vms_[vm].claim;
    const auto next = static_cast<uint32_t>(shape_count_);
    // No two VMs have the same history. Where a group member may go depends on where it is. A named
    // plug-in can tell all VMs apart.
    if (load_ || claim.group_count > 0 || claim.identity != nullptr) return next;
    const absl::StatusOr<ShapeId> spec = specs.Acquire(*claim.vm);
    if (!spec.ok()) return next;
    const std::tuple key(*spec, claim.tenant, Penalty(claim, source(vm)).preferences,
                         claim.cpu_features, reinterpret_cast<uintptr_t>(claim.excluded_rows),
                         reinterpret_cast<uintptr_t>(claim.exclusions),
                         reinterpret_cast<uintptr_t>(claim.last_resort_rows),
                         std::bit_floor(claim.load[0]), std::bit_floor(claim.load[1]));
    return shapes.try_emplace(key, next).first->second;
  };
  residents_.reserve(vms_.size());
  for (uint32_t vm = 0; vm < vms_.size(); ++vm) {
    const uint32_t shape = find_shape(vm);
    shape_count_ += shape == shape_count_;
    residents_.push_back({.size = AmountsOf(vms_[vm].claim.demand), .vm = vm, .shape = shape});
  }
  for (uint32_t row = 0; row < nodes_.size(); ++row)
    nodes_[row].residents.reserve(fleet().room(row).vms);
  for (uint32_t vm = 0; vm < vms_.size(); ++vm) {
    if (CanMove(vm)) AddResident(vm);
  }
}

void Draft::AddResident(uint32_t vm) {
  if (load_ && !load_->HasHistory(vm)) return;  // it does not make way for others
  const auto rank = [](const Resident& resident) {
    return std::tuple(SizeRank(resident.size), resident.shape, resident.vm);
  };
  std::vector<Resident>& residents = nodes_[source(vm)].residents;
  residents.insert(std::ranges::lower_bound(residents, rank(residents_[vm]), std::greater(), rank),
                   residents_[vm]);
}

Penalties Draft::Penalty(const Claim& claim, size_t row) {
  if (plugins_.has_failed()) return {.preferences = kInfeasible};
  return ComputePenalties(engine_, claim, Fleet::IdOfRow(row));
}

float Draft::ComputeWaivedPenalty(uint32_t vm, size_t row) {
  if (is_urgent_) {
    const Claim& claim = vms_[vm].claim;
    return std::max(0.0F, Penalty(claim, row).preferences - Penalty(claim, source(vm)).preferences);
  }
  return summary_ && repairing_ != kNoIndex ? Penalty(vms_[vm].claim, row).load : 0;
}

bool Draft::HasRoom(uint32_t vm, size_t row) const {
  const Demand& demand = vms_[vm].claim.demand;
  return nodes_[row].usable.Covers(residents_[vm].size) &&
         (!demand.needs_parts() || PartsHold(row, fleet().parts(row), demand));
}

bool Draft::RulesAccept(uint32_t vm, size_t row) {
  Claim weightless = vms_[vm].claim;
  Demand& demand = weightless.demand;
  demand = {
      .pool_count = demand.pool_count, .storage_pool = demand.storage_pool, .pools = demand.pools};
  return AcceptsClaim(vm, weightless, row);
}

bool Draft::AcceptsClaim(uint32_t vm, const Claim& claim, size_t row) {
  // Most nodes with room in total lack it in a cell, and that is far cheaper to find out.
  if (claim.demand.needs_parts() && !PartsHold(row, fleet().parts(row), claim.demand)) {
    Charge(kPartsWork);
    return false;
  }
  if (claim.group_count == 0) return AcceptsReleased(vm, claim, row);
  // Affinity rejects nearly every node, which is worth knowing before the costly trial.
  bool leaves_group = false;
  ledger_.ForEachRule(claim, [&](const GroupTable::RuleView& view) {
    leaves_group |= IsTying(view.rule) && view.counts.at(view.DomainOf(row)) == 0 &&
                    view.counts.at(view.DomainOf(source(vm))) > 1;
  });
  Charge(leaves_group ? kPartsWork : kIndexSyncWork);
  if (leaves_group) return false;
  {
    Transaction trial(engine_.journal);
    trial.Release(vms_[vm].claim, vms_[vm].holding);
    if (!AcceptsReleased(vm, claim, row)) return false;
  }
  const RuleExcess before = Excess(vm);
  Transaction trial(engine_.journal);
  trial.Release(vms_[vm].claim, vms_[vm].holding);
  trial.Allocate(claim, claim.demand.needs_parts() ? PickHolding(vm, row)
                                                   : Holding{.node = Fleet::IdOfRow(row)});
  return AcceptsExcess(vm, before);
}

bool Draft::AcceptsReleased(uint32_t vm, const Claim& claim, size_t row) {
  Charge(kCheckWork);
  const NodeId node = Fleet::IdOfRow(row);
  const bool may_return = load_ || vm == repairing_;
  if (row == source(vm) || (!may_return && node == vms_[vm].previous_node)) return false;
  if (claim.demand.needs_parts() && !PartsHold(row, fleet().parts(row), claim.demand)) return false;
  // A VM that is still booked has its pool amounts already.
  const Misfit misfit = CheckNode(engine_, claim.demand.uses_pools() ? WithoutQuota(claim) : claim,
                                  node, CheckFor::kPlacement);
  if (misfit != Misfit::kNone) return false;
  if (claim.reason == PlacementReason::kRecovery) return HasMemoryForLostVm(claim, row, {});
  if (repairing_ != kNoIndex) {  // it may overload its target, but must not get guests killed
    return !summary_ || summary_->Extrapolate(fleet(), row).busy[1] + ExpectedLoad(claim)[1] <=
                            static_cast<float>(fleet().physical_limit(row, 1));
  }
  const auto [penalty, overload] = Penalty(claim, row);
  if (overload > 0) return false;
  if (is_urgent_) return penalty < kInfeasible;
  const bool is_least = penalty == 0 && engine_.plugins.unnamed.empty();  // those may be negative
  return is_least || (penalty < kInfeasible && penalty <= Penalty(claim, source(vm)).preferences);
}

bool Draft::HasMemoryForLostVm(const Claim& claim, size_t row,
                               absl::Span<const uint32_t> leaving) const {
  const uint32_t wanted = claim.demand.resources.memory_mib;
  if (claim.reason != PlacementReason::kRecovery || !summary_ || wanted == 0) return true;
  float used = summary_->Extrapolate(fleet(), row).busy[1] + static_cast<float>(wanted);
  for (const Entry& move : moves_) {
    if (source(move.vm) == row) used -= ExpectedLoad(vms_[move.vm].claim)[1];
  }
  for (const uint32_t vm : leaving) used -= ExpectedLoad(vms_[vm].claim)[1];
  return used <= static_cast<float>(fleet().physical_limit(row, 1));
}

RuleExcess Draft::Excess(uint32_t vm) {
  ledger_.ForEachRule(vms_[vm].claim, [&](const GroupTable::RuleView& view) {
    if (view.rule.required) Charge(kBookingWork + kMemberWork * view.counts.occupied().size());
  });
  RuleExcess excess = MeasureExcess(ledger_, vms_[vm]);
  for (const uint32_t members : excess) Charge(kBookingWork * members);
  return excess;
}

bool Draft::AcceptsExcess(uint32_t vm, const RuleExcess& before) {
  const RuleExcess after = Excess(vm);
  return std::ranges::equal(after, before, std::less_equal()) &&
         (vm != repairing_ || after != before ||
          vms_[vm].claim.reason == PlacementReason::kRecovery);
}

void Draft::Refresh(size_t row) {
  Node& node = nodes_[row];
  node.usable = AvailableAmounts(fleet(), row);
  const Amounts slot = AmountsOf(large_);
  for (size_t i = 0; i < Amounts::kSize; ++i) {
    node.usable.of[i] -= slot.of[i] * static_cast<int32_t>(node.protected_slots);
  }
}

uint32_t Draft::ProtectSlots(size_t row) {
  nodes_[row].protected_slots =
      CountSlots(fleet().parts(row), CountFits(AvailableAmounts(fleet(), row), AmountsOf(large_)));
  Charge(kPartsWork * (1 + nodes_[row].protected_slots));
  Refresh(row);
  return nodes_[row].protected_slots;
}

bool Draft::SpoilsSlot(uint32_t vm, size_t row) {
  const Amounts slot = AmountsOf(large_);
  if (slot == Amounts{}) return false;
  Amounts free = AvailableAmounts(fleet(), row);
  absl::InlinedVector<uint32_t, 16> leaving;
  for (const Resident& resident : nodes_[row].residents) {
    free = free + resident.size;
    leaving.push_back(resident.vm);
  }
  NodeParts parts = PartsWithout(row, leaving);
  const uint32_t before = CountSlots(parts, CountFits(free, slot));
  TakeParts(parts, vms_[vm].claim.demand, PickHolding(vm, row));
  return CountSlots(parts, CountFits(free - residents_[vm].size, slot)) < before;
}

uint32_t Draft::CountSlots(NodeParts parts, uint32_t at_most) const {
  if (!large_.needs_parts()) return at_most;
  uint32_t slots = 0;
  for (; slots < at_most && PartsFit(parts, large_); ++slots) {
    TakeParts(parts, large_, PickFittingParts(parts, large_));
  }
  return slots;
}

NodeParts Draft::PartsWithout(size_t row, absl::Span<const uint32_t> leaving) {
  Charge(kPartsWork * leaving.size());
  NodeParts parts = fleet().parts(row);
  for (const uint32_t vm : leaving) ReturnParts(parts, vms_[vm].claim.demand, vms_[vm].holding);
  return parts;
}

// The tightest cell may be the very one that limits the slots, so a VM on one cell tries all.
std::optional<Holding> Draft::FindParts(size_t row, const NodeParts& parts,
                                        const Demand& demand) const {
  if (!PartsFit(parts, demand)) return std::nullopt;
  const uint32_t slots = nodes_[row].protected_slots;
  const auto keeps_slots = [&](const Holding& holding) {
    NodeParts after = parts;
    TakeParts(after, demand, holding);
    return CountSlots(after, slots) == slots;
  };
  Holding holding = PickFittingParts(parts, demand);
  if (slots == 0 || keeps_slots(holding)) return holding;
  if (demand.cells != 1 || demand.device_locality != DeviceLocality::kAny) return std::nullopt;
  for (uint32_t others = CellsThatFit(parts, demand) & ~holding.cells; others != 0;
       others &= others - 1) {
    holding.cells = static_cast<uint8_t>(others & -others);
    if (keeps_slots(holding)) return holding;
  }
  return std::nullopt;
}

Holding Draft::PickHolding(uint32_t vm, size_t row) const {
  const Demand& demand = vms_[vm].claim.demand;
  const std::optional<Holding> found = FindParts(row, fleet().parts(row), demand);
  Holding holding = found ? *found : PickFittingParts(fleet().parts(row), demand);
  holding.node = Fleet::IdOfRow(row);
  return holding;
}

void Draft::Append(const Entry& move) {
  CHECK(CanMove(move.vm));
  Rebook(move.vm, vms_[move.vm].holding, move.to);
  MoveLoad(move, 1);
  std::erase_if(nodes_[source(move.vm)].residents,
                [&](const Resident& resident) { return resident.vm == move.vm; });
  ++nodes_[Fleet::RowOf(move.to.node)].arrivals;
  has_moved_[move.vm] = true;
  moves_.push_back(move);
}

// Moves are reversed instead of rolled back, because an open transaction would keep the undo log of
// every trial.
void Draft::Truncate(size_t moves) {
  for (; moves_.size() > moves; moves_.pop_back()) {
    const Entry& move = moves_.back();
    Rebook(move.vm, move.to, vms_[move.vm].holding);
    MoveLoad(move, -1);
    AddResident(move.vm);
    --nodes_[Fleet::RowOf(move.to.node)].arrivals;
    has_moved_[move.vm] = false;
  }
}

void Draft::Rebook(uint32_t vm, const Holding& from, const Holding& to) {
  Charge(kBookingWork);
  ledger_.Restore(vms_[vm].claim, to);
  ledger_.Leave(vms_[vm].claim, from);
  Refresh(Fleet::RowOf(from.node));
  Refresh(Fleet::RowOf(to.node));
}

bool Draft::MustStop() {
  work_ += std::exchange(engine_.work, 0);
  if (!was_cancelled_ && work_ >= next_poll_) {
    next_poll_ = work_ + kWorkPerPoll;
    was_cancelled_ = is_cancelled_();
  }
  return was_cancelled_ || work_ >= work_limit_ || plugins_.has_failed();
}

}  // namespace blixard::scheduler
