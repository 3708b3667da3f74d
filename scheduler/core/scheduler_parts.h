// The private state of Scheduler.
#ifndef BLIXARD_SCHEDULER_CORE_SCHEDULER_PARTS_H_
#define BLIXARD_SCHEDULER_CORE_SCHEDULER_PARTS_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/flat_map.h"
#include "memory_optimization/split_mix.h"
#include "scheduler/core/change_journal.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/core/vm_metadata.h"
#include "scheduler/model/policies.h"
#include "scheduler/model/vm_config.h"
#include "scheduler/operations/preemptible_index.h"
#include "scheduler/operations/preemption.h"
#include "scheduler/operations/trial.h"
#include "scheduler/planners/batch.h"
#include "scheduler/planners/explain.h"
#include "scheduler/planners/place.h"
#include "scheduler/search/engine.h"
#include "scheduler/state/ledger.h"
#include "scheduler/state/slot_set.h"
#include "scheduler/state/transaction.h"
#include "scheduler/state/vms_by_node.h"

namespace blixard::scheduler {

namespace internal {

// What a scheduler knows of its VMs. Copyable.
struct VmRecords {
  // Kept only for VMs that have options or have begun a move.
  struct Mobility {
    Scheduler::VmOptions options{};  // without CPU features
    Holding target{};
    bool restarts = false;  // of the move to `target`
    NodeId previous_node = kNoNode;
    std::optional<uint32_t> moved_in{};  // the load interval of its last move

    bool is_moving() const { return target.node != kNoNode; }
  };

  SpecTable specs;
  SlotSet slots;
  std::vector<PlacedVm> vms;  // by slot
  uint64_t last_generation = 0;
  VmsByNode by_node;
  VmsByNode by_target;  // the moving VMs
  VmMetadata metadata;
  VmCpuFeatures cpu_features;
  memory::FlatMap<uint64_t, uint32_t> slot_by_id;
  memory::FlatMap<uint32_t, Mobility> mobility;   // by slot
  std::vector<std::optional<LoadHistory>> loads;  // by slot; empty until the first sample
  uint32_t latest_interval = 0;                   // of all of them
  PreemptibleIndex preemptible;
  std::optional<uint64_t> digest;  // see Parts::ComputeDigest
};

}  // namespace internal

// Translates between the caller's names and handles and the planners' claims.
struct Scheduler::Parts : internal::VmRecords {
  class ChangeApplier;
  class ChangeScope;
  class Placer;
  using Verdict = Decision::Verdict;

  Parts(std::shared_ptr<Ledger> state, const SchedulerOptions& options)
      : options(options), ledger(std::move(state)), engine(*ledger, options) {
    TrackUnusedMemory();
  }
  // `state` is a copy of the ledger of `other`.
  Parts(std::shared_ptr<Ledger> state, const Parts& other)
      : VmRecords(other),
        options(other.options),
        ledger(std::move(state)),
        engine(*ledger, options, other.engine.plugins) {
    TrackUnusedMemory();
    engine.policy_state = other.engine.policy_state;
    // Each copy continues at a pseudo-random generation, so that its handles name no VM elsewhere.
    const uint64_t seed = memory::SplitMix(last_generation).Next() + ++other.copies;
    last_generation = memory::SplitMix(seed).Next() / 2;
  }

  const Fleet& fleet() const { return engine.ledger.fleet(); }

  static bool IsPolicyGroup(absl::string_view name) { return absl::StrContains(name, '/'); }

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
    if (!request.labels.empty()) {
      if (absl::Status valid = ValidateLabels("labels", request.labels); !valid.ok()) return valid;
    }
    // The ledger would also find the implicit group of a policy, which no record names.
    for (const std::string& group : request.groups) {
      if (IsPolicyGroup(group))
        return absl::NotFoundError(absl::StrCat("group \"", group, "\" not found"));
    }
    absl::StatusOr<Claim> claim = transaction.Resolve(request);
    if (!claim.ok()) return claim.status();
    fleet().DeferDisk(request.vm, claim->demand);
    Identify(transaction, request.name, request.labels, *claim);
    const NodeId node = request.node.empty() ? kNoNode : fleet().Find(request.node);
    return Resolved{.vm = {.claim = *claim, .node = node}, .shape = *shape};
  }

