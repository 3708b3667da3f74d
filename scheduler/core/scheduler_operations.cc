// The methods of Scheduler that move and evict VMs.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "scheduler/core/change_scope.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/core/scheduler_parts.h"
#include "scheduler/operations/preemption.h"
#include "scheduler/operations/relocation.h"
#include "scheduler/operations/trial.h"
#include "scheduler/state/pooled_name.h"

namespace blixard::scheduler {
absl::Status Scheduler::Parts::BlockedError(const BlockedVm& blocked,
                                            const PluginWatch& plugins) const {
  if (plugins.has_failed()) return plugins.status();
  const uint64_t id = vms[blocked.vm].id;
  const std::string text = absl::StrCat("cannot move the VM ", id == 0 ? "in slot " : "with ID ",
                                        id == 0 ? blocked.vm : id, ": ");
  if (blocked.misfit == Misfit::kNone) {
    return absl::FailedPreconditionError(
        text + (blocked.message.empty() ? "it is pinned or already moving" : blocked.message));
  }
  return absl::ResourceExhaustedError(text + Explain(blocked));
}

ResidentVm Scheduler::Parts::Resident(uint32_t slot) const {
  const PlacedVm& vm = vms[slot];
  const auto found = mobility.find(slot);
  static const Mobility& none = *new Mobility;
  const Mobility& state = found == mobility.end() ? none : found->second;
  const VmOptions& own = state.options;
  ResidentVm resident = {
      .id = slot,
      .claim = ClaimOf(vm, vm.shape),
      .holding = vm.holding,
      .priority = own.priority,
      .is_movable = !own.is_pinned && !state.is_moving(),
      .previous_node = state.previous_node,
      .is_stopped = own.is_stopped,
      .eviction = own.eviction,
      .can_migrate_live = own.can_migrate_live && !fleet().is_unavailable(vm.node()),
      .can_stop = !state.is_moving()};
  if (!own.is_stopped) resident.claim.cpu_features = cpu_features.Find(slot);
  return resident;
}

ResidentVm Scheduler::Parts::Resident(Transaction& transaction, uint32_t slot,
                                      PlacementReason reason) const {
  ResidentVm vm = Resident(slot);
  vm.claim.source = vm.holding.node;
  vm.claim.reason = reason;
  vm.load = FindLoad(slot);
  if (vm.load != nullptr && engine.policy_state.load != nullptr)
    vm.claim.load = engine.policy_state.load->FindLoad(vms[slot].generation);
  if (vm.claim.vm->local_disks) {
    vm.is_movable &= reason == PlacementReason::kMigrate && HasMobility(slot) &&
                     mobility.find(slot)->second.options.disks_moved;
  }
  if (!engine.plugins.named.empty()) {
    const internal::VmMetadata::View view = metadata.Find(slot);
    vm.claim.identity =
        MakeIdentity(transaction.arena(), engine.ledger, vm.claim, view.name, view.labels);
  }
  return vm;
}

void Scheduler::Parts::Stamp(std::vector<Move>& moves, PlacementReason reason) const {
  for (Move& move : moves) {
    move.generation = vms[move.vm].generation;
    move.handle = vms[move.vm];
    move.reason = reason;
  }
}

void Scheduler::Parts::Stamp(std::vector<BlockedVm>& blocked) const {
  for (BlockedVm& each : blocked) each.handle = vms[each.vm];
}

UnusedMemory::Guest Scheduler::Parts::GuestOf(uint32_t slot) const {
  const ResidentVm vm = Resident(slot);
  return {.id = vms[slot].generation,
          .booked_mib = vm.claim.demand.resources.memory_mib,
          .is_stopped = vm.is_stopped};
}

void Scheduler::Parts::TrackUnusedMemory() {
  engine.unused_memory = UnusedMemory([this](NodeId node, UnusedMemory::Visit visit) {
    by_node.ForEach(node, [&](uint32_t slot) { visit(GuestOf(slot)); });
  });
}

void Scheduler::Parts::Reindex(uint32_t slot) {
  engine.unused_memory.Invalidate(vms[slot].node());
  const auto found = mobility.find(slot);
  if (found != mobility.end() && found->second.options.is_preemptible &&
      !found->second.is_moving()) {
    preemptible.Add(Resident(slot));
  } else {
    preemptible.Remove(slot);
  }
}

absl::Status Scheduler::Parts::CheckLive(const Move& move) const {
  const bool is_live = IsTaken(move.vm) && move.generation == vms[move.vm].generation;
  return is_live ? absl::OkStatus() : StaleError(move.vm);
}

absl::Status Scheduler::Parts::CheckMoving(const Move& move) const {
  if (absl::Status found = CheckLive(move); !found.ok()) return found;
  const auto found = mobility.find(static_cast<uint32_t>(move.vm));
  if (found != mobility.end() && found->second.is_moving() && found->second.target == move.to) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      absl::StrCat("this move of the VM in slot ", move.vm, " is not in progress"));
}

