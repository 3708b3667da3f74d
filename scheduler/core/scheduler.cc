#include "scheduler/core/scheduler.h"

#include <algorithm>
#include <memory>
#include <optional>

#include "absl/strings/str_cat.h"
#include "scheduler/filter/filters.h"
#include "scheduler/model/policies.h"
#include "scheduler/planners/batch.h"
#include "scheduler/planners/explain.h"
#include "scheduler/planners/place.h"
#include "scheduler/search/engine.h"
#include "scheduler/search/query.h"
#include "scheduler/search/select_node.h"
#include "scheduler/state/slot_set.h"
#include "scheduler/state/transaction.h"
#include "scheduler/state/vms_by_node.h"

namespace blixard::scheduler {

using Verdict = Decision::Verdict;

// Translates between the caller's names and handles and the planners' claims.
struct Scheduler::Parts {
  class Placer;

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
    return absl::OkStatus();
  }

  Engine engine;
  SpecTable specs;
  SlotSet slots;
  std::vector<PlacedVm> vms;  // by slot
  VmsByNode by_node;
};

class Scheduler::Parts::Placer final : public Batch {
 public:
  Placer(Parts& parts, absl::Span<const PlaceRequest> requests)
      : parts_(parts), requests_(requests) {
    results.reserve(requests.size());
  }

  std::optional<VmToPlace> Next(Transaction& transaction) override {
    const auto resolved = parts_.ResolveWithNode(transaction, requests_[next_++].view());
    if (!resolved.ok()) {
      results.emplace_back(resolved.status());
      return std::nullopt;
    }
    shape_ = resolved->shape;
    return resolved->vm;
  }

  void OnDecision(Transaction& transaction, const VmToPlace& vm,
                  const Decision& decision) override {
    results.push_back(parts_.Record(transaction, vm, shape_, decision));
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
  for (size_t i = 1; i < kMisfits; ++i) {
    if (refusal.reasons[i] == 0) continue;
    absl::StrAppend(&text, std::exchange(separator, ", "), MisfitName(static_cast<Misfit>(i)), " (",
                    refusal.reasons[i], ")");
  }
  if (refusal.nearest != kNoNode) {
    absl::StrAppend(&text, "; closest to fitting: ", fleet.name(refusal.nearest));
  }
  return text;
}

Scheduler::Scheduler(Ledger ledger, uint64_t seed)
    : Scheduler({.seed = seed, .work_per_request = UINT64_MAX}, std::move(ledger)) {}

Scheduler::Scheduler(const SchedulerOptions& options, Ledger ledger)
    : ledger_(std::move(ledger)), parts_(std::make_unique<Parts>(ledger_, options)) {}

Scheduler::~Scheduler() = default;

absl::StatusOr<PlacedVm> Scheduler::Place(const PlaceRequest& request) {
  return parts_->PlaceOne(request, Parts::Mode::kPlace);
}

absl::StatusOr<PlacedVm> Scheduler::Adopt(const PlaceRequest& request) {
  if (request.node.empty()) return absl::NotFoundError("node: required to adopt a running VM");
  return parts_->PlaceOne(request, Parts::Mode::kAdopt);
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
  if (end == BatchEnd::kCommitted) return std::move(batch.results);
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
  const auto vms = PlaceMany(requests, at_least);
  if (!vms.ok()) return vms.status();
  std::vector<absl::StatusOr<Holding>> holdings;
  for (const absl::StatusOr<PlacedVm>& vm : *vms) {
    holdings.push_back(vm.ok() ? absl::StatusOr<Holding>(vm->holding) : vm.status());
  }
  return holdings;
}

void Scheduler::Remove(const PlacedVm& vm) {
  parts_->engine.index.Prefetch(Fleet::RowOf(vm.node()));
  const Claim claim = parts_->ClaimOf(vm, vm.shape);
  parts_->Forget(vm);
  ledger_.Leave(claim, vm.holding);
}

absl::Status Scheduler::Change(PlacedVm& vm, const VmSpec& to) {
  const absl::StatusOr<ShapeId> shape = parts_->specs.Acquire(to);
  if (!shape.ok()) return shape.status();
  return parts_->Change(vm, *shape, parts_->ClaimOf(vm, *shape), NewConstraints::kIgnore);
}

absl::Status Scheduler::Update(PlacedVm& vm, const VmSpec& to,
                               absl::Span<const std::string> groups) {
  Transaction transaction(parts_->engine.journal);
  const auto resolved = parts_->Resolve(transaction, {.vm = to,
                                                      .tenant = tenants().at(vm.tenant).name,
                                                      .groups = groups,
                                                      .node = fleet().name(vm.node()),
                                                      .until = vm.until});
  if (!resolved.ok()) return resolved.status();
  parts_->specs.AddReferences(resolved->shape, 1);
  absl::Status status =
      parts_->Change(vm, resolved->shape, resolved->vm.claim, NewConstraints::kEnforce);
  transaction.Commit();
  return status;
}

std::vector<PlacedVm> Scheduler::VmsOn(NodeId node) const {
  std::vector<PlacedVm> vms;
  for (const uint32_t slot : parts_->by_node.List(node)) vms.push_back(parts_->vms[slot]);
  return vms;
}

absl::StatusOr<Scheduler::Choice> Scheduler::Find(const VmRequest& request) {
  if (absl::Status valid = ValidateVm(request.vm); !valid.ok()) return valid;
  Transaction transaction(parts_->engine.journal);
  const absl::StatusOr<Claim> claim = transaction.Resolve(request);
  if (!claim.ok()) return claim.status();
  return Find(*claim, request.node);
}

absl::StatusOr<Scheduler::Choice> Scheduler::Find(const Claim& claim, absl::string_view node) {
  const absl::StatusOr<ShapeId> valid = parts_->specs.Acquire(*claim.vm);
  if (!valid.ok()) return valid.status();
  parts_->specs.Release(*valid);
  Claim counted = claim;
  counted.demand = fleet().Count(*claim.vm);
  Engine& engine = parts_->engine;
  Transaction transaction(engine.journal);
  Choice choice;
  if (node.empty()) {
    choice.node = SelectNode(engine, transaction, counted);
  } else if (const NodeId id = fleet().Find(node);
             id != kNoNode &&
             CheckNode(engine, counted, id, CheckFor::kPlacement) == Misfit::kNone) {
    choice.node = id;
  }
  if (choice.node == kNoNode) choice.refusal = CountReasons(engine, counted);
  transaction.Commit();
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

void Scheduler::AddScore(CustomScore score) {
  parts_->engine.custom_scores.push_back(std::move(score));
}

const VmSpec& Scheduler::spec(const PlacedVm& vm) const { return parts_->specs.at(vm.shape); }

size_t Scheduler::ComputeCacheBytes() const {
  return parts_->engine.index.bytes() + parts_->engine.sets.ComputeBytes();
}

absl::StatusOr<size_t> CountNodesFor(const NodeSpec& node, const VmSpec& vm, size_t count) {
  Scheduler alone;
  if (absl::Status status = alone.AddNode(node).status(); !status.ok()) return status;
  const absl::StatusOr<size_t> each = alone.CountThatFit({.vm = vm}, count);
  if (!each.ok() || count == 0) return each;
  if (*each > 0) return (count + *each - 1) / *each;
  return absl::ResourceExhaustedError(
      absl::StrCat("the VM does not fit on an empty node like \"", node.name, "\""));
}

}  // namespace blixard::scheduler
