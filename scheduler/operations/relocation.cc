#include "scheduler/operations/relocation.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "absl/types/span.h"
#include "scheduler/operations/rule_excess.h"
#include "scheduler/operations/ties.h"
#include "scheduler/operations/trial.h"
#include "scheduler/planners/place.h"
#include "scheduler/search/query.h"
#include "scheduler/search/select_node.h"
#include "scheduler/state/transaction.h"

namespace blixard::scheduler {
namespace {

class Relocator {
 public:
  Relocator(Engine& engine, absl::Span<const VmToMove> unit)
      : engine_(engine), unit_(unit), excluded_(unit.size()) {
    for (size_t i = 0; i < unit.size(); ++i) {
      const ResidentVm& vm = unit[i].vm;
      if (vm.claim.excluded_rows) excluded_[i] = *vm.claim.excluded_rows;
      Exclude(excluded_[i], Fleet::RowOf(vm.holding.node));
      Claim& claim = claims_.emplace_back(WithoutQuota(vm.claim));
      claim.excluded_rows = &excluded_[i];
      if (unit[i].restarts || vm.is_stopped) claim.cpu_features = {};
      excess_before_.push_back(MeasureExcess(engine.ledger, vm));
      moves_.push_back({.vm = vm.id,
                        .from = vm.holding,
                        .with_previous = i > 0,
                        .restarts = unit[i].restarts && !vm.is_stopped});
    }
  }

  Relocation Run() {
    // The VMs leave their groups at the sources, but keep the capacity there.
    Transaction sources(engine_.journal);
    for (const auto& [vm, target, restarts] : unit_) {
      sources.Release(vm.claim, vm.holding);
      sources.Allocate(
          {.demand = vm.claim.demand, .counts_for_tenant = false, .counts_for_pools = false},
          vm.holding);
    }
    for (bool is_confined = false;; is_confined = true) {
      Transaction targets(engine_.journal);
      std::optional<BlockedVm> blocked = BookGivenTargets(targets);
      if (!blocked) blocked = FindOtherTargets(targets);
      if (blocked && is_confined) blocked->misfit = Misfit::kGroup;
      if (blocked) return {.blocked = blocked};
      blocked = ConfineRuleBreakers();
      if (!blocked) return {.moves = moves_};
      if (is_confined) return {.blocked = blocked};
    }
  }

 private:
  Misfit BookGivenTarget(Transaction& transaction, size_t i) {
    const Holding& target = unit_[i].target;
    const Fleet& fleet = engine_.ledger.fleet();
    if (!fleet.Contains(target.node)) return Misfit::kCordoned;
    const Misfit misfit = CheckNode(engine_, claims_[i], target.node, CheckFor::kPlacement);
    if (misfit != Misfit::kNone) return misfit;
    moves_[i].to = FitsAsGiven(fleet, claims_[i].demand, target)
                       ? target
                       : SelectParts(engine_, claims_[i], target.node);
    transaction.Allocate(claims_[i], moves_[i].to);
    return Misfit::kNone;
  }

  // A spread rule may admit one VM only after another, so rejected VMs get further turns.
  std::optional<BlockedVm> BookGivenTargets(Transaction& transaction) {
    std::vector<size_t> waiting;
    for (size_t i = 0; i < unit_.size(); ++i) {
      if (unit_[i].target.node != kNoNode) waiting.push_back(i);
    }
    while (!waiting.empty()) {
      std::vector<size_t> rejected;
      for (const size_t i : waiting) {
        const Misfit misfit = BookGivenTarget(transaction, i);
        if (misfit == Misfit::kNone) continue;
        if (misfit != Misfit::kGroup) {
          return ExplainCheck(engine_, moves_[i].vm, claims_[i], {unit_[i].target.node, misfit});
        }
        rejected.push_back(i);
      }
      if (rejected == waiting) return BlockedVm{moves_[rejected[0]].vm, Misfit::kGroup};
      waiting = std::move(rejected);
    }
    return std::nullopt;
  }

