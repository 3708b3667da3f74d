#include "scheduler/operations/victim_search.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <tuple>

#include "absl/types/span.h"
#include "scheduler/operations/trial.h"
#include "scheduler/search/query.h"
#include "scheduler/state/node_parts.h"
#include "scheduler/state/transaction.h"

namespace blixard::scheduler {
namespace {

constexpr size_t kStepsPerNode = 1024;  // exhaustive for 10 VMs even without pruning
constexpr size_t kMaxVictims = 1024;    // bounds the recursion

}  // namespace

VictimSearch::VictimSearch(Engine& engine, const Claim& claim, MayEvict may_evict)
    : engine_(engine), claim_(claim), may_evict_(may_evict), wanted_(AmountsOf(claim.demand)) {}

void VictimSearch::Consider(size_t row, absl::Span<const ResidentVm> vms) {
  const Amounts free = AvailableAmounts(engine_.ledger.fleet(), row);
  engine_.work += vms.size();
  candidates_.clear();
  for (const ResidentVm& vm : vms) {
    if (!may_evict_(vm, {})) continue;
    candidates_.push_back(
        {.vm = &vm, .size = AmountsOf(vm.claim.demand), .usefulness = Usefulness(vm, free)});
  }
  // Among equals the highest ID goes first: the youngest VM has the least work to lose.
  std::ranges::sort(candidates_, {}, [](const Candidate& each) {
    return std::tuple(-each.usefulness, each.vm->priority, each.size, UINT64_MAX - each.vm->id);
  });
  Amounts largest;
  Amounts sum;
  for (auto each = candidates_.rbegin(); each != candidates_.rend(); ++each) {
    each->largest_from_here = largest = Max(largest, each->size);
    each->sum_from_here = sum = sum + each->size;
  }
  row_ = row;
  steps_left_ = kStepsPerNode + candidates_.size();
  Extend(0, free);
}

VictimSearch::Cost VictimSearch::CostOf(const Victims& victims) {
  int32_t top = INT32_MIN;
  int64_t sum = 0;
  for (const ResidentVm* vm : victims) {
    top = std::max(top, vm->priority);
    sum += vm->priority;
  }
  return {victims.size(), top, sum};
}

// The shares of the shortfalls that the VM covers. A fellow group member may be the obstacle
// itself.
float VictimSearch::Usefulness(const ResidentVm& vm, const Amounts& free) const {
  const Amounts size = AmountsOf(vm.claim.demand);
  float sum = IsInAny(vm.claim, GroupsOf(claim_)) ? 1 : 0;
  for (size_t i = 0; i < Amounts::kSize; ++i) {
    const auto shortfall = static_cast<float>(int64_t{wanted_.of[i]} - free.of[i]);
    if (shortfall > 0) sum += std::min(1.0F, static_cast<float>(size.of[i]) / shortfall);
  }
  return sum;
}

bool VictimSearch::MayReach(const Candidate& next, const Amounts& free) const {
  const int64_t further =
      static_cast<int64_t>(std::min(std::get<0>(best_cost_), kMaxVictims)) - std::ssize(chosen_);
  for (size_t i = 0; i < Amounts::kSize; ++i) {
    if (wanted_.of[i] > 0 && free.of[i] + further * next.largest_from_here.of[i] < wanted_.of[i]) {
      return false;
    }
  }
  return further > 0 && (free + next.sum_from_here).Covers(wanted_);
}

void VictimSearch::Extend(size_t first, const Amounts& free) {
  for (size_t i = first; i < candidates_.size() && steps_left_ > 0; ++i) {
    const Candidate& next = candidates_[i];
    if (!MayReach(next, free)) return;
    --steps_left_;
    ++engine_.work;
    if (!may_evict_(*next.vm, chosen_)) continue;
    chosen_.push_back(next.vm);
    const Amounts after = free + next.size;
    const bool is_cheaper = CostOf(chosen_) < best_cost_;
    if (is_cheaper && after.Covers(wanted_) && FitsWithout(chosen_)) {
      KeepNecessary(chosen_);
    } else if (is_cheaper && chosen_.size() == candidates_.size()) {
      steps_left_ = 0;  // even evicting all of them does not help
    } else {
      Extend(i + 1, after);
    }
    chosen_.pop_back();
  }
}

bool VictimSearch::FitsWithout(const Victims& victims) {
  const Fleet& fleet = engine_.ledger.fleet();
  Amounts free = AvailableAmounts(fleet, row_);
  for (const ResidentVm* vm : victims) free = free + AmountsOf(vm->claim.demand);
  if (!free.Covers(wanted_)) return false;
  if (claim_.demand.needs_parts()) {
    NodeParts parts = fleet.parts(row_);
    for (const ResidentVm* vm : victims) ReturnParts(parts, vm->claim.demand, vm->holding);
    engine_.work += victims.size();
    if (CheckParts(parts, claim_.demand) != Misfit::kNone) return false;
  }
  // Weighted so that the work budget also bounds the memory of the caller's undo log.
  engine_.work += 64 * victims.size();
  Transaction trial(engine_.journal);
  for (const ResidentVm* vm : victims) trial.Release(WithoutQuota(vm->claim), vm->holding);
  return CheckNode(engine_, claim_, Fleet::IdOfRow(row_), CheckFor::kPlacement) == Misfit::kNone;
}

// Spares each victim that is not needed, from the highest priority down.
void VictimSearch::KeepNecessary(Victims victims) {
  std::ranges::stable_sort(victims, std::greater(), &ResidentVm::priority);
  best_ = victims;
  for (const ResidentVm* vm : victims) {
    std::erase(best_, vm);
    if (!FitsWithout(best_)) best_.push_back(vm);
  }
  best_cost_ = CostOf(best_);
  node_ = Fleet::IdOfRow(row_);
}

}  // namespace blixard::scheduler