  // As Resolve, but a named node must exist.
  absl::StatusOr<Resolved> ResolveWithNode(Transaction& transaction, const VmRequest& request) {
    absl::StatusOr<Resolved> resolved = Resolve(transaction, request);
    if (!resolved.ok() || request.node.empty() || resolved->vm.node != kNoNode) return resolved;
    return absl::NotFoundError(absl::StrCat("node \"", request.node, "\" not found"));
  }

  // As ResolveWithNode, for a VM that is to be placed.
  absl::StatusOr<Resolved> ResolveNew(Transaction& transaction, const VmRequest& request,
                                      uint64_t id) {
    if (id != 0 && slot_by_id.contains(id)) return DuplicateIdError(id);
    return ResolveWithNode(transaction, request);
  }

  static absl::Status DuplicateIdError(uint64_t id) {
    return absl::AlreadyExistsError(absl::StrCat("a VM with ID ", id, " already exists"));
  }

  // Gives the claim its identity, if a plug-in can see it.
  void Identify(Transaction& transaction, absl::string_view name, absl::Span<const Label> labels,
                Claim& claim) const {
    if (engine.plugins.named.empty()) return;
    absl::InlinedVector<LabelView, kMaxLabels> views;
    for (const Label& label : labels) views.push_back({label.key, label.value});
    claim.identity = MakeIdentity(transaction.arena(), engine.ledger, claim, name, views);
  }

  // Runs `answer(claim)` and rolls back.
  template <class Result>
  absl::StatusOr<Result> Ask(const VmRequest& request, const auto& answer) {
    Transaction transaction(engine.journal);
    const absl::StatusOr<Resolved> resolved = Resolve(transaction, request);
    if (!resolved.ok()) return resolved.status();
    const PluginWatch plugins(engine.plugins);
    Result result = answer(resolved->vm.claim);
    if (plugins.has_failed()) return plugins.status();
    return result;
  }

  absl::Status CheckExists(NodeId node) const {
    if (fleet().Contains(node)) return absl::OkStatus();
    return absl::NotFoundError(absl::StrCat("node ID ", static_cast<uint32_t>(node), " not found"));
  }

  static std::string Explain(const BlockedVm& blocked) {
    return blocked.message.empty() ? std::string(MisfitName(blocked.misfit)) : blocked.message;
  }

