// The private state of Scheduler.
#ifndef BLIXARD_SCHEDULER_CORE_SCHEDULER_PARTS_H_
#define BLIXARD_SCHEDULER_CORE_SCHEDULER_PARTS_H_

#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/flat_map.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/model/policies.h"
#include "scheduler/operations/preemptible_index.h"
#include "scheduler/planners/batch.h"
#include "scheduler/planners/explain.h"
#include "scheduler/planners/place.h"
#include "scheduler/search/engine.h"
#include "scheduler/state/slot_set.h"
#include "scheduler/state/transaction.h"
#include "scheduler/state/vms_by_node.h"

namespace blixard::scheduler {

// Translates between the caller's names and handles and the planners' claims.
struct Scheduler::Parts {
  class Placer;
  using Verdict = Decision::Verdict;

  Parts(Ledger& ledger, const SchedulerOptions& options) : engine(ledger, options) {}

  const Fleet& fleet() const { return engine.ledger.fleet(); }

  // Validates the request and looks up its names.
  struct Resolved {
    VmToPlace vm;
    ShapeId shape{};
  };
  absl::StatusOr<Resolved> Resolve(Transaction& transaction, const VmRequest& request) {
    if (request.vm.policy == kManualPolicy && request.node.empty()) {
      return absl::InvalidArgumentError("node: required by the policy \"manual\"");
    }
    const absl::StatusOr<ShapeId> shape = specs.Acquire(request.vm);
    if (!shape.ok()) return shape.status();
    specs.Release(*shape);  // stays valid until the next Acquire
    const absl::StatusOr<Claim> claim = transaction.Resolve(request);
    if (!claim.ok()) return claim.status();
    const NodeId node = request.node.empty() ? kNoNode : fleet().Find(request.node);
    return Resolved{.vm = {.claim = *claim, .node = node}, .shape = *shape};
  }

  // As Resolve, but a named node must exist.
  absl::StatusOr<Resolved> ResolveWithNode(Transaction& transaction, const VmRequest& request) {
    absl::StatusOr<Resolved> resolved = Resolve(transaction, request);
    if (!resolved.ok() || request.node.empty() || resolved->vm.node != kNoNode) return resolved;
    return absl::NotFoundError(absl::StrCat("node \"", request.node, "\" not found"));
  }

  // Runs `answer(claim)` and rolls back.
  template <class Result>
  absl::StatusOr<Result> Ask(const VmRequest& request, const auto& answer) {
    Transaction transaction(engine.journal);
    const absl::StatusOr<Resolved> resolved = Resolve(transaction, request);
    if (!resolved.ok()) return resolved.status();
    return answer(resolved->vm.claim);
  }

  absl::Status CheckExists(NodeId node) const {
    if (fleet().Contains(node)) return absl::OkStatus();
    return absl::NotFoundError(absl::StrCat("node ID ", static_cast<uint32_t>(node), " not found"));
  }

  absl::Status ToStatus(const VmToPlace& vm, const Decision& decision) {
    switch (decision.verdict) {
      case Verdict::kPlaced:
        return absl::OkStatus();
      case Verdict::kOverQuota:
        return ExcessStatus(engine.ledger.tenants().at(vm.claim.tenant).name, decision.excess);
      case Verdict::kDeferred:
        return BudgetExhaustedError();
      case Verdict::kUnsuitable:
        return absl::FailedPreconditionError(
            absl::StrCat("cannot adopt the VM: node \"", fleet().name(vm.node),
                         "\" lacks its NUMA cells, GPUs or extended resources, or usage of a "
                         "resource would exceed ",
                         kMaxAmount));
      case Verdict::kNoFit:
        break;
    }
    if (vm.node == kNoNode) {
      return absl::ResourceExhaustedError(Describe(CountReasons(engine, vm.claim), fleet()));
    }
    return absl::ResourceExhaustedError(absl::StrCat("the VM does not fit on node \"",
                                                     fleet().name(vm.node),
                                                     "\": ", MisfitName(decision.misfit)));
  }

