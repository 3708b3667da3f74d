// The methods of Scheduler that move and evict VMs.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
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
#include "scheduler/operations/preemption.h"
#include "scheduler/operations/rebalance.h"
#include "scheduler/operations/relocation.h"
#include "scheduler/operations/trial.h"

namespace blixard::scheduler {
namespace {

constexpr auto kNotCancelled = [] { return false; };

absl::Status BlockedError(const BlockedVm& blocked) {
  const std::string text = absl::StrCat("cannot move the VM in slot ", blocked.vm, ": ");
  if (blocked.misfit == Misfit::kNone) {
    return absl::FailedPreconditionError(text + "it is pinned or already moving");
  }
  return absl::ResourceExhaustedError(absl::StrCat(text, MisfitName(blocked.misfit)));
}

}  // namespace

ResidentVm Scheduler::Parts::Resident(uint32_t slot) const {
  const PlacedVm& vm = vms[slot];
  const auto found = mobility.find(slot);
  const Mobility state = found == mobility.end() ? Mobility{} : found->second;
  return {.id = slot,
          .claim = ClaimOf(vm, vm.shape),
          .holding = vm.holding,
          .priority = state.options.priority,
          .is_movable = !state.options.is_pinned && !state.is_moving(),
          .previous_node = state.previous_node};
}

std::vector<ResidentVm> Scheduler::Parts::Residents() const {
  std::vector<ResidentVm> residents;
  for (uint32_t slot = 0; slot < vms.size(); ++slot) {
    if (slots.Contains(slot)) residents.push_back(Resident(slot));
  }
  return residents;
}

void Scheduler::Parts::Reindex(uint32_t slot) {
  const auto found = mobility.find(slot);
  if (found != mobility.end() && found->second.options.is_preemptible &&
      !found->second.is_moving()) {
    preemptible.Add(Resident(slot));
  } else {
    preemptible.Remove(slot);
  }
}

absl::Status Scheduler::Parts::CheckSlot(uint64_t slot) const {
  if (slot < vms.size() && slots.Contains(static_cast<uint32_t>(slot))) return absl::OkStatus();
  return absl::NotFoundError(absl::StrCat("no VM is in slot ", slot));
}

absl::Status Scheduler::Parts::CheckMoving(const Move& move) const {
  if (absl::Status found = CheckSlot(move.vm); !found.ok()) return found;
  const auto found = mobility.find(static_cast<uint32_t>(move.vm));
  if (found != mobility.end() && found->second.is_moving() && found->second.target == move.to) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      absl::StrCat("this move of the VM in slot ", move.vm, " is not in progress"));
}

void Scheduler::Parts::ReleaseTarget(uint32_t slot) {
  Mobility& state = mobility[slot];
  if (state.is_moving()) engine.ledger.Leave(WithoutQuota(Resident(slot).claim), state.target);
  state.target = {};
}

absl::Status Scheduler::SetOptions(const PlacedVm& vm, const VmOptions& options) {
  if (absl::Status found = parts_->CheckSlot(vm.slot); !found.ok()) return found;
  parts_->mobility[vm.slot].options = options;
  parts_->Reindex(vm.slot);
  return absl::OkStatus();
}

absl::StatusOr<std::vector<Move>> Scheduler::PlanMigration(const PlacedVm& vm, NodeId to) {
  absl::Status valid = parts_->CheckSlot(vm.slot);
  if (to != kNoNode) valid.Update(parts_->CheckExists(to));
  if (!valid.ok()) return valid;
  if (parts_->vms[vm.slot].node() == to) {
    return absl::FailedPreconditionError(
        absl::StrCat("the VM is already on node \"", fleet().name(to), "\""));
  }
  const std::vector<ResidentVm> vms = parts_->Residents();
  const auto position =
      static_cast<size_t>(std::ranges::find(vms, vm.slot, &ResidentVm::id) - vms.begin());
  Relocation step = scheduler::PlanMigration(parts_->engine, vms, position, to);
  if (step.blocked) return BlockedError(*step.blocked);
  return std::move(step.moves);
}

absl::StatusOr<DrainPlan> Scheduler::PlanDrain(NodeId node) {
  if (absl::Status found = parts_->CheckExists(node); !found.ok()) return found;
  return scheduler::PlanDrain(parts_->engine, parts_->Residents(), node);
}

absl::StatusOr<RebalancePlan> Scheduler::PlanRebalance(const RebalanceOptions& options) {
  return scheduler::PlanRebalance(parts_->engine, parts_->Residents(), options, kNotCancelled);
}

std::vector<DomainLoss> Scheduler::PlanFailover(absl::string_view label) {
  return *scheduler::PlanFailover(parts_->engine, parts_->Residents(), label, kNotCancelled);
}