void Scheduler::Parts::BookTarget(uint32_t slot, const Holding& target, bool restarts) {
  engine.ledger.Restore(WithoutQuota(Resident(slot).claim), target);
  Mobility& state = mobility[slot];
  state.target = target;
  state.restarts = restarts;
  by_target.Insert(target.node, slot);
  Reindex(slot);
}

void Scheduler::Parts::ReleaseTarget(uint32_t slot) {
  Mobility& state = mobility[slot];
  if (!state.is_moving()) return;
  engine.ledger.Leave(WithoutQuota(Resident(slot).claim), state.target);
  by_target.Erase(state.target.node, slot);
  state.target = {};
  state.restarts = false;
}

absl::Status Scheduler::Parts::PutOptions(uint32_t slot, const VmOptions& to) {
  if (to.eviction > EvictionStrategy::kStop)
    return absl::InvalidArgumentError("eviction: unknown strategy");
  CopyWithoutFeatures(to, mobility[slot].options);
  return absl::OkStatus();
}

absl::Status Scheduler::SetOptions(const PlacedVm& vm, const VmOptions& options) {
  if (absl::Status found = parts_->CheckLive(vm); !found.ok()) return found;
  const absl::StatusOr<PooledName> stated =
      parts_->InternCpuFeatures(options.cpu_features, parts_->vms[vm.slot].node());
  if (!stated.ok()) return stated.status();
  const bool starts = !options.is_stopped && parts_->HasMobility(vm.slot) &&
                      parts_->mobility[vm.slot].options.is_stopped;
  const Parts::ChangeScope change(*parts_, {.slot = vm.slot});
  if (absl::Status valid = parts_->PutOptions(vm.slot, options); !valid.ok()) return valid;
  // Those that GetRecord has returned belong to the guest's last run, perhaps on another node.
  if (!options.cpu_features.empty() && stated->view() != parts_->cpu_features.Find(vm.slot)) {
    parts_->cpu_features.Set(vm.slot, *stated);
  } else if (starts) {
    parts_->TakeCpuFeaturesOfNode(vm.slot);
  }
  parts_->Reindex(vm.slot);
  return absl::OkStatus();
}

absl::Status Scheduler::RecordLoad(const PlacedVm& vm, uint32_t interval,
                                   const LoadSample& sample) {
  absl::Status status = parts_->CheckLive(vm);
  if (status.ok())
    status = CheckPlausible(sample, parts_->specs.at(parts_->vms[vm.slot].shape).resources);
  if (!status.ok()) return status;
  if (vm.slot >= parts_->loads.size()) parts_->loads.resize(parts_->vms.size());
  std::optional<LoadHistory>& history = parts_->loads[vm.slot];
  (history ? *history : history.emplace()).Record(interval, sample);
  parts_->latest_interval = std::max(parts_->latest_interval, interval);
  return status;
}

