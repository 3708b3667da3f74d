#include "scheduler/operations/spare_nodes.h"

#include <algorithm>
#include <functional>
#include <numeric>
#include <tuple>

#include "absl/container/inlined_vector.h"
#include "memory_optimization/split_mix.h"
#include "scheduler/operations/trial.h"
#include "scheduler/search/memory_limit.h"
#include "scheduler/search/query.h"
#include "scheduler/state/transaction.h"

namespace blixard::scheduler {
namespace {

// Checking this many nodes costs about as much as the search that the proof saves.
constexpr size_t kMaxSpareNodes = 256;

}  // namespace

SpareNodes::SpareNodes(Engine& engine) : engine_(engine) {
  const Fleet& fleet = engine.ledger.fleet();
  for (uint32_t row = 0; row < fleet.rows(); ++row) {
    if (fleet.room(row).is_node() && !fleet.room(row).cordoned) rows_.push_back(row);
  }
  // Zones tend to be contiguous, so ties are broken by a hash.
  const auto rank = [&](uint32_t row) {
    const auto& free = fleet.room(row).free;
    return std::tuple(int64_t{std::max(free[0], 0)} * free[1], memory::SplitMix(row).Next());
  };
  const auto end = rows_.begin() + static_cast<ptrdiff_t>(std::min(rows_.size(), kMaxSpareNodes));
  std::ranges::partial_sort(rows_, end, std::greater(), rank);
  rows_.erase(end, rows_.end());
}

bool SpareNodes::SurelyAbsorb(absl::Span<const ResidentVm* const> vms) {
  if (InteractBeyondNodes(vms)) return false;
  SumLargest(vms);
  return std::ranges::all_of(
      vms, [&](const ResidentVm* vm) { return CannotBeBlocked(*vm, vms.size() - 1); });
}

// Whether placing one of the VMs could make another node unsuitable for a later one.
bool SpareNodes::InteractBeyondNodes(absl::Span<const ResidentVm* const> vms) const {
  absl::InlinedVector<uint32_t, 64> rules;
  for (const ResidentVm* vm : vms) {
    if (vm->claim.FindHeldCapacity() != nullptr) return true;
    engine_.ledger.ForEachRule(vm->claim, [&](const GroupTable::RuleView& view) {
      if (view.rule.required) rules.push_back(view.number);
    });
  }
  std::ranges::sort(rules);
  return std::ranges::adjacent_find(rules) != rules.end();
}

void SpareNodes::SumLargest(absl::Span<const ResidentVm* const> vms) {
  for (size_t i = 0; i < sums_.size(); ++i) {
    std::vector<int64_t>& sums = sums_[i];
    sums.clear();
    for (const ResidentVm* vm : vms)
      sums.push_back(vm->claim.demand.resources.*kDimensions[i].amount);
    std::ranges::sort(sums, std::greater());
    std::partial_sum(sums.begin(), sums.end(), sums.begin());
  }
}

bool SpareNodes::CannotBeBlocked(const ResidentVm& vm, size_t others) {
  Claim claim = WithoutQuota(vm.claim);
  claim.cpu_features = {};  // it boots again
  Transaction trial(engine_.journal);
  if (claim.group_count > 0) trial.Release(claim, vm.holding);
  const PluginWatch plugins(engine_.plugins);
  const Query query(engine_, claim);
  size_t to_block = 0;
  for (const uint32_t row : rows_) {
    if (claim.IsLastResort(Fleet::IdOfRow(row)) || query.constraints().FindViolated(row) != nullptr)
      continue;
    to_block += CountToBlock(claim.demand, row);
    // A plug-in that has looked at the fleet may react to any placement.
    if (to_block > others) return !plugins.has_failed() && !engine_.plugins.reads_usage();
  }
  return false;
}

// At least this many lost VMs must land on a feasible row before `demand` no longer fits there.
size_t SpareNodes::CountToBlock(const Demand& demand, size_t row) const {
  if (demand.needs_parts() || HasMemoryLimit(engine_)) return 1;
  size_t fewest = SIZE_MAX;
  for (size_t i = 0; i < sums_.size(); ++i) {
    const int64_t spare =
        int64_t{engine_.ledger.fleet().room(row).free[i]} - demand.resources.*kDimensions[i].amount;
    const auto harmless = std::ranges::upper_bound(sums_[i], spare) - sums_[i].begin();
    fewest = std::min(fewest, static_cast<size_t>(harmless) + 1);
  }
  return fewest;
}

}  // namespace blixard::scheduler