  std::optional<BlockedVm> FindOtherTargets(Transaction& transaction) {
    std::vector<size_t> positions;
    std::vector<VmToPlace> vms;
    for (size_t i = 0; i < unit_.size(); ++i) {
      if (unit_[i].target.node != kNoNode) continue;
      positions.push_back(i);
      vms.push_back({.claim = claims_[i]});
    }
    if (vms.empty()) return std::nullopt;
    const std::vector<Decision> decisions = PlaceAll(engine_, vms);
    for (size_t i = 0; i < decisions.size(); ++i) moves_[positions[i]].to = decisions[i].holding;
    if (decisions.back().is_placed()) return std::nullopt;
    const size_t last = decisions.size() - 1;
    for (size_t i = 0; i < last; ++i) transaction.Allocate(vms[i].claim, decisions[i].holding);
    return ExplainSearch(engine_, moves_[positions[last]].vm, vms[last].claim, decisions[last]);
  }

  // Returns the first VM with a rule that held and no longer does, because the step has thinned out
  // a domain. Each such VM without a given target must stay in its domain from now on.
  std::optional<BlockedVm> ConfineRuleBreakers() {
    std::optional<BlockedVm> first;
    for (size_t i = 0; i < unit_.size(); ++i) {
      const RuleExcess excess = MeasureExcess(engine_.ledger, unit_[i].vm);
      size_t next = 0;
      engine_.ledger.ForEachRule(claims_[i], [&](const GroupTable::RuleView& view) {
        if (!view.rule.required) return;
        const size_t rule = next++;
        if (excess[rule] == 0 || excess_before_[i][rule] > 0) return;
        if (!first) first = BlockedVm{moves_[i].vm, Misfit::kGroup};
        if (unit_[i].target.node == kNoNode) Confine(i, view);
      });
    }
    return first;
  }

  void Confine(size_t i, const GroupTable::RuleView& view) {
    const uint32_t domain = view.DomainOf(Fleet::RowOf(moves_[i].from.node));
    for (size_t row = 0; row < engine_.ledger.fleet().rows(); ++row) {
      if (view.DomainOf(row) != domain) Exclude(excluded_[i], row);
    }
  }

  Engine& engine_;
  const absl::Span<const VmToMove> unit_;
  std::vector<std::vector<uint64_t>> excluded_;
  std::vector<Claim> claims_;  // at the targets
  std::vector<RuleExcess> excess_before_;
  std::vector<Move> moves_;
};

// Whether a further member on `row` keeps the group's required affinity and anti-affinity, if the
// members on unavailable nodes may be ignored.
bool SuitsSurvivors(const Ledger& ledger, GroupTable::GroupId group, size_t row) {
  for (size_t i = 0; i < ledger.groups().rule_count(group); ++i) {
    const GroupTable::RuleView view = ledger.groups().rule(group, i);
    if (!view.rule.required || view.rule.kind == GroupRuleKind::kSpread) continue;
    const uint32_t domain = view.DomainOf(row);
    if (domain == NodePartition::kNoDomain) return false;
    const bool is_tying = IsTying(view.rule);
    const bool suits_all_members = is_tying == (view.counts.at(domain) > 0);
    if (suits_all_members) continue;
    for (const auto& [other, members] : ledger.groups().members_by_row(group)) {
      if (ledger.fleet().is_unavailable(Fleet::IdOfRow(other))) continue;
      if (is_tying || view.DomainOf(other) == domain) return false;
    }
  }
  return true;
}

}  // namespace

Relocation PlanRelocation(Engine& engine, absl::Span<const VmToMove> unit) {
  for (const auto& [vm, target, restarts] : unit) {
    if (!vm.is_movable) return {.blocked = ExplainImmovable(vm)};
    if (!vm.can_migrate_live && !vm.is_stopped && !restarts) {
      return {.blocked = BlockedVm{.vm = vm.id, .message = "it cannot migrate live"}};
    }
  }
  return Relocator(engine, unit).Run();
}

Relocation CheckRecovery(Engine& engine, absl::Span<const VmToMove> unit) {
  std::vector<VmToMove> ungrouped(unit.begin(), unit.end());
  for (VmToMove& each : ungrouped) each.vm.claim.group_count = 0;
  Relocation step = PlanRelocation(engine, ungrouped);
  Transaction trial(engine.journal);
  for (size_t i = 0; i < step.moves.size(); ++i) {
    const Holding& target = step.moves[i].to;
    for (const GroupTable::GroupId group : GroupsOf(unit[i].vm.claim)) {
      if (!SuitsSurvivors(engine.ledger, group, Fleet::RowOf(target.node)))
        return {.blocked = BlockedVm{unit[i].vm.id, Misfit::kGroup}};
    }
    trial.Allocate(WithoutQuota(unit[i].vm.claim), target);
  }
  return step;
}

}  // namespace blixard::scheduler