absl::StatusOr<std::vector<Move>> Scheduler::BeginMoves(absl::Span<const Move> step) {
  Transaction scope(parts_->engine.journal);
  const PluginWatch plugins(parts_->engine.plugins);
  std::vector<VmToMove> unit;
  std::set<uint64_t> seen;
  for (const Move& move : step) {
    absl::Status valid = parts_->CheckLive(move);
    valid.Update(parts_->CheckExists(move.to.node));
    if (!valid.ok()) return valid;
    if (!seen.insert(move.vm).second) {
      return absl::InvalidArgumentError(absl::StrCat("step: duplicate slot ", move.vm));
    }
    unit.push_back({.vm = parts_->Resident(scope, static_cast<uint32_t>(move.vm), move.reason),
                    .target = move.to,
                    .restarts = move.restarts});
    if (unit.back().vm.holding.node != move.from.node) {
      return absl::FailedPreconditionError(absl::StrCat(
          "the VM in slot ", move.vm, " is not on the move's source node; plan again"));
    }
  }
  const bool is_recovery = std::ranges::all_of(step, [&](const Move& move) {
    return move.reason == PlacementReason::kRecovery && fleet().is_unavailable(move.from.node);
  });
  Relocation checked =
      is_recovery ? CheckRecovery(parts_->engine, unit) : PlanRelocation(parts_->engine, unit);
  if (checked.blocked) return parts_->BlockedError(*checked.blocked, plugins);
  if (!step.empty()) parts_->Stamp(checked.moves, step[0].reason);
  for (const Move& move : checked.moves) {
    const Parts::ChangeScope change(*parts_, {.slot = move.handle.slot});
    parts_->BookTarget(move.handle.slot, move.to, move.restarts);
  }
  return std::move(checked.moves);
}

absl::StatusOr<PlacedVm> Scheduler::ConfirmMove(const Move& move) {
  if (absl::Status moving = parts_->CheckMoving(move); !moving.ok()) return moving;
  PlacedVm& vm = parts_->vms[move.vm];
  const Parts::ChangeScope change(*parts_, {.slot = vm.slot});
  parts_->engine.unused_memory.Invalidate(vm.node());
  parts_->by_node.Erase(vm.node(), vm.slot);
  parts_->by_node.Insert(move.to.node, vm.slot);
  // Quota is not counted by node, so the two ends can swap roles.
  parts_->by_target.Erase(move.to.node, vm.slot);
  parts_->by_target.Insert(vm.node(), vm.slot);
  Parts::Mobility& state = parts_->mobility[vm.slot];
  state.previous_node = vm.node();
  state.moved_in = parts_->latest_interval;
  state.options.disks_moved = false;
  std::swap(vm.holding, state.target);
  if (state.restarts || move.restarts) parts_->TakeCpuFeaturesOfNode(vm.slot);
  parts_->ReleaseTarget(vm.slot);
  parts_->Reindex(vm.slot);
  return vm;
}

absl::Status Scheduler::AbortMove(const Move& move) {
  if (absl::Status moving = parts_->CheckMoving(move); !moving.ok()) return moving;
  const auto slot = static_cast<uint32_t>(move.vm);
  const Parts::ChangeScope change(*parts_, {.slot = slot});
  parts_->ReleaseTarget(slot);
  parts_->Reindex(slot);
  return absl::OkStatus();
}

std::optional<Move> Scheduler::FindMove(const PlacedVm& vm) const {
  if (!parts_->IsLive(vm)) return std::nullopt;
  const auto found = parts_->mobility.find(vm.slot);
  if (found == parts_->mobility.end() || !found->second.is_moving()) return std::nullopt;
  const PlacedVm& own = parts_->vms[vm.slot];
  return Move{.vm = own.slot,
              .from = own.holding,
              .to = found->second.target,
              .generation = own.generation,
              .restarts = found->second.restarts,
              .handle = own};
}

std::vector<Move> Scheduler::ListMoves() const {
  std::vector<Move> moves;
  for (const auto& [slot, state] : parts_->mobility) {
    if (state.is_moving()) moves.push_back(FindMove(parts_->vms[slot]).value());
  }
  std::ranges::sort(moves, {}, &Move::vm);
  return moves;
}

