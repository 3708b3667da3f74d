#include "scheduler/operations/chain_search.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <tuple>

#include "absl/container/inlined_vector.h"
#include "absl/types/span.h"

namespace blixard::scheduler {
namespace {

constexpr size_t kMaxChainMoves = 8;
constexpr size_t kMaxChainsTried = 3;
// Most searches for a chain fail, and must not cost more in a larger cluster.
constexpr size_t kMaxChainNodes = 4096;
constexpr uint32_t kImpossible = UINT32_MAX;

}  // namespace

ChainSearch::ChainSearch(Draft& draft, const TargetWeights& weights)
    : draft_(draft),
      targets_(draft, weights),
      cost_(draft.shape_count(), 1),
      last_target_(draft.shape_count(), kNoRow) {}

size_t ChainSearch::Estimate(const Draft::Resident& resident) const {
  if (revisions_.empty()) return 1;  // spares a cache miss per VM while nothing is learned
  const size_t cost = cost_[resident.shape];
  return cost == 1 || draft_.ties().closure(resident.vm).size() > 1 ? 1 : cost;
}

bool ChainSearch::MoveAll(const VmList& vms, size_t max_moves) {
  const size_t start = draft_.moves().size();
  const size_t source = draft_.source(vms.front());
  const auto can_move = [&](uint32_t vm) { return draft_.CanMove(vm); };
  draft_.Close(source);
  for (const uint32_t vm : vms) {
    if (!can_move(vm)) continue;  // it has left with a tied VM
    const size_t left = max_moves - (draft_.moves().size() - start);
    size_t for_others = 0;
    for (const uint32_t other : vms) {
      if (other != vm && can_move(other)) for_others += Estimate(draft_.resident(other));
    }
    draft_.Charge(vms.size());
    if (for_others >= left) break;
    if (MoveOne(vm, left - for_others) || targets_.MoveWithTies(vm, left)) continue;
    if (draft_.moves().size() > start) {
      // Learns whether the VM also fails without the earlier moves, which spares later attempts.
      Undo(start);
      if (MoveOne(vm, left - for_others)) Undo(start);
    }
    break;
  }
  draft_.Reopen(source);
  if (std::ranges::none_of(vms, can_move)) return true;
  Undo(start);
  return false;
}

bool ChainSearch::MoveOne(uint32_t vm, size_t max_moves) {
  const uint32_t shape = draft_.resident(vm).shape;
  if (cost_[shape] > std::min(max_moves, kMaxChainMoves)) return false;
  if (const size_t row = targets_.FindTarget(vm); row != kNoRow) {
    draft_.Append({.vm = vm, .to = draft_.PickHolding(vm, row)});
    return true;
  }
  Learn(shape, targets_.weights().uses_chains ? 2 : kImpossible);
  if (!targets_.weights().uses_chains) return false;
  if (max_moves > 1 && MoveByChain(vm, max_moves)) return true;
  Learn(shape, max_moves >= kMaxChainMoves ? kImpossible : max_moves + 1);
  return false;
}

bool ChainSearch::MoveByChain(uint32_t vm, size_t max_moves, float limit) {
  max_moves = std::min(max_moves, kMaxChainMoves);
  const size_t start = draft_.moves().size();
  absl::InlinedVector<size_t, kMaxChainsTried> tried_rows;
  while (tried_rows.size() < kMaxChainsTried) {
    const Chain chain = FindChain(vm, max_moves - 1, limit, tried_rows);
    if (chain.row == kNoRow) break;
    if (MoveAll(chain.ejection.vms, max_moves - 1) && draft_.CanMove(vm) &&
        draft_.Accepts(vm, chain.row)) {
      draft_.Append({.vm = vm, .to = draft_.PickHolding(vm, chain.row)});
      return true;
    }
    Undo(start);
    tried_rows.push_back(chain.row);
  }
  // The packing goals have further passes, in which other chains come first.
  if (tried_rows.size() == kMaxChainsTried && draft_.load() != nullptr) draft_.NoteCut();
  return false;
}

// The target with the cheapest ejection, and among those the best score.
ChainSearch::Chain ChainSearch::FindChain(uint32_t vm, size_t max_cost, float limit,
                                          absl::Span<const size_t> tried_rows) {
  const Draft::Resident& arriving = draft_.resident(vm);
  const Claim& claim = draft_.vms()[vm].claim;
  LoadTerm* const load = draft_.load();
  const auto arrival = load != nullptr ? std::optional(load->Describe({vm})) : std::nullopt;
  // A VM that is at least as large is no easier to place, unless constraints or load are the
  // obstacle.
  const bool is_constrained = arrival || claim.group_count > 0 || claim.demand.has_selector ||
                              !claim.cpu_features.empty() || claim.exclusions != nullptr;
  const auto cost_of = [&](const Draft::Resident& resident) {
    const bool is_futile =
        is_constrained ? resident.shape == arriving.shape : resident.size.Covers(arriving.size);
    // The costs of a nested chain are unknown, so balancing uses none.
    return is_futile || (arrival && cost_[resident.shape] > 1) ? kImpossible
                                                               : cost_[resident.shape];
  };
  Chain best = {.ejection = {.cost = max_cost}, .score = limit};
  size_t rejected_row = kNoRow;
  const auto visit = [&](size_t row, const Ejection& ejection) {
    const Draft::Node& node = draft_.nodes()[row];
    float score =
        arrival ? load->ComputeCostAfter(*arrival, row, ejection.vms) + load->Price(ejection.vms)
                : targets_.Score(node, ejection.usable - arriving.size) +
                      targets_.weights().displaced * 2 * node.LoadOf(ejection.usable - node.usable);
    if (score == kAnyCost || !draft_.HasMemoryForLostVm(claim, row, ejection.vms))
      return false;  // more memory must be freed
    const auto is_best = [&] {
      return score < limit &&
             std::tie(ejection.cost, score) < std::tie(best.ejection.cost, best.score);
    };
    if (row == rejected_row || !is_best()) return true;
    if (claim.demand.needs_parts() &&
        !draft_.PartsHold(row, draft_.PartsWithout(row, ejection.vms), claim.demand)) {
      return false;
    }
    if (std::ranges::contains(tried_rows, row) || !draft_.RulesAccept(vm, row)) {
      rejected_row = row;
    } else if (ConfirmEstimates(ejection, row)) {
      if (arrival) score += EstimateLoadCost(ejection);
      if (is_best()) best = {.row = row, .ejection = ejection, .score = score};
    }
    return true;
  };
  EjectionSearch search(draft_, arriving.size, cost_of, visit);
  bool is_complete = true;
  const auto search_row = [&](size_t row) {
    if (arrival && !LacksOnlyRoom(vm, *arrival, row, limit)) return;
    if (!search.Run(row, best.ejection.cost) && row != rejected_row) is_complete = false;
  };
  targets_.Scan(
      search_row, [&] { return best.row != kNoRow; }, arrival ? SIZE_MAX : kMaxChainNodes);
  if (arrival && best.row == kNoRow && !is_complete) draft_.NoteCut();
  return best;
}

// VMs make way for bookings and memory. Those whose CPU load is in the way move by themselves.
bool ChainSearch::LacksOnlyRoom(uint32_t vm, const LoadTerm::Arrival& arrival, size_t row,
                                float limit) {
  LoadTerm& load = *draft_.load();
  draft_.Charge(kScoreWork);
  return row != draft_.source(vm) && !(draft_.HasRoom(vm, row) && load.HasMemory(arrival, row)) &&
         !draft_.MustStop() && load.ComputeCpuCost(arrival, row) + load.least_price() < limit;
}

// On the targets that ConfirmEstimates has found.
float ChainSearch::EstimateLoadCost(const Ejection& ejection) {
  LoadTerm& load = *draft_.load();
  float cost = 0;
  for (const uint32_t vm : ejection.vms) {
    const size_t target = last_target_[draft_.resident(vm).shape];
    cost += load.ComputeCost(load.Describe({vm}), target);
  }
  return cost;
}

// Checks that each VM estimated at one move has a target, and corrects the estimate if not.
bool ChainSearch::ConfirmEstimates(const Ejection& ejection, size_t row) {
  size_t cost = 0;
  for (const uint32_t vm : ejection.vms) {
    const Draft::Resident& resident = draft_.resident(vm);
    size_t& target = last_target_[resident.shape];
    const bool is_known = target != kNoRow && draft_.nodes()[target].closures == 0 &&
                          draft_.nodes()[target].usable.Covers(resident.size);
    if (cost_[resident.shape] == 1 && (!is_known || target == row)) {
      const size_t other = targets_.FindTarget(vm);
      if (other == kNoRow && is_known) return false;  // only VMs on other nodes have a target
      if (other == kNoRow) Learn(resident.shape, 2);
      target = other;
    }
    cost += cost_[resident.shape];
  }
  return cost == ejection.cost;
}

void ChainSearch::Learn(uint32_t shape, size_t cost) {
  if (cost <= cost_[shape]) return;
  revisions_.push_back(
      {.moves = draft_.moves().size(), .shape = shape, .previous_cost = cost_[shape]});
  cost_[shape] = static_cast<uint32_t>(cost);
}

void ChainSearch::Undo(size_t moves) {
  draft_.Truncate(moves);
  while (!revisions_.empty() && revisions_.back().moves > moves) DropRevision();
}

void ChainSearch::ForgetEstimates() {
  while (!revisions_.empty()) DropRevision();
  if (draft_.load() != nullptr) std::ranges::fill(last_target_, kNoRow);
}

void ChainSearch::DropRevision() {
  cost_[revisions_.back().shape] = revisions_.back().previous_cost;
  revisions_.pop_back();
}

}  // namespace blixard::scheduler
