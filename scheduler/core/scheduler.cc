#include "scheduler/core/scheduler.h"

#include <glog/logging.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "memory_optimization/no_destructor.h"
#include "scheduler/core/change_journal.h"
#include "scheduler/core/change_scope.h"
#include "scheduler/core/scheduler_access.h"
#include "scheduler/core/scheduler_parts.h"
#include "scheduler/filter/filters.h"
#include "scheduler/model/policies.h"
#include "scheduler/planners/batch.h"
#include "scheduler/planners/explain.h"
#include "scheduler/planners/place.h"
#include "scheduler/search/engine.h"
#include "scheduler/search/query.h"
#include "scheduler/search/select_node.h"
#include "scheduler/state/transaction.h"

namespace blixard::scheduler {

class Scheduler::Parts::Placer final : public Batch {
 public:
  Placer(Parts& parts, absl::Span<const PlaceRequest> requests)
      : parts_(parts), requests_(requests) {
    results.reserve(requests.size());
  }

  std::optional<VmToPlace> Next(Transaction& transaction) override {
    const PlaceRequest& request = requests_[next_++];
    const auto resolved = parts_.ResolveNew(transaction, request.view(), request.id);
    if (!resolved.ok()) {
      results.emplace_back(resolved.status());
      return std::nullopt;
    }
    shape_ = resolved->shape;
    return resolved->vm;
  }

  void OnDecision(Transaction& transaction, const VmToPlace& vm,
                  const Decision& decision) override {
    const PlaceRequest& request = requests_[next_ - 1];
    results.push_back(parts_.Record(transaction, request.view(), request.id, vm, shape_, decision));
  }

  bool Restart() override {
    results.clear();
    next_ = 0;
    return true;
  }

  std::vector<absl::StatusOr<PlacedVm>> results;

