#include "scheduler/operations/target_search.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "scheduler/operations/rule_excess.h"
#include "scheduler/operations/ties.h"
#include "scheduler/operations/work_costs.h"
#include "scheduler/state/transaction.h"

namespace blixard::scheduler {
namespace {

constexpr size_t kMaxTargetDomainsTried = 16;

// Calls `visit(group, rule)` for the required affinity rules of the claim.
void ForEachTie(const GroupTable& groups, const Claim& claim, const auto& visit) {
  for (const GroupTable::GroupId group : GroupsOf(claim)) {
    for (size_t i = 0; i < groups.rule_count(group); ++i) {
      if (const auto view = groups.rule(group, i); IsTying(view.rule)) visit(group, view);
    }
  }
}

}  // namespace

size_t TargetSearch::FindBest(const Wanted& wanted, absl::FunctionRef<bool(size_t)> accepts) {
  size_t best = kNoRow;
  float best_score = wanted.limit;
  const uint32_t vm = wanted.vm;
  const Amounts size = wanted.size;
  LoadTerm* const load = draft_.load();
  std::optional<LoadTerm::Arrival> arrival;
  if (load != nullptr) {
    arrival = wanted.released.empty()
                  ? load->Describe({vm})
                  : LoadTerm::Arrival{.load = load->Describe(wanted.released).load};
  }
  const auto visit = [&](size_t row) {
    const Draft::Node& node = draft_.nodes()[row];
    if (!node.usable.Covers(size)) return;
    draft_.Charge(kScoreWork);
    float score =
        arrival ? load->ComputeCost(*arrival, row, best_score) : Score(node, node.usable - size);
    if (score >= best_score || !accepts(row)) return;
    if (weights_.spoiled > 0 && draft_.SpoilsSlot(vm, row)) score += weights_.spoiled;
    score += draft_.ComputeWaivedPenalty(vm, row);
    if (score >= best_score) return;
    best_score = score;
    best = row;
  };
  Scan(visit, [&] { return best != kNoRow; });
  return best;
}

size_t TargetSearch::FindTarget(uint32_t vm, float limit) {
  return FindBest({.vm = vm, .size = draft_.resident(vm).size, .limit = limit},
                  [&](size_t row) { return draft_.Accepts(vm, row); });
}

VmList TargetSearch::TiedInDomain(uint32_t vm, GroupTable::GroupId group,
                                  const GroupTable::RuleView& rule) const {
  VmList unit;
  for (const uint32_t other : draft_.ties().closure(vm)) {
    const bool is_near = rule.DomainOf(draft_.source(other)) == rule.DomainOf(draft_.source(vm));
    if (is_near && IsInAny(draft_.vms()[other].claim, {group})) unit.push_back(other);
  }
  return unit;
}

bool TargetSearch::MoveWithTies(uint32_t vm, size_t max_moves, float limit) {
  const absl::Span<const uint32_t> closure = draft_.ties().closure(vm);
  if (closure.size() == 1) return false;
  draft_.Charge(kMemberWork * closure.size());
  std::vector<VmList> units = {VmList(closure.begin(), closure.end())};
  ForEachTie(draft_.groups(), draft_.vms()[vm].claim, [&](auto group, const auto& rule) {
    VmList unit = TiedInDomain(vm, group, rule);
    if (unit.size() > 1 && !std::ranges::contains(units, unit)) units.push_back(std::move(unit));
  });
  std::ranges::stable_sort(units, {}, [](const VmList& unit) { return unit.size(); });
  const auto can_move = [&](uint32_t member) { return draft_.CanMove(member); };
  return std::ranges::any_of(units, [&](const VmList& unit) {
    return unit.size() <= max_moves && std::ranges::all_of(unit, can_move) && MoveUnit(unit, limit);
  });
}

bool TargetSearch::MoveUnit(VmList unit, float limit) {
  SortLargestFirst(draft_, unit);
  // The sources stay booked during the step, so the room that the trial frees there is not real.
  for (const uint32_t vm : unit) draft_.Close(draft_.source(vm));
  std::vector<Draft::Entry> step;
  std::vector<size_t> tried_rows;
  for (size_t i = 0; i < kMaxTargetDomainsTried && step.empty() && tried_rows.size() == i; ++i) {
    step = TryUnit(unit, limit, tried_rows);
  }
  if (step.empty() && tried_rows.size() == kMaxTargetDomainsTried) draft_.NoteCut();
  for (const uint32_t vm : unit) draft_.Reopen(draft_.source(vm));
  for (const Draft::Entry& move : step) draft_.Append(move);
  return !step.empty();
}

// A lower bound of what the node of a unit's first VM must hold.
void TargetSearch::AddTiedToNode(Wanted& wanted) const {
  ForEachTie(draft_.groups(), draft_.vms()[wanted.vm].claim, [&](auto group, const auto& rule) {
    if (rule.topology != nullptr) return;
    Amounts sum;
    for (const uint32_t vm : TiedInDomain(wanted.vm, group, rule)) {
      sum = sum + draft_.resident(vm).size;
      if (draft_.load() != nullptr && !std::ranges::contains(wanted.released, vm))
        wanted.released.push_back(vm);
    }
    wanted.size = Max(wanted.size, sum);
  });
}

// The first VM chooses a domain that has not been tried, and the others follow. Returns no moves
// unless all of them fit.
std::vector<Draft::Entry> TargetSearch::TryUnit(const VmList& unit, float limit,
                                                std::vector<size_t>& tried_rows) {
  const absl::Span<const ResidentVm> vms = draft_.vms();
  std::vector<RuleExcess> before;
  for (const uint32_t vm : unit) before.push_back(draft_.Excess(vm));
  const auto was_tried = [&](size_t row) {
    draft_.Charge(kDomainCompareWork * tried_rows.size());
    return std::ranges::any_of(tried_rows, [&](size_t tried) {
      return ShareAffinityDomains(draft_.groups(), vms[unit[0]].claim, row, tried);
    });
  };
  std::vector<Draft::Entry> step;
  bool fits = false;
  {
    Transaction trial(draft_.engine().journal);
    for (const uint32_t vm : unit) trial.Release(vms[vm].claim, vms[vm].holding);
    for (const uint32_t vm : unit) {
      const bool is_first = step.empty();
      Wanted wanted = {
          .vm = vm, .size = draft_.resident(vm).size, .released = {vm}, .limit = limit};
      if (is_first) AddTiedToNode(wanted);
      const size_t target = FindBest(wanted, [&](size_t row) {
        return !(is_first && was_tried(row)) && draft_.AcceptsReleased(vm, vms[vm].claim, row);
      });
      if (target == kNoRow) break;
      if (is_first) tried_rows.push_back(target);
      step.push_back({.vm = vm, .to = draft_.PickHolding(vm, target), .with_previous = !is_first});
      trial.Allocate(vms[vm].claim, step.back().to);
      draft_.Refresh(target);
      if (draft_.load() != nullptr) draft_.load()->Arrive(vm, target);
    }
    fits = step.size() == unit.size();
    for (size_t i = 0; fits && i < unit.size(); ++i) {
      fits = draft_.AcceptsExcess(unit[i], before[i]);
    }
  }
  for (const Draft::Entry& move : step) {
    draft_.Refresh(Fleet::RowOf(move.to.node));
    if (draft_.load() != nullptr) draft_.load()->Arrive(move.vm, Fleet::RowOf(move.to.node), -1);
  }
  if (!fits) step.clear();
  return step;
}

}  // namespace blixard::scheduler