absl::StatusOr<std::vector<Move>> Scheduler::BeginMoves(absl::Span<const Move> step) {
  std::vector<VmToMove> unit;
  std::set<uint64_t> seen;
  for (const Move& move : step) {
    absl::Status valid = parts_->CheckSlot(move.vm);
    valid.Update(parts_->CheckExists(move.to.node));
    if (!valid.ok()) return valid;
    if (!seen.insert(move.vm).second) {
      return absl::InvalidArgumentError(absl::StrCat("step: duplicate slot ", move.vm));
    }
    unit.push_back({.vm = parts_->Resident(static_cast<uint32_t>(move.vm)), .target = move.to});
    if (unit.back().vm.holding.node != move.from.node) {
      return absl::FailedPreconditionError(absl::StrCat(
          "the VM in slot ", move.vm, " is not on the move's source node; plan again"));
    }
  }
  Relocation checked = PlanRelocation(parts_->engine, unit);
  if (checked.blocked) return BlockedError(*checked.blocked);
  for (size_t i = 0; i < unit.size(); ++i) {
    const auto slot = static_cast<uint32_t>(unit[i].vm.id);
    ledger_.Restore(WithoutQuota(unit[i].vm.claim), checked.moves[i].to);
    parts_->mobility[slot].target = checked.moves[i].to;
    parts_->Reindex(slot);
  }
  return std::move(checked.moves);
}

absl::StatusOr<PlacedVm> Scheduler::ConfirmMove(const Move& move) {
  if (absl::Status moving = parts_->CheckMoving(move); !moving.ok()) return moving;
  PlacedVm& vm = parts_->vms[move.vm];
  parts_->by_node.Erase(vm.node(), vm.slot);
  parts_->by_node.Insert(move.to.node, vm.slot);
  // Quota is not counted by node, so the two ends can swap roles.
  Parts::Mobility& state = parts_->mobility[vm.slot];
  state.previous_node = vm.node();
  std::swap(vm.holding, state.target);
  parts_->ReleaseTarget(vm.slot);
  parts_->Reindex(vm.slot);
  return vm;
}

absl::Status Scheduler::AbortMove(const Move& move) {
  if (absl::Status moving = parts_->CheckMoving(move); !moving.ok()) return moving;
  parts_->ReleaseTarget(static_cast<uint32_t>(move.vm));
  parts_->Reindex(static_cast<uint32_t>(move.vm));
  return absl::OkStatus();
}

absl::StatusOr<Scheduler::Preempted> Scheduler::Preempt(
    absl::Span<const PlaceRequest> gang, int32_t priority,
    const std::map<std::string, uint32_t>& allowances) {
  if (gang.size() > kMaxBatch) {
    return absl::InvalidArgumentError(
        absl::StrCat("gang: want at most ", kMaxBatch, " VMs, got ", gang.size()));
  }
  for (const auto& [name, allowed] : allowances) {
    if (const auto group = ledger_.groups().Find(name); !group.ok()) return group.status();
  }
  const auto allowance = [&](GroupTable::GroupId group) {
    const auto found = allowances.find(std::string(ledger_.groups().name(group)));
    return found == allowances.end() ? UINT32_MAX : found->second;
  };
  Transaction transaction(parts_->engine.journal);
  std::vector<Preemptor> preemptors;
  for (const PlaceRequest& request : gang) {
    const auto resolved = parts_->ResolveWithNode(transaction, request.view());
    if (!resolved.ok()) return resolved.status();
    preemptors.push_back(
        {.claim = resolved->vm.claim, .priority = priority, .node = resolved->vm.node});
  }
  const Preemption plan =
      PlanPreemption(parts_->engine, transaction, parts_->preemptible, preemptors, allowance);
  if (plan.verdict == Decision::Verdict::kDeferred) return BudgetExhaustedError();
  if (plan.verdict == Decision::Verdict::kOverQuota) {
    return absl::ResourceExhaustedError("the VMs exceed their tenant's quota");
  }
  if (!plan.ok()) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "the VMs do not fit, even by evicting preemptible VMs below priority ", priority));
  }

  Preempted result;
  for (size_t i = 0; i < gang.size(); ++i) {
    const ShapeId shape = *parts_->specs.Acquire(gang[i].vm);
    const Decision decision = {.verdict = plan.verdict, .holding = plan.holdings[i]};
    result.placed.push_back(
        *parts_->Record(transaction, {.claim = preemptors[i].claim}, shape, decision));
    parts_->specs.Release(shape);
    parts_->mobility[result.placed.back().slot].options.priority = priority;
  }
  for (const uint64_t slot : plan.victims) {
    parts_->Forget(result.victims.emplace_back(parts_->vms[slot]));
  }
  transaction.Commit();
  return result;
}

}  // namespace blixard::scheduler
