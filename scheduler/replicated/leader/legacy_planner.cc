#include "scheduler/replicated/leader/legacy_planner.h"

#include "scheduler/planners/explain.h"
#include "scheduler/replicated/commands/required_level.h"
#include "scheduler/replicated/legacy/command_codec.h"
#include "scheduler/replicated/legacy/judge.h"
#include "scheduler/replicated/store/shown_node.h"
#include "scheduler/search/query.h"
#include "scheduler/search/select_node.h"

namespace blixard::scheduler {
namespace {

// No node has this registration, so replicas of every version apply the decision as kConflict.
constexpr VmDecision kDeferred = {.node = NodeId{1}, .registration = kNoRegistration};

// The entry size that members at feature level 0 were made for.
constexpr size_t kLevel0EntryBytes = size_t{64} << 10;

// Replicas check each decision again, by the rules of feature level 1.
Claim WithLegacyRules(Claim claim) {
  claim.legacy_rules = true;
  return claim;
}

}  // namespace

size_t LegacyPlanner::Plan(absl::Span<const absl::string_view> requests, const PlanBudget& budget,
                           size_t max_remembered, memory::Buffer& payload) {
  time_ = &budget;
  CommandWriter writer(payload, raised() ? std::optional(time()) : std::nullopt);
  size_t taken = 0;
  for (const absl::string_view request : requests) {
    if (taken > 0 && !budget.AdmitsRequest()) break;
    if (taken > 0 && !raised() && payload.size() >= kLevel0EntryBytes) break;
    const Command command = Decide(request, max_remembered);
    if (!writer.Fits(command)) break;
    Execute(command, *this, scratch_);  // fills in the bytes of command.decisions
    scratch_.details.clear();
    writer.Append(command);
    ++taken;
  }
  CHECK_GT(taken, 0u) << "no request fits a payload of " << payload.capacity() << " bytes";
  return taken;
}

Command LegacyPlanner::Decide(absl::string_view bytes, size_t max_remembered) {
  const absl::StatusOr<Request> request = DecodeRequest(bytes);
  if (!request.ok() || RequiredLevel(*request, specs(), scratch_.batch) > level()) {
    return {.op = CommandOp::kInvalid};
  }
  Command command = ToCommand(*request);
  if (!raised()) command.terms = {};
  if (raised() && !HasRoom(max_remembered) && !Recall(command)) return {.op = CommandOp::kRefused};
  if (command.op == CommandOp::kPlaceVms) {
    if (!scratch_.batch.Open(command.body)) return {.op = CommandOp::kInvalid};
    VmDecisions::Reset(scratch_.batch.size(), decisions_);
    command.decisions = decisions_;
    work_.emplace(engine());
  } else if (command.op == CommandOp::kCreateVm) {
    const VmSpec vm = {.resources = command.resources};
    const Claim claim = Resolve({.vm = vm}).value();
    command.node = Choose(claim, {.name = command.name});
    if (command.node == kNoNode) {
      command.no_fit = ToNoFit(Explain(claim, {.name = command.name}));
    } else {
      command.registration = ledger().fleet().registration(command.node);
    }
  }
  return command;
}

NodeId LegacyPlanner::Choose(Claim claim, const NewVm& vm) {
  Transaction transaction(engine().journal);
  Identify(transaction.arena(), vm.name, vm.labels, claim);
  if (!vm.node.empty()) {
    const NodeId id = ledger().fleet().Find(vm.node);
    return CheckNode(engine(), WithLegacyRules(claim), id, CheckFor::kPlacement) == Misfit::kNone
               ? id
               : kNoNode;
  }
  const NodeId id = SelectNode(engine(), transaction, WithLegacyRules(claim));
  transaction.Commit();
  return id;
}

NodeReasons LegacyPlanner::Explain(Claim claim, const NewVm& vm) {
  Transaction scope(engine().journal);
  Identify(scope.arena(), vm.name, vm.labels, claim);
  const Refusal refusal = CountReasons(engine(), WithLegacyRules(claim));
  return {.nodes = refusal.nodes,
          .reasons = refusal.reasons,
          .nearest = ShownNode(*this, refusal.nearest)};
}

VmDecision LegacyPlanner::DecisionOn(const Command& command, size_t position, const NewVm& vm,
                                     const Claim& claim) {
  const Fleet& fleet = ledger().fleet();
  VmDecision decision = kDeferred;
  if (vm.runs || work_->used() == 0 || !(work_->IsExhausted() || time_->IsExhausted())) {
    decision.node = vm.runs ? fleet.Find(vm.node) : Choose(claim, vm);
    if (decision.node != kNoNode) decision.registration = fleet.registration(decision.node);
  }
  if (decision.node == kNoNode) {
    const NodeReasons reasons = Explain(claim, vm);
    decision.misfit = MostCommonReason({.reasons = reasons.reasons});
    if (ReasonsOf(command).nodes == 0) VmDecisions::SetReasons(reasons, decisions_);
  }
  VmDecisions::Set(position, decision, decisions_);
  return decision;
}

void LegacyPlanner::PutVm(const VmKey& key, const Claim& claim, const NewVm& vm,
                          VmPlacement placement) {
  const Holding holding =
      vm.runs ? ledger().Adopt(claim, placement.node) : ledger().Enter(claim, placement.node);
  placement.devices = holding.devices;
  placement.cells = holding.cells;
  AddVm(key, {placement, specs().Find(vm.needs), LifetimeOf(vm.needs)});
  if (!vm.labels.empty()) SetLabels(placement.id, vm.labels);
}

void LegacyPlanner::CreateVm(const VmKey& key, const VmPlacement& placement) {
  const VmSpec vm = {.resources = placement.resources};
  PutVm(key, Resolve({.vm = vm, .tenant = key.tenant}).value(), {}, placement);
}

Ledger::Changed LegacyPlanner::ResizeVm(const VmKey& key, const Claim& from, const Claim& to) {
  KnownVm vm = *FindVm(key);
  const Ledger::Changed changed = ledger().Change(from, vm.holding(), to);
  if (!changed.ok()) return changed;
  vm.resources = to.demand.resources;
  vm.devices = changed.holding.devices;
  vm.cells = changed.holding.cells;
  SetVm(key, vm);
  return changed;
}

}  // namespace blixard::scheduler
