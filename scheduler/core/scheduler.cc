#include "scheduler/core/scheduler.h"

#include <glog/logging.h>

#include <algorithm>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "scheduler/model/policies.h"

namespace blixard::scheduler {
namespace {

constexpr std::array<absl::string_view, kMisfits> kReasons = {"fits",
                                                              "cordoned",
                                                              "label selector mismatch",
                                                              "untolerated taint",
                                                              "insufficient vCPU",
                                                              "insufficient memory",
                                                              "insufficient disk",
                                                              "insufficient extended resource",
                                                              "insufficient NUMA cell capacity",
                                                              "insufficient matching GPUs",
                                                              "group rule violation",
                                                              "rejected by a custom filter"};

// A VM that keeps its node busy for no more than so many seconds longer is in the same class: none,
// an hour, six, a day, a week.
constexpr std::array<uint32_t, 5> kLifetimeClasses = {0, 3600, 6 * 3600, 86'400, 7 * 86'400};

float LifetimePenalty(const Fleet& fleet, size_t row, uint32_t until) {
  if (until == 0) return 0;
  if (fleet.room(row).vms == 0) return kLifetimeClasses.size() + 1;
  const uint32_t longer = until - std::min(until, fleet.busy_until(row));
  return static_cast<float>(std::count_if(kLifetimeClasses.begin(), kLifetimeClasses.end(),
                                          [&](uint32_t seconds) { return longer > seconds; }));
}

// By how much a node falls short, as a share of what is wanted.
double LackOf(const NodeRoom& room, const Resources& want) {
  double lack = 0;
  for (size_t i = 0; i < kDimensions.size(); ++i) {
    const double wanted = want.*kDimensions[i].amount;
    if (wanted > room.free[i]) lack += (wanted - room.free[i]) / wanted;
  }
  return lack;
}

// Wanted and available of a verdict, by its misfit.
void FillInAmounts(const Fleet& fleet, const Demand& demand, NodeVerdict& verdict) {
  const size_t row = Fleet::RowOf(verdict.node);
  const NodeParts& parts = fleet.parts(row);
  if (verdict.misfit >= Misfit::kVcpu && verdict.misfit <= Misfit::kDisk) {
    const size_t i = static_cast<size_t>(verdict.misfit) - static_cast<size_t>(Misfit::kVcpu);
    verdict.wanted = demand.resources.*kDimensions[i].amount;
    verdict.available = fleet.room(row).free[i];
  } else if (verdict.misfit == Misfit::kOther) {
    const LackingOther lacking = FindLackingOther(parts, demand);
    verdict.wanted = lacking.wanted;
    verdict.available = lacking.available;
  } else if (verdict.misfit == Misfit::kCells) {
    verdict.wanted = demand.cells;
    verdict.available = static_cast<int64_t>(CountCellsWithRoom(parts, demand));
  } else if (verdict.misfit == Misfit::kDevices) {
    verdict.wanted = demand.devices;
    verdict.available = static_cast<int64_t>(CountDevicesWithRoom(parts, demand));
  }
}

}  // namespace

absl::string_view MisfitName(Misfit misfit) { return kReasons[static_cast<size_t>(misfit)]; }

std::string Describe(const Refusal& refusal, const Fleet& fleet) {
  if (refusal.nodes == 0) return "no nodes are registered";
  std::vector<std::string> reasons;
  for (size_t i = 1; i < kMisfits; ++i) {
    if (refusal.reasons[i] > 0) {
      reasons.push_back(absl::StrCat(kReasons[i], " (", refusal.reasons[i], ")"));
    }
  }
  std::string text =
      absl::StrCat("0 of ", refusal.nodes, " nodes fit: ", absl::StrJoin(reasons, ", "));
  if (refusal.nearest != kNoNode) {
    absl::StrAppend(&text, "; closest to fitting: ", fleet.name(refusal.nearest));
  }
  return text;
}

absl::StatusOr<PlacedVm> Scheduler::Place(const PlaceRequest& request) {
  const absl::StatusOr<PlacedVm> vm = Resolve(request.view());
  if (!vm.ok()) return vm;
  absl::StatusOr<PlacedVm> placed = PlaceResolved(*vm, ClaimOf(*vm), request.node);
  if (!placed.ok()) Drop(*vm);
  return placed;
}

// What was resolved stays held, also when there is no place.
absl::StatusOr<PlacedVm> Scheduler::PlaceResolved(const PlacedVm& vm, const Claim& claim,
                                                  absl::string_view name) {
  if (absl::Status status = tenants().Check(vm.tenant, *claim.vm); !status.ok()) return status;
  const NodeId node = Choose(vm, name);
  if (node == kNoNode) return Refuse(vm, name);
  PlacedVm placed = vm;
  placed.holding = ledger_.Enter(claim, node);
  return placed;
}

absl::StatusOr<std::vector<absl::StatusOr<PlacedVm>>> Scheduler::PlaceMany(
    absl::Span<const PlaceRequest> requests, size_t at_least) {
  if (requests.size() > kMaxBatch || at_least > requests.size()) {
    return absl::InvalidArgumentError(absl::StrCat("requests: want at least ", at_least,
                                                   " and at most ", kMaxBatch, ", got ",
                                                   requests.size()));
  }
  std::vector<absl::StatusOr<PlacedVm>> vms;
  vms.reserve(requests.size());
  size_t placed = 0;
  while (vms.size() < requests.size()) {
    const PlaceRequest& request = requests[vms.size()];
    const auto next = std::find_if(requests.begin() + vms.size(), requests.end(),
                                   [&](const PlaceRequest& other) { return other != request; });
    const size_t end = static_cast<size_t>(next - requests.begin());
    placed += PlaceAlike(request, end - vms.size(), vms);
    const size_t failed = vms.size() - placed;
    if (requests.size() - failed < at_least) return Undo(vms);
  }
  return vms;
}

// Adds `count` results; returns how many of them are VMs. Names are looked up once for all.
size_t Scheduler::PlaceAlike(const PlaceRequest& request, size_t count,
                             std::vector<absl::StatusOr<PlacedVm>>& vms) {
  const absl::StatusOr<PlacedVm> vm = Resolve(request.view());
  if (!vm.ok()) {
    vms.insert(vms.end(), count, vm);
    return 0;
  }
  const Claim claim = ClaimOf(*vm);
  const bool is_free =
      request.node.empty() && AsksForShapeAlone(*vm) && !tenants().has_quota(vm->tenant);
  size_t placed = 0;
  if (is_free) chooser_.BeginBatch();
  for (const size_t end = vms.size() + count; vms.size() < end;) {
    vms.push_back(PlaceResolved(*vm, claim, request.node));
    if (!vms.back().ok()) continue;
    chooser_.HoldAgain(vm->shape);
    ++placed;
    if (!is_free) continue;
    const std::vector<uint32_t>& rows = chooser_.ChooseAlike(vm->shape, end - vms.size());
    ledger_.EnterAlike(claim, rows,
                       [&](const Holding& holding) { vms.emplace_back(*vm)->holding = holding; });
    chooser_.HoldAgain(vm->shape, static_cast<uint32_t>(rows.size()));
    placed += rows.size();
  }
  chooser_.EndBatch();
  Drop(*vm);
  return placed;
}

// Returns the first error among them.
absl::Status Scheduler::Undo(absl::Span<const absl::StatusOr<PlacedVm>> vms) {
  absl::Status first;
  for (const absl::StatusOr<PlacedVm>& vm : vms) {
    if (vm.ok()) {
      Remove(*vm);
    } else {
      first.Update(vm.status());
    }
  }
  return first;
}

absl::StatusOr<PlacedVm> Scheduler::Adopt(const PlaceRequest& request) {
  const NodeId node = fleet().Find(request.node);
  if (node == kNoNode) {
    return absl::NotFoundError(absl::StrCat("node \"", request.node, "\" not found"));
  }
  absl::StatusOr<PlacedVm> vm = Resolve(request.view());
  if (!vm.ok()) return vm;
  const Claim claim = ClaimOf(*vm);
  if (!fleet().CanAdopt(node, claim.demand)) {
    Drop(*vm);
    return absl::FailedPreconditionError(absl::StrCat(
        "cannot adopt the VM: node \"", request.node,
        "\" lacks its NUMA cells, GPUs or extended resources, or usage of a resource would exceed ",
        kMaxAmount));
  }
  vm->holding = ledger_.Adopt(claim, node);
  return vm;
}

void Scheduler::Remove(const PlacedVm& vm) {
  chooser_.PrepareChange(vm.node());
  ledger_.Leave(ClaimOf(vm), vm.holding);
  chooser_.Release(vm.shape);
}

absl::Status Scheduler::Change(PlacedVm& vm, const VmSpec& to) {
  const absl::StatusOr<ShapeId> shape = chooser_.Hold(to);
  if (!shape.ok()) return shape.status();
  PlacedVm after = vm;
  after.shape = *shape;
  const Ledger::Changed changed = ledger_.Change(ClaimOf(vm), vm.holding, ClaimOf(after));
  if (!changed.ok()) {
    chooser_.Release(*shape);
    if (changed.excess) return ExcessStatus(tenants().at(vm.tenant).name, *changed.excess);
    return absl::ResourceExhaustedError(absl::StrCat("cannot resize the VM on node \"",
                                                     fleet().name(vm.node()),
                                                     "\": ", MisfitName(changed.misfit)));
  }
  chooser_.Release(vm.shape);
  vm.shape = *shape;
  vm.holding = changed.holding;
  return absl::OkStatus();
}

// Looks the request up, and leaves nothing of it behind.
template <class Answer>
auto Scheduler::Ask(const VmRequest& request, const Answer& answer)
    -> absl::StatusOr<decltype(answer(std::declval<const PlacedVm&>()))> {
  const absl::StatusOr<PlacedVm> vm = Resolve(request);
  if (!vm.ok()) return vm.status();
  auto answered = answer(*vm);
  Drop(*vm);
  return answered;
}

absl::StatusOr<Scheduler::Choice> Scheduler::Find(const VmRequest& request) {
  const absl::StatusOr<Claim> claim = ledger_.Resolve(request);
  if (!claim.ok()) return claim.status();
  absl::StatusOr<Choice> choice = Find(*claim, request.node);
  ledger_.Drop(*claim);
  return choice;
}

absl::StatusOr<Scheduler::Choice> Scheduler::Find(const Claim& claim, absl::string_view node) {
  const absl::StatusOr<PlacedVm> vm = HoldShape(claim);
  if (!vm.ok()) return vm.status();
  Choice choice = {.node = Choose(*vm, node)};
  if (choice.node == kNoNode) choice.refusal = CountReasons(*vm);
  chooser_.Release(vm->shape);
  return choice;
}

absl::StatusOr<Refusal> Scheduler::Explain(const PlaceRequest& request) {
  return Ask(request.view(), [&](const PlacedVm& vm) { return CountReasons(vm); });
}

absl::StatusOr<NodeVerdict> Scheduler::ExplainNode(const PlaceRequest& request, NodeId node) {
  return Ask(request.view(), [&](const PlacedVm& vm) {
    const Claim claim = ClaimOf(vm);
    NodeVerdict verdict = {.node = node, .misfit = Examine(vm, claim, node)};
    FillInAmounts(fleet(), claim.demand, verdict);
    return verdict;
  });
}

absl::StatusOr<std::vector<Scheduler::NodeScore>> Scheduler::BestNodes(const PlaceRequest& request,
                                                                       size_t count) {
  return Ask(request.view(), [&](const PlacedVm& vm) {
    const Claim claim = ClaimOf(vm);
    std::vector<NodeScore> scores;
    for (NodeId node = fleet().FirstNodeAtOrAfter(kNoNode); node != kNoNode;
         node = fleet().FirstNodeAtOrAfter(NodeId{static_cast<uint32_t>(node) + 1})) {
      if (Examine(vm, claim, node) != Misfit::kNone) continue;
      const float penalty = Penalty(claim, Fleet::RowOf(node));
      scores.push_back({.node = node, .score = chooser_.Score(vm.shape, node) + penalty});
    }
    const size_t shown = std::min(count, scores.size());
    std::partial_sort(scores.begin(), scores.begin() + static_cast<std::ptrdiff_t>(shown),
                      scores.end(), [](const NodeScore& left, const NodeScore& right) {
                        return left.score != right.score ? left.score < right.score
                                                         : left.node < right.node;
                      });
    scores.resize(shown);
    return scores;
  });
}

absl::StatusOr<std::vector<ScorePiece>> Scheduler::ScorePieces(const PlaceRequest& request,
                                                               NodeId node) {
  return Ask(request.view(), [&](const PlacedVm& vm) {
    std::vector<ScorePiece> pieces = chooser_.ScorePieces(vm.shape, node);
    const float penalty = Penalty(ClaimOf(vm), Fleet::RowOf(node));
    if (penalty != 0) pieces.push_back({.name = "groups and lifetime", .value = penalty});
    return pieces;
  });
}

absl::StatusOr<size_t> Scheduler::CountThatFit(const PlaceRequest& request, size_t at_most) {
  std::vector<PlacedVm> placed;
  absl::Status status;
  while (placed.size() < at_most && status.ok()) {
    const absl::StatusOr<PlacedVm> vm = Place(request);
    if (vm.ok()) placed.push_back(*vm);
    status = vm.status();
  }
  for (const PlacedVm& vm : placed) Remove(vm);
  if (!status.ok() && !absl::IsResourceExhausted(status)) return status;
  return placed.size();
}

absl::StatusOr<PlacedVm> Scheduler::Resolve(const VmRequest& request) {
  if (request.vm.policy == kManualPolicy && request.node.empty()) {
    return absl::InvalidArgumentError("node: required by the policy \"manual\"");
  }
  const absl::StatusOr<Claim> claim = ledger_.ResolveNames(request);
  if (!claim.ok()) return claim.status();
  absl::StatusOr<PlacedVm> vm = HoldShape(*claim);
  if (!vm.ok()) ledger_.Drop(*claim);
  return vm;
}

absl::StatusOr<PlacedVm> Scheduler::HoldShape(const Claim& claim) {
  const absl::StatusOr<ShapeId> shape = chooser_.Hold(*claim.vm);
  if (!shape.ok()) return shape.status();
  return PlacedVm{.shape = *shape,
                  .tenant = claim.tenant,
                  .until = claim.until,
                  .group_count = claim.group_count,
                  .groups = claim.groups};
}

void Scheduler::Drop(const PlacedVm& vm) {
  ledger_.Drop(ClaimOf(vm));
  chooser_.Release(vm.shape);
}

Claim Scheduler::ClaimOf(const PlacedVm& vm) {
  return {.vm = &chooser_.spec(vm.shape),
          .demand = chooser_.demand(vm.shape),
          .tenant = vm.tenant,
          .until = vm.until,
          .group_count = vm.group_count,
          .groups = vm.groups};
}

float Scheduler::Penalty(const Claim& claim, size_t row) const {
  const float groups = ledger_.GroupPenalty(claim, row);
  const bool by_lifetime = claim.until > 0 && FindPolicy(claim.vm->policy)->by_lifetime;
  return by_lifetime ? groups + LifetimePenalty(fleet(), row, claim.until) : groups;
}

NodeId Scheduler::Choose(const PlacedVm& vm, absl::string_view name) {
  if (!name.empty()) {
    const NodeId node = fleet().Find(name);
    return node != kNoNode && Examine(vm, ClaimOf(vm), node) == Misfit::kNone ? node : kNoNode;
  }
  if (AsksForShapeAlone(vm)) return chooser_.Choose(vm.shape);
  const Claim claim = ClaimOf(vm);
  return chooser_.Choose(vm.shape, [&](size_t row) { return Penalty(claim, row); });
}

Misfit Scheduler::Examine(const PlacedVm& vm, const Claim& claim, NodeId node) {
  const Misfit misfit = chooser_.Examine(vm.shape, node);
  if (misfit != Misfit::kNone) return misfit;
  if (chooser_.IsFilteredOut(vm.shape, node)) return Misfit::kFilter;
  return ledger_.GroupPenalty(claim, Fleet::RowOf(node)) == GroupTable::kForbidden ? Misfit::kGroup
                                                                                   : Misfit::kNone;
}

absl::Status Scheduler::Refuse(const PlacedVm& vm, absl::string_view name) {
  if (name.empty()) return absl::ResourceExhaustedError(Describe(CountReasons(vm), fleet()));
  const NodeId node = fleet().Find(name);
  if (node == kNoNode) {
    return absl::NotFoundError(absl::StrCat("node \"", name, "\" not found"));
  }
  return absl::ResourceExhaustedError(absl::StrCat(
      "the VM does not fit on node \"", name, "\": ", MisfitName(Examine(vm, ClaimOf(vm), node))));
}

Refusal Scheduler::CountReasons(const PlacedVm& vm) {
  const bool may_hold = vm.group_count == 0;
  if (may_hold && refused_.shape == vm.shape && refused_.changes == fleet().log().end() &&
      refused_.numbers_version == chooser_.numbers_version()) {
    return refused_.refusal;
  }
  const Claim claim = ClaimOf(vm);
  Refusal refusal = {.nodes = static_cast<uint32_t>(fleet().size())};
  for (size_t row = 0; row < fleet().rows(); ++row) {
    const NodeRoom& room = fleet().room(row);
    if (!room.is_node()) continue;
    const NodeId node = Fleet::IdOfRow(row);
    const Misfit misfit = Examine(vm, claim, node);
    ++refusal.reasons[static_cast<size_t>(misfit)];
    if (misfit < Misfit::kVcpu || misfit > Misfit::kDisk) continue;
    const double lacks = LackOf(room, claim.demand.resources);
    if (refusal.nearest != kNoNode && lacks >= refusal.lacks) continue;
    refusal.nearest = node;
    refusal.lacks = lacks;
  }
  if (may_hold) {
    refused_ = {.shape = vm.shape,
                .numbers_version = chooser_.numbers_version(),
                .changes = fleet().log().end(),
                .refusal = refusal};
  }
  return refusal;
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