  // Returns the handle of a placed VM, or why it was not placed.
  absl::StatusOr<PlacedVm> Record(Transaction& transaction, const VmToPlace& vm, ShapeId shape,
                                  const Decision& decision) {
    if (!decision.is_placed()) return ToStatus(vm, decision);
    const uint32_t slot = slots.TakeLowest();
    if (slot >= vms.size()) vms.emplace_back();
    vms[slot] = {.holding = decision.holding,
                 .shape = shape,
                 .tenant = vm.claim.tenant,
                 .until = vm.claim.until,
                 .group_count = vm.claim.group_count,
                 .groups = vm.claim.groups,
                 .slot = slot};
    specs.AddReferences(shape, 1);
    by_node.Insert(decision.holding.node, slot);
    transaction.OnRollback([this, slot] { Forget(vms[slot]); });
    return vms[slot];
  }

  void Forget(const PlacedVm& vm) {
    if (HasMobility(vm.slot)) {
      ReleaseTarget(vm.slot);
      mobility.erase(vm.slot);
      preemptible.Remove(vm.slot);
    }
    slots.Release(vm.slot);
    by_node.Erase(vm.node(), vm.slot);
    specs.Release(vm.shape);
  }

  Claim ClaimOf(const PlacedVm& vm, ShapeId shape) const {
    return {.vm = &specs.at(shape),
            .demand = fleet().Count(specs.at(shape)),
            .tenant = vm.tenant,
            .until = vm.until,
            .group_count = vm.group_count,
            .groups = vm.groups};
  }

  enum class Mode : uint8_t { kPlace, kAdopt };
  absl::StatusOr<PlacedVm> PlaceOne(const PlaceRequest& request, Mode mode) {
    Transaction transaction(engine.journal);
    absl::StatusOr<Resolved> resolved = ResolveWithNode(transaction, request.view());
    if (!resolved.ok()) return resolved.status();
    resolved->vm.is_running = mode == Mode::kAdopt;
    resolved->vm.devices = request.devices;
    resolved->vm.cells = request.cells;
    const Decision decision = PlanPlacement(engine, transaction, resolved->vm);
    absl::StatusOr<PlacedVm> vm = Record(transaction, resolved->vm, resolved->shape, decision);
    transaction.Commit();  // a refused request also counts towards the workload model
    return vm;
  }

  // Takes over one reference to `shape`, the spec of `after`.
  absl::Status Change(PlacedVm& vm, ShapeId shape, const Claim& after, NewConstraints constraints) {
    if (HasMobility(vm.slot) && mobility[vm.slot].is_moving()) {
      specs.Release(shape);
      return absl::FailedPreconditionError("cannot change the VM while it is moving");
    }
    const Decision decision =
        PlanResize(engine, ClaimOf(vm, vm.shape), vm.holding, after, constraints);
    specs.Release(decision.is_placed() ? vm.shape : shape);
    if (decision.verdict == Verdict::kNoFit) {
      const absl::string_view verb = constraints == NewConstraints::kIgnore ? "resize" : "update";
      return absl::ResourceExhaustedError(absl::StrCat("cannot ", verb, " the VM on node \"",
                                                       fleet().name(vm.node()),
                                                       "\": ", MisfitName(decision.misfit)));
    }
    if (!decision.is_placed()) return ToStatus({.claim = after}, decision);
    vm.shape = shape;
    vm.holding = decision.holding;
    vm.group_count = after.group_count;
    vm.groups = after.groups;
    vms[vm.slot] = vm;
    Reindex(vm.slot);
    return absl::OkStatus();
  }

  // Kept only for VMs that have options or have begun a move.
  struct Mobility {
    VmOptions options{};
    Holding target{};
    NodeId previous_node = kNoNode;

    bool is_moving() const { return target.node != kNoNode; }
  };
  bool HasMobility(uint32_t slot) const { return !mobility.empty() && mobility.contains(slot); }
  // The caller's handle may predate a move.
  const PlacedVm& Current(const PlacedVm& vm) const {
    return HasMobility(vm.slot) ? vms[vm.slot] : vm;
  }

  // Defined in scheduler_operations.cc.
  ResidentVm Resident(uint32_t slot) const;
  std::vector<ResidentVm> Residents() const;
  void Reindex(uint32_t slot);
  absl::Status CheckSlot(uint64_t slot) const;
  absl::Status CheckMoving(const Move& move) const;
  void ReleaseTarget(uint32_t slot);

  Engine engine;
  SpecTable specs;
  SlotSet slots;
  std::vector<PlacedVm> vms;  // by slot
  VmsByNode by_node;
  memory::FlatMap<uint32_t, Mobility> mobility;  // by slot
  PreemptibleIndex preemptible;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_CORE_SCHEDULER_PARTS_H_