 private:
  Parts& parts_;
  const absl::Span<const PlaceRequest> requests_;
  size_t next_ = 0;
  ShapeId shape_{};
};

absl::string_view MisfitName(Misfit misfit) {
  const auto* filter = std::ranges::find(kFilters, misfit, &Filter::reason);
  return filter == kFilters.end() ? "fits" : (*filter)->message;
}

std::string Describe(const Refusal& refusal, const Fleet& fleet) {
  if (refusal.nodes == 0) return "no nodes are registered";
  std::string text = absl::StrCat("0 of ", refusal.nodes, " nodes fit: ");
  absl::string_view separator;
  const auto add = [&](absl::string_view reason, uint32_t nodes) {
    if (nodes > 0) absl::StrAppend(&text, std::exchange(separator, ", "), reason, " (", nodes, ")");
    return nodes;
  };
  for (size_t i = 1; i < kMisfits; ++i) {
    uint32_t nodes = refusal.reasons[i];
    for (const FilterCount& filter : refusal.filters) {
      if (filter.reason == static_cast<Misfit>(i))
        nodes -= add(DescribeReason(filter.reason, filter.name), filter.nodes);
    }
    add(MisfitName(static_cast<Misfit>(i)), nodes);
  }
  if (refusal.nearest != kNoNode) {
    absl::StrAppend(&text, "; closest to fitting: ", fleet.name(refusal.nearest));
  }
  return text;
}

Engine& SchedulerAccess::EngineOf(const Scheduler& scheduler) { return scheduler.parts_->engine; }

internal::LocalState SchedulerAccess::LocalStateOf(const Scheduler& scheduler, const PlacedVm& vm) {
  return scheduler.parts_->ReadLocalState({.slot = vm.slot});
}

Scheduler::Scheduler(uint64_t seed) : Scheduler({.seed = seed, .work_per_request = UINT64_MAX}) {}

Scheduler::Scheduler(const SchedulerOptions& options)
    : parts_(std::make_unique<Parts>(std::make_shared<Ledger>(), options)) {}

Scheduler::Scheduler(const Scheduler& other)
    : parts_(std::make_unique<Parts>(std::make_shared<Ledger>(*other.parts_->ledger),
                                     *other.parts_)) {}

Scheduler& Scheduler::operator=(const Scheduler& other) {
  if (this == &other) return *this;
  CHECK_EQ(parts_->changes.recordings, 0U) << "cannot assign a scheduler while a Recording is open";
  *parts_->ledger = *other.parts_->ledger;
  parts_ = std::make_unique<Parts>(parts_->ledger, *other.parts_);
  return *this;
}

Scheduler::~Scheduler() = default;

const Fleet& Scheduler::fleet() const { return parts_->fleet(); }

const TenantTable& Scheduler::tenants() const { return parts_->ledger->tenants(); }

absl::StatusOr<PlacedVm> Scheduler::Parts::PlaceOne(const VmRequest& request,
                                                    const PlaceOptions& how) {
  const ChangeScope change(*this);
  Transaction transaction(engine.journal);
  absl::StatusOr<Resolved> resolved = ResolveNew(transaction, request, how.id);
  if (!resolved.ok()) return resolved.status();
  resolved->vm.is_running = how.is_running;
  resolved->vm.devices = how.devices;
  resolved->vm.cells = how.cells;
  const Decision decision = PlanPlacement(engine, transaction, resolved->vm);
  absl::StatusOr<PlacedVm> vm =
      Record(transaction, request, how.id, resolved->vm, resolved->shape, decision);
  transaction.Commit();  // a refused request also counts towards the workload model
  return vm;
}

absl::StatusOr<PlacedVm> Scheduler::Place(const PlaceRequest& request) {
  return parts_->PlaceOne(request.view(),
                          {.id = request.id, .devices = request.devices, .cells = request.cells});
}

absl::StatusOr<PlacedVm> Scheduler::PlaceConfig(const VmConfig& config,
                                                const PlaceConfigOptions& options) {
  const VmSpec& vm = parts_->SpecOf(config);
  if (config.resources != Resources{} && config.resources != vm.resources) {
    return absl::InvalidArgumentError("resources and spec.resources differ; set only one of them");
  }
  const uint32_t end = options.now_s + std::min(config.lifetime_s, UINT32_MAX - options.now_s);
  return parts_->PlaceOne({.vm = vm,
                           .tenant = config.tenant,
                           .groups = config.groups,
                           .node = config.node,
                           .until = config.lifetime_s == 0 ? 0 : end,
                           .name = config.name,
                           .labels = config.labels},
                          {.id = options.id});
}

absl::StatusOr<PlacedVm> Scheduler::Adopt(const PlaceRequest& request) {
  if (request.node.empty()) return absl::NotFoundError("node: required to adopt a running VM");
  return parts_->PlaceOne(
      request.view(),
      {.id = request.id, .is_running = true, .devices = request.devices, .cells = request.cells});
}

absl::StatusOr<std::vector<absl::StatusOr<PlacedVm>>> Scheduler::PlaceMany(
    absl::Span<const PlaceRequest> requests, size_t at_least) {
  if (requests.size() > kMaxBatch || at_least > requests.size()) {
    return absl::InvalidArgumentError(absl::StrCat("requests: want at least ", at_least,
                                                   " and at most ", kMaxBatch, ", got ",
                                                   requests.size()));
  }
  Parts::Placer batch(*parts_, requests);
  const BatchEnd end =
      PlanBatch(parts_->engine, {.vms = requests.size(), .at_least = at_least}, batch);
  if (end == BatchEnd::kCommitted) {
    for (const absl::StatusOr<PlacedVm>& vm : batch.results) {
      if (vm.ok()) Parts::ChangeScope::RecordPlaced(*parts_, *vm);
    }
    return std::move(batch.results);
  }
  if (end == BatchEnd::kDeferred) return BudgetExhaustedError();
  const absl::Status& first =
      std::ranges::find_if(batch.results, [](const auto& vm) { return !vm.ok(); })->status();
  if (end == BatchEnd::kTooFewFit) return first;
  return absl::Status(
      first.code(), absl::StrCat(first.message(),
                                 "; the search for another arrangement gave up, so one may exist"));
}

absl::StatusOr<std::vector<absl::StatusOr<Holding>>> Scheduler::DryRun(
    absl::Span<const PlaceRequest> requests, size_t at_least) {
  const Transaction transaction(parts_->engine.journal);
  const internal::ChangeJournal::Pause pause(parts_->changes);
  const auto vms = PlaceMany(requests, at_least);
  if (!vms.ok()) return vms.status();
  std::vector<absl::StatusOr<Holding>> holdings;
  for (const absl::StatusOr<PlacedVm>& vm : *vms) {
    holdings.push_back(vm.ok() ? absl::StatusOr<Holding>(vm->holding) : vm.status());
  }
  return holdings;
}

absl::Status Scheduler::TryRemove(const PlacedVm& vm) {
  if (Fleet::RowOf(vm.node()) < fleet().rows())
    parts_->engine.index.Prefetch(Fleet::RowOf(vm.node()));
  if (!parts_->IsLive(vm)) return Parts::StaleError(vm.slot);
  const Parts::ChangeScope change(*parts_, {.slot = vm.slot});
  const PlacedVm& current = parts_->vms[vm.slot];
  const Claim claim = parts_->ClaimOf(current, current.shape);
  parts_->Forget(current);
  parts_->ledger->Leave(claim, current.holding);
  return absl::OkStatus();
}

absl::Status Scheduler::Change(PlacedVm& vm, const VmSpec& to) {
  if (!parts_->IsLive(vm)) return Parts::StaleError(vm.slot);
  vm = parts_->vms[vm.slot];
  const Parts::ChangeScope change(*parts_, {.slot = vm.slot});
  if (absl::Status found = fleet().CheckPoolsExist(to); !found.ok()) return found;
  const absl::StatusOr<ShapeId> shape = parts_->specs.Acquire(parts_->KeepingPool(vm, to));
  if (!shape.ok()) return shape.status();
  Claim after = parts_->ClaimOf(vm, *shape);
  Transaction transaction(parts_->engine.journal);
  if (after.vm->policy != spec(vm).policy) {
    // The implicit group, which is the last, follows the policy. The names are known to be valid.
    const Claim implied =
        transaction.Resolve({.vm = *after.vm, .tenant = tenants().at(vm.tenant).name}).value();
    if (FindPolicy(spec(vm).policy)->tenant != Policy::Tenant::kIgnored) --after.group_count;
    if (implied.group_count > 0) after.groups[after.group_count++] = implied.groups[0];
  }
  absl::Status status = parts_->Change(vm, *shape, after, NewConstraints::kIgnore);
  transaction.Commit();
  return status;
}

absl::Status Scheduler::Update(PlacedVm& vm, const VmSpec& to,
                               absl::Span<const std::string> groups) {
  if (!parts_->IsLive(vm)) return Parts::StaleError(vm.slot);
  vm = parts_->vms[vm.slot];
  const Parts::ChangeScope change(*parts_, {.slot = vm.slot});
  Transaction transaction(parts_->engine.journal);
  auto resolved = parts_->Resolve(transaction, {.vm = parts_->KeepingPool(vm, to),
                                                .tenant = tenants().at(vm.tenant).name,
                                                .groups = groups,
                                                .node = fleet().name(vm.node()),
                                                .until = vm.until});
  if (!resolved.ok()) return resolved.status();
  resolved->vm.claim.demand = fleet().Count(*resolved->vm.claim.vm);  // its disk is not new
  parts_->specs.AddReferences(resolved->shape, 1);
  absl::Status status =
      parts_->Change(vm, resolved->shape, resolved->vm.claim, NewConstraints::kEnforce);
  transaction.Commit();
  return status;
}

std::vector<PlacedVm> Scheduler::ListVms() const {
  std::vector<PlacedVm> vms;
  vms.reserve(parts_->slots.size());
  for (const PlacedVm& vm : parts_->vms) {
    if (parts_->slots.Contains(vm.slot)) vms.push_back(vm);
  }
  return vms;
}

std::vector<PlacedVm> Scheduler::VmsOn(NodeId node) const {
  std::vector<PlacedVm> vms;
  for (const uint32_t slot : parts_->by_node.List(node)) vms.push_back(parts_->vms[slot]);
  return vms;
}

std::optional<PlacedVm> Scheduler::FindById(uint64_t id) const {
  const auto found = parts_->slot_by_id.find(id);
  return found == parts_->slot_by_id.end() ? std::nullopt : FindBySlot(found->second);
}

std::optional<PlacedVm> Scheduler::FindBySlot(uint64_t slot) const {
  return parts_->IsTaken(slot) ? std::optional(parts_->vms[slot]) : std::nullopt;
}

absl::StatusOr<Scheduler::Choice> Scheduler::Find(const VmRequest& request) {
  if (absl::Status valid = ValidateVm(request.vm); !valid.ok()) return valid;
  Engine& engine = parts_->engine;
  Transaction transaction(engine.journal);
  absl::StatusOr<Claim> claim = transaction.Resolve(request);
  if (!claim.ok()) return claim.status();
  fleet().DeferDisk(request.vm, claim->demand);
  parts_->Identify(transaction, request.name, request.labels, *claim);
  const PluginWatch plugins(engine.plugins);
  Choice choice;
  if (request.node.empty()) {
    choice.node = SelectNode(engine, transaction, *claim);
  } else if (const NodeId id = fleet().Find(request.node);
             id != kNoNode &&
             CheckNode(engine, *claim, id, CheckFor::kPlacement) == Misfit::kNone) {
    choice.node = id;
  }
  if (plugins.has_failed()) return plugins.status();
  if (choice.node == kNoNode) choice.refusal = CountReasons(engine, *claim);
  return choice;
}

absl::StatusOr<Refusal> Scheduler::Explain(const PlaceRequest& request) {
  return parts_->Ask<Refusal>(
      request.view(), [&](const Claim& claim) { return CountReasons(parts_->engine, claim); });
}

absl::StatusOr<NodeVerdict> Scheduler::ExplainNode(const PlaceRequest& request, NodeId node) {
  if (absl::Status found = parts_->CheckExists(node); !found.ok()) return found;
  return parts_->Ask<NodeVerdict>(
      request.view(), [&](const Claim& claim) { return Query(parts_->engine, claim).Check(node); });
}

absl::StatusOr<std::vector<Scheduler::NodeScore>> Scheduler::BestNodes(const PlaceRequest& request,
                                                                       size_t count) {
  return parts_->Ask<std::vector<NodeScore>>(request.view(), [&](const Claim& claim) {
    std::vector<NodeScore> nodes;
    for (const auto [node, score] :
         Explanation(parts_->engine, claim, fleet().Find(request.node)).BestNodes(count)) {
      nodes.push_back({.node = node, .score = score});
    }
    return nodes;
  });
}

absl::StatusOr<std::vector<ScorePiece>> Scheduler::ScorePieces(const PlaceRequest& request,
                                                               NodeId node) {
  if (absl::Status found = parts_->CheckExists(node); !found.ok()) return found;
  return parts_->Ask<std::vector<ScorePiece>>(request.view(), [&](const Claim& claim) {
    return Explanation(parts_->engine, claim, fleet().Find(request.node))
        .query()
        .ScorePieces(Fleet::RowOf(node));
  });
}

absl::StatusOr<size_t> Scheduler::CountThatFit(const PlaceRequest& request, size_t at_most) {
  if (at_most == 0) return 0;
  Transaction transaction(parts_->engine.journal);
  const auto resolved = parts_->ResolveWithNode(transaction, request.view());
  if (!resolved.ok()) return resolved.status();
  return CountPlacements(parts_->engine, resolved->vm, at_most, [] { return false; });
}

absl::Status Scheduler::AddPlugin(Plugin plugin) {
  std::vector<Plugin>& named = parts_->engine.plugins.named;
  named.push_back(std::move(plugin));
  absl::Status valid = ValidatePlugins(named);
  if (!valid.ok()) named.pop_back();
  return valid;
}

void Scheduler::RefreshPlugins() { parts_->engine.plugins.Refresh(); }

void Scheduler::AddScore(CustomScore score) {
  parts_->engine.plugins.unnamed.push_back(std::move(score));
}

const VmSpec& Scheduler::spec(const PlacedVm& vm) const {
  static const memory::NoDestructor<VmSpec> unknown;  // for a handle of another scheduler
  const ShapeId shape = parts_->IsLive(vm) ? parts_->vms[vm.slot].shape : vm.shape;
  return parts_->specs.Contains(shape) ? parts_->specs.at(shape) : *unknown;
}

size_t Scheduler::ComputeCacheBytes() const {
  return parts_->engine.index.bytes() + parts_->engine.sets.ComputeBytes();
}

absl::StatusOr<size_t> CountNodesFor(const NodeSpec& node, const VmSpec& vm, size_t count) {
  Scheduler alone;
  if (absl::Status status = alone.AddNode(node).status(); !status.ok()) return status;
  PlaceRequest request = {.vm = vm};
  request.vm.pools.clear();
  if (!std::exchange(request.vm.storage_pool, "").empty()) request.vm.resources.disk_gib = 0;
  const absl::StatusOr<size_t> each = alone.CountThatFit(request, count);
  if (!each.ok() || count == 0) return each;
  if (*each > 0) return (count + *each - 1) / *each;
  return absl::ResourceExhaustedError(
      absl::StrCat("the VM does not fit on an empty node like \"", node.name, "\""));
}

}  // namespace blixard::scheduler
