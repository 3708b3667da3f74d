// The methods of Scheduler that plan moves, and the load summary that guides them.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/core/scheduler_parts.h"
#include "scheduler/operations/drain.h"
#include "scheduler/operations/failover.h"
#include "scheduler/operations/node_loads.h"
#include "scheduler/operations/rebalance.h"
#include "scheduler/operations/relocation.h"
#include "scheduler/operations/ties.h"
#include "scheduler/search/memory_limit.h"

namespace blixard::scheduler {
namespace {

constexpr auto kNotCancelled = [] { return false; };

}  // namespace

std::vector<ResidentVm> Scheduler::Parts::Residents(Transaction& transaction,
                                                    PlacementReason reason) const {
  std::vector<ResidentVm> residents;
  residents.reserve(slots.size());
  for (uint32_t slot = 0; slot < vms.size(); ++slot) {
    if (slots.Contains(slot)) residents.push_back(Resident(transaction, slot, reason));
  }
  return residents;
}

std::vector<ResidentVm> Scheduler::Parts::TiedResidents(Transaction& transaction,
                                                        std::vector<uint32_t> closure,
                                                        PlacementReason reason) const {
  const GroupTable& groups = engine.ledger.groups();
  std::set<uint32_t> found(closure.begin(), closure.end());
  const auto claim_of = [&](uint32_t slot) { return ClaimOf(vms[slot], vms[slot].shape); };
  ExpandClosure(groups, closure, SIZE_MAX, claim_of, [&](GroupTable::GroupId group) {
    for (const NodeId node : groups.MemberNodes(group)) {
      by_node.ForEach(node, [&](uint32_t slot) {
        if (IsInAny(claim_of(slot), {group}) && found.insert(slot).second) closure.push_back(slot);
      });
    }
  });
  std::vector<ResidentVm> residents;
  residents.reserve(found.size());
  for (const uint32_t slot : found) residents.push_back(Resident(transaction, slot, reason));
  return residents;
}

absl::Status Scheduler::SetPlacementLoad(const std::optional<LoadOptions>& options) {
  if (absl::Status valid = options.value_or(LoadOptions{}).Validate(); !valid.ok()) return valid;
  parts_->engine.policy_state.load = nullptr;
  if (!options) return absl::OkStatus();
  Transaction scope(parts_->engine.journal);
  std::vector<ResidentVm> vms = parts_->Residents(scope, PlacementReason::kRebalance);
  // The summary can outlive a VM, whose slot is then reused.
  for (ResidentVm& vm : vms) vm.id = parts_->vms[vm.id].generation;
  parts_->engine.policy_state.load = SummarizeLoad(fleet(), vms, *options);
  // Fills the cache, which adds little here and would slow down the next placements.
  for (size_t row = 0; row < fleet().rows(); ++row) {
    if (fleet().room(row).vms > 0) ComputeMemoryInUse(parts_->engine, row);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<Move>> Scheduler::PlanMigration(const PlacedVm& vm, NodeId to) {
  absl::Status valid = parts_->CheckLive(vm);
  if (to != kNoNode) valid.Update(parts_->CheckExists(to));
  if (!valid.ok()) return valid;
  if (parts_->vms[vm.slot].node() == to) {
    return absl::FailedPreconditionError(
        absl::StrCat("the VM is already on node \"", fleet().name(to), "\""));
  }
  Transaction scope(parts_->engine.journal);
  const PluginWatch plugins(parts_->engine.plugins);
  const std::vector<ResidentVm> vms =
      parts_->TiedResidents(scope, {vm.slot}, PlacementReason::kMigrate);
  const auto position =
      static_cast<size_t>(std::ranges::find(vms, vm.slot, &ResidentVm::id) - vms.begin());
  Relocation step = scheduler::PlanMigration(parts_->engine, vms, position, to);
  if (step.blocked) return parts_->BlockedError(*step.blocked, plugins);
  parts_->Stamp(step.moves, PlacementReason::kMigrate);
  return std::move(step.moves);
}

absl::StatusOr<DrainPlan> Scheduler::PlanDrain(NodeId node) {
  return PlanDrain(node, EvictionStrategy::kMigrate);
}

absl::StatusOr<DrainPlan> Scheduler::PlanDrain(NodeId node, EvictionStrategy fallback) {
  if (absl::Status found = parts_->CheckExists(node); !found.ok()) return found;
  Transaction scope(parts_->engine.journal);
  const std::vector<ResidentVm> vms =
      parts_->TiedResidents(scope, parts_->by_node.List(node), PlacementReason::kDrain);
  DrainPlan plan = scheduler::PlanDrain(parts_->engine, vms, node, fallback);
  for (const uint32_t slot : parts_->by_target.List(node))
    plan.blocked.push_back({.vm = slot, .message = "it is moving to this node"});
  parts_->Stamp(plan.moves, PlacementReason::kDrain);
  parts_->Stamp(plan.blocked);
  for (const uint64_t slot : plan.stops) plan.stop_handles.push_back(parts_->vms[slot]);
  return plan;
}

absl::StatusOr<RebalancePlan> Scheduler::PlanRebalance(const RebalanceOptions& options) {
  Transaction scope(parts_->engine.journal);
  std::vector<ResidentVm> vms = parts_->Residents(scope, PlacementReason::kRebalance);
  for (const auto& [slot, state] : parts_->mobility) {
    if (state.moved_in &&
        options.load.now < uint64_t{*state.moved_in} + options.load.rest_intervals)
      std::ranges::lower_bound(vms, slot, {}, &ResidentVm::id)->is_resting = true;
  }
  absl::StatusOr<RebalancePlan> plan =
      scheduler::PlanRebalance(parts_->engine, vms, options, kNotCancelled);
  if (plan.ok()) parts_->Stamp(plan->moves, PlacementReason::kRebalance);
  return plan;
}

std::vector<DomainLoss> Scheduler::PlanFailover(absl::string_view label) {
  // Within a transaction of the engine, the undo logs of all domains would pile up.
  Journal journal(*parts_->ledger);
  Transaction scope(journal);
  const std::vector<ResidentVm> vms = parts_->Residents(scope, PlacementReason::kRecovery);
  std::vector<DomainLoss> losses =
      *scheduler::PlanFailover(parts_->engine, vms, label, kNotCancelled);
  for (DomainLoss& loss : losses) parts_->Stamp(loss.left_over);
  return losses;
}

absl::StatusOr<RecoveryPlan> Scheduler::PlanRecovery(absl::Span<const NodeId> nodes) {
  Transaction scope(parts_->engine.journal);
  const PluginWatch plugins(parts_->engine.plugins);
  std::vector<ResidentVm> vms;
  std::set<uint32_t> moving;
  const std::set lost(nodes.begin(), nodes.end());
  const auto restarts_elsewhere = [&](const ResidentVm& vm, const Move& move) {
    return (move.restarts || vm.is_stopped) && !lost.contains(move.to.node) &&
           !fleet().is_unavailable(move.to.node);
  };
  for (const NodeId node : lost) {
    if (absl::Status found = parts_->CheckExists(node); !found.ok()) return found;
    parts_->by_node.ForEach(node, [&](uint32_t slot) {
      const ResidentVm vm = parts_->Resident(scope, slot, PlacementReason::kRecovery);
      const std::optional<Move> move = FindMove(parts_->vms[slot]);
      // The other members of its groups must then go by its target alone.
      if (move && restarts_elsewhere(vm, *move)) return scope.Release(vm.claim, vm.holding);
      vms.push_back(vm);
      if (move) moving.insert(slot);
    });
    parts_->by_target.ForEach(node, [&](uint32_t slot) { moving.insert(slot); });
  }
  RecoveryPlan plan = scheduler::PlanRecovery(parts_->engine, nodes, vms);
  if (plugins.has_failed()) return plugins.status();
  parts_->Stamp(plan.moves, PlacementReason::kRecovery);
  parts_->Stamp(plan.left_over);
  for (const uint32_t slot : moving) plan.interrupted.push_back(*FindMove(parts_->vms[slot]));
  return plan;
}

}  // namespace blixard::scheduler