absl::StatusOr<Preemption> Scheduler::Parts::MakeRoom(
    Transaction& transaction, absl::Span<const PlaceRequest> gang, int32_t priority,
    const std::map<std::string, uint32_t>& allowances, std::vector<Preemptor>& preemptors) {
  if (gang.size() > kMaxBatch) {
    return absl::InvalidArgumentError(
        absl::StrCat("gang: want at most ", kMaxBatch, " VMs, got ", gang.size()));
  }
  const GroupTable& groups = engine.ledger.groups();
  for (const auto& [name, allowed] : allowances) {
    if (const auto group = groups.Find(name); !group.ok()) return group.status();
  }
  const auto allowance = [&](GroupTable::GroupId group) {
    const auto found = allowances.find(std::string(groups.name(group)));
    return found == allowances.end() ? UINT32_MAX : found->second;
  };
  std::set<uint64_t> ids;
  for (const PlaceRequest& request : gang) {
    if (request.id != 0 && !ids.insert(request.id).second) return DuplicateIdError(request.id);
    const auto resolved = ResolveNew(transaction, request.view(), request.id);
    if (!resolved.ok()) return resolved.status();
    preemptors.push_back(
        {.claim = resolved->vm.claim, .priority = priority, .node = resolved->vm.node});
  }
  Preemption plan =
      scheduler::PlanPreemption(engine, transaction, preemptible, preemptors, allowance);
  if (plan.ok()) return plan;
  if (plan.verdict == Verdict::kOverQuota) {
    return absl::ResourceExhaustedError("the VMs exceed their tenant's quota");
  }
  if (plan.verdict != Verdict::kNoFit) return ToStatus({}, {.verdict = plan.verdict});
  return absl::ResourceExhaustedError(absl::StrCat(
      "the VMs do not fit, even by evicting preemptible VMs below priority ", priority));
}

absl::StatusOr<Scheduler::PreemptionPlan> Scheduler::PlanPreemption(
    absl::Span<const PlaceRequest> gang, int32_t priority,
    const std::map<std::string, uint32_t>& allowances) {
  Transaction trial(parts_->engine.journal);
  std::vector<Preemptor> preemptors;
  absl::StatusOr<Preemption> found =
      parts_->MakeRoom(trial, gang, priority, allowances, preemptors);
  if (!found.ok()) return found.status();
  PreemptionPlan plan = {.holdings = std::move(found->holdings)};
  for (const uint64_t slot : found->victims) plan.victims.push_back(parts_->vms[slot]);
  return plan;
}

absl::StatusOr<Scheduler::Preempted> Scheduler::Preempt(
    absl::Span<const PlaceRequest> gang, int32_t priority,
    const std::map<std::string, uint32_t>& allowances) {
  Transaction transaction(parts_->engine.journal);
  std::vector<Preemptor> preemptors;
  const absl::StatusOr<Preemption> plan =
      parts_->MakeRoom(transaction, gang, priority, allowances, preemptors);
  if (!plan.ok()) return plan.status();

  Preempted result;
  for (size_t i = 0; i < gang.size(); ++i) {
    const ShapeId shape = *parts_->specs.Acquire(gang[i].vm);
    const Decision decision = {.verdict = plan->verdict, .holding = plan->holdings[i]};
    result.placed.push_back(*parts_->Record(transaction, gang[i].view(), gang[i].id,
                                            {.claim = preemptors[i].claim}, shape, decision));
    parts_->specs.Release(shape);
    parts_->mobility[result.placed.back().slot].options.priority = priority;
  }
  for (const uint64_t slot : plan->victims) {
    const Parts::ChangeScope change(*parts_, {.slot = static_cast<uint32_t>(slot)});
    parts_->Forget(result.victims.emplace_back(parts_->vms[slot]));
  }
  for (const PlacedVm& vm : result.placed) Parts::ChangeScope::RecordPlaced(*parts_, vm);
  transaction.Commit();
  return result;
}

}  // namespace blixard::scheduler