  absl::Status ToStatus(const VmToPlace& vm, const Decision& decision) {
    switch (decision.verdict) {
      case Verdict::kPlaced:
        return absl::OkStatus();
      case Verdict::kOverQuota:
        return ExcessStatus(engine.ledger.tenants().at(vm.claim.tenant).name, decision.excess);
      case Verdict::kDeferred:
        return BudgetExhaustedError();
      case Verdict::kPluginFailed:
        return absl::FailedPreconditionError(engine.plugins.failure());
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
    return absl::ResourceExhaustedError(absl::StrCat(
        "the VM does not fit on node \"", fleet().name(vm.node),
        "\": ", Explain(ExplainCheck(engine, 0, vm.claim, {vm.node, decision.misfit}))));
  }

  // Returns the handle of a placed VM, or why it was not placed. With `local`, the VM gets that
  // slot and generation.
  absl::StatusOr<PlacedVm> Record(Transaction& transaction, const VmRequest& request, uint64_t id,
                                  const VmToPlace& vm, ShapeId shape, const Decision& decision,
                                  const internal::LocalState* local = nullptr) {
    if (!decision.is_placed()) return ToStatus(vm, decision);
    specs.AddReferences(shape, 1);
    if (const absl::string_view pool =
            fleet().FindJoinedPool(vm.claim.demand, decision.holding.node);
        !pool.empty()) {
      specs.Release(std::exchange(shape, *specs.Acquire(InPool(request.vm, pool))));
    }
    const uint32_t slot = local == nullptr ? slots.LowestFree() : local->slot;
    slots.Take(slot);
    if (slot >= vms.size()) vms.emplace_back();
    vms[slot] = {.holding = decision.holding,
                 .shape = shape,
                 .tenant = vm.claim.tenant,
                 .until = vm.claim.until,
                 .group_count = vm.claim.group_count,
                 .groups = vm.claim.groups,
                 .slot = slot,
                 .generation = NextGeneration(id, decision.holding.node, request.vm.resources),
                 .id = id};
    if (local != nullptr) vms[slot].generation = local->generation;
    if (id != 0) slot_by_id[id] = slot;
    if (fleet().has_had_cpu_features()) TakeCpuFeaturesOfNode(slot);
    metadata.Insert(slot, request.name, request.labels);
    by_node.Insert(decision.holding.node, slot);
    transaction.OnRollback([this, slot] { Forget(vms[slot]); });
    return vms[slot];
  }

  // For a guest that starts on its node.
  void TakeCpuFeaturesOfNode(uint32_t slot) {
    cpu_features.Set(slot, fleet().shared_cpu_features(Fleet::RowOf(vms[slot].node())));
  }

  // Slots and the counter start again in a rebuilt scheduler. Mixing in what identifies the VM
  // keeps older handles and moves from naming another one there.
  uint64_t NextGeneration(uint64_t id, NodeId node, const Resources& size) {
    uint64_t hash = ++last_generation;
    for (const uint64_t word : {id, uint64_t{static_cast<uint32_t>(node)},
                                uint64_t{size.vcpu_milli} << 32 | size.memory_mib}) {
      hash = memory::SplitMix(hash).Next() ^ word;
    }
    return std::max<uint64_t>(hash, 1);
  }

  // Valid until the next call.
  const VmSpec& InPool(const VmSpec& vm, absl::string_view pool) {
    in_pool.Reset();
    in_pool.SetSpec(vm);
    in_pool.spec.storage_pool.assign(pool.data(), pool.size());
    return in_pool.spec;
  }

  // The config's spec with its size filled in. Valid until the next call.
  const VmSpec& SpecOf(const VmConfig& config) {
    if (config.spec.resources != Resources{}) return config.spec;
    sized.Reset();
    sized.SetSpec(config.spec);
    sized.spec.resources = config.resources;
    return sized.spec;
  }

  // What `vm` becomes if its caller asks for `to`.
  const VmSpec& KeepingPool(const PlacedVm& vm, const VmSpec& to) {
    const std::string& pool = specs.at(vm.shape).storage_pool;
    return pool.empty() || !to.storage_pool.empty() || to.local_disks ? to : InPool(to, pool);
  }

  void Forget(const PlacedVm& vm) {
    if (!engine.unused_memory.empty()) engine.unused_memory.Count(vm.node(), GuestOf(vm.slot), -1);
    if (HasMobility(vm.slot)) {
      ReleaseTarget(vm.slot);
      mobility.erase(vm.slot);
      preemptible.Remove(vm.slot);
    }
    if (vm.id != 0) slot_by_id.erase(vm.id);
    metadata.Erase(vm.slot);
    cpu_features.Erase(vm.slot);
    if (vm.slot < loads.size()) loads[vm.slot].reset();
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

  struct PlaceOptions {
    uint64_t id = 0;
    bool is_running = false;
    uint16_t devices = 0;
    uint8_t cells = 0;
  };
  absl::StatusOr<PlacedVm> PlaceOne(const VmRequest& request, const PlaceOptions& how);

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

  // Plain assignment would allocate for the CPU features, which are kept apart.
  static void CopyWithoutFeatures(const VmOptions& from, VmOptions& to) {
    const auto& [priority, is_preemptible, is_pinned, eviction, is_stopped, can_migrate_live,
                 features, disks_moved] = from;
    to = {priority,
          is_preemptible,
          is_pinned,
          eviction,
          is_stopped,
          can_migrate_live,
          std::move(to.cpu_features),
          disks_moved};
  }

  const LoadHistory* FindLoad(uint32_t slot) const {
    return slot < loads.size() && loads[slot] ? &*loads[slot] : nullptr;
  }
  bool HasMobility(uint32_t slot) const { return !mobility.empty() && mobility.contains(slot); }
  bool IsTaken(uint64_t slot) const {
    return slot < vms.size() && slots.Contains(static_cast<uint32_t>(slot));
  }

  bool IsLive(const PlacedVm& vm) const {
    return IsTaken(vm.slot) && vm.generation == vms[vm.slot].generation;
  }
  absl::Status CheckLive(const PlacedVm& vm) const {
    return IsLive(vm) ? absl::OkStatus() : StaleError(vm.slot);
  }
  static absl::Status StaleError(uint64_t slot) {
    return absl::NotFoundError(absl::StrCat("the VM that was in slot ", slot, " has been removed"));
  }

  GroupSpec DescribeGroup(GroupTable::GroupId id) const;  // defined in scheduler_fleet.cc

  // Defined in scheduler_records.cc.
  void ReadRecord(uint32_t slot, VmRecord& record,
                  internal::SpareElements* spare) const;  // leaves its CPU features as they are
  // Validates the names. It is fastest if they are those of `node`, which may be kNoNode.
  absl::StatusOr<PooledName> InternCpuFeatures(absl::Span<const std::string> names, NodeId node);
  // As Restore, with `features` instead of the record's. `local` is as for Record.
  absl::StatusOr<PlacedVm> Book(const VmRecord& record, const PooledName& features,
                                const internal::LocalState* local);

  // Defined in change_scope.cc.
  // Appends the value of the object's image, and returns its CPU features.
  PooledName AppendImage(const internal::ObjectKey& key, std::string& out);
  uint64_t ComputeHash(const internal::ObjectKey& key);
  // The sum of all objects' hashes. Recorded changes keep it up to date. After any other change,
  // this costs O(nodes + VMs).
  uint64_t ComputeDigest();
  internal::LocalState ReadLocalState(const internal::ObjectKey& key) const;

  // Defined in scheduler_plans.cc. Both lists are in the order of the slots.
  std::vector<ResidentVm> Residents(Transaction& transaction, PlacementReason reason) const;
  // The VMs in the slots of `closure`, and those that required affinity ties to them.
  std::vector<ResidentVm> TiedResidents(Transaction& transaction, std::vector<uint32_t> closure,
                                        PlacementReason reason) const;

  // Defined in scheduler_operations.cc.
  ResidentVm Resident(uint32_t slot) const;
  // With what plug-ins need, which is valid within `transaction`.
  ResidentVm Resident(Transaction& transaction, uint32_t slot, PlacementReason reason) const;
  // These give a plan the handles of its VMs.
  void Stamp(std::vector<Move>& moves, PlacementReason reason) const;
  void Stamp(std::vector<BlockedVm>& blocked) const;
  absl::Status PutOptions(uint32_t slot, const VmOptions& to);  // without the CPU features
  absl::Status BlockedError(const BlockedVm& blocked, const PluginWatch& plugins) const;
  UnusedMemory::Guest GuestOf(uint32_t slot) const;
  void TrackUnusedMemory();
  void Reindex(uint32_t slot);
  absl::Status CheckLive(const Move& move) const;
  absl::Status CheckMoving(const Move& move) const;
  void BookTarget(uint32_t slot, const Holding& target, bool restarts);
  void ReleaseTarget(uint32_t slot);
  // Releases the victims and books the gang within `transaction`, and fills in `preemptors`.
  absl::StatusOr<Preemption> MakeRoom(Transaction& transaction, absl::Span<const PlaceRequest> gang,
                                      int32_t priority,
                                      const std::map<std::string, uint32_t>& allowances,
                                      std::vector<Preemptor>& preemptors);

  mutable std::atomic<uint64_t> copies{0};
  VmConfig in_pool;             // the buffer of InPool
  VmConfig sized;               // the buffer of SpecOf
  std::string joined_features;  // the buffer of InternCpuFeatures
  internal::ChangeJournal changes;
  const SchedulerOptions options;
  // Load and assignment pass it on to the next Parts, so that fleet() keeps its address.
  const std::shared_ptr<Ledger> ledger;
  Engine engine;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_CORE_SCHEDULER_PARTS_H_
