#include "scheduler/planners/gang_analysis.h"

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <numeric>
#include <tuple>

#include "scheduler/index/set_kernels.h"
#include "scheduler/model/demand.h"
#include "scheduler/planners/affinity_domains.h"

namespace blixard::scheduler {
namespace {

using RuleView = GroupTable::RuleView;
using Totals = std::array<uint64_t, 3>;

std::array<double, 4> AmountsOf(const VmToPlace& vm) {
  const Demand& demand = vm.claim.demand;
  const auto [vcpu, memory, disk] = demand.resources;
  return {1.0 * vcpu, 1.0 * memory, 1.0 * disk, 1.0 * demand.devices * demand.device_share};
}

// In each dimension, the sum of all but the `spare` largest amounts. Running VMs need no room.
Totals LeastTotals(GangMembers members, size_t spare) {
  Totals totals{};
  for (size_t i = 0; i < totals.size(); ++i) {
    std::vector<uint32_t> amounts;
    for (const VmToPlace* vm : members) {
      if (!vm->is_running) amounts.push_back(vm->claim.demand.resources.*kDimensions[i].amount);
    }
    std::ranges::sort(amounts);
    amounts.resize(amounts.size() - std::min(spare, amounts.size()));
    totals[i] = std::accumulate(amounts.begin(), amounts.end(), uint64_t{0});
  }
  return totals;
}

bool Covers(const Totals& free, const Totals& wanted) {
  return std::ranges::equal(free, wanted, std::greater_equal());
}

// The cached totals rule out most domains without a look at their nodes.
NodeSet KeepLargeDomains(Engine& engine, const RuleView& rule, const Totals& wanted) {
  const NodeSet all = engine.index.schedulable();
  if (rule.topology == nullptr) return all;
  const absl::Span<uint64_t> large = PadBitmap({}, all.words.size(), engine.scratch);
  const absl::Span<const DomainCapacity::Amounts> free = engine.sets.FreeByDomain(rule);
  for (uint32_t domain = 0; domain < free.size(); ++domain) {
    if (std::equal(wanted.begin(), wanted.end(), free[domain].begin(),
                   [](auto want, auto has) { return std::cmp_less_equal(want, has); }))
      SetRows(rule.topology->words(domain), true, large);
  }
  engine.work += free.size() / 16;
  return Intersect(all, large, engine.scratch);
}

bool AreAllInterchangeable(GangMembers members) {
  return std::ranges::all_of(
      members, [&](const VmToPlace* vm) { return AreInterchangeable(*vm, *members.front()); });
}

// A claim that asks for no more than any member does.
Claim SmallestClaim(GangMembers members) {
  if (AreAllInterchangeable(members)) return members.front()->claim;
  Demand least = {.resources = members.front()->claim.demand.resources, .devices = kMaxDevices};
  for (const VmToPlace* vm : members) {
    const Demand& demand = vm->claim.demand;
    for (const Dimension& each : kDimensions) {
      least.resources.*each.amount =
          std::min(least.resources.*each.amount, demand.resources.*each.amount);
    }
    least.devices = std::min(least.devices, demand.devices);
    least.device_share = std::min(least.device_share, demand.device_share);
    least.device_models |= demand.device_models;
  }
  return {.demand = least};
}

bool HasEnoughDomains(const Ledger& ledger, GangMembers members, size_t spare) {
  std::map<uint64_t, size_t> wanted;  // by rule
  bool enough = true;
  for (const VmToPlace* vm : members) {
    ledger.ForEachRule(vm->claim, [&](const RuleView& rule) {
      if (vm->is_running || !rule.rule.required || rule.rule.kind != GroupRuleKind::kApart) return;
      const size_t domains = rule.topology ? rule.topology->domain_count() : ledger.fleet().size();
      enough &= ++wanted[rule.serial] <= domains - rule.counts.occupied().size() + spare;
    });
  }
  return enough;
}

}  // namespace

bool AreInterchangeable(const VmToPlace& a, const VmToPlace& b) {
  const auto key = [](const VmToPlace& vm) {
    const Claim& claim = vm.claim;
    return std::tie(vm.node, vm.is_running, vm.cells, vm.devices, claim.tenant, claim.group_count,
                    claim.groups, claim.counts_for_tenant, claim.excluded_rows, claim.exclusions,
                    claim.identity, claim.cpu_features, claim.counts_for_pools, *claim.vm);
  };
  return key(a) == key(b);
}

bool HasRule(const Ledger& ledger, const Claim& claim, const RuleView& rule) {
  bool found = false;
  ledger.ForEachRule(claim, [&](const RuleView& each) { found |= each.serial == rule.serial; });
  return found;
}

// A member's size is the sum of its shares of the gang's totals.
void SortGang(std::vector<const VmToPlace*>& members, SizeOrder order) {
  std::array<double, 4> totals = {1, 1, 1, 1};
  for (const VmToPlace* vm : members) {
    std::ranges::transform(totals, AmountsOf(*vm), totals.begin(), std::plus());
  }
  const auto key = [&](const VmToPlace* vm) {
    const std::array<double, 4> amounts = AmountsOf(*vm);
    double size = 0;
    for (size_t i = 0; i < amounts.size(); ++i) size += amounts[i] / totals[i];
    return std::tuple(!vm->is_running, vm->node == kNoNode,
                      order == SizeOrder::kLargestFirst ? -size : size, vm);
  };
  std::ranges::sort(members, {}, key);
}

Proof FindProof(const Ledger& ledger, GangMembers members) {
  const bool is_uniform = AreAllInterchangeable(members);
  bool is_greedy_optimal = is_uniform;
  for (const VmToPlace* vm : members) {
    size_t affinities = 0;
    size_t limits = 0;
    size_t spreads = 0;
    ledger.ForEachRule(vm->claim, [&](const RuleView& rule) {
      if (!rule.rule.required) return;
      ++(rule.rule.kind == GroupRuleKind::kTogether ? affinities : limits);
      spreads += rule.rule.kind == GroupRuleKind::kSpread;
    });
    const Demand& demand = vm->claim.demand;
    const bool gpus_differ = demand.devices > 0 && (demand.device_share < kWholeDevice ||
                                                    demand.device_models != kAnyModel);
    const bool picks_cells = demand.other_count > 0 && ledger.fleet().has_cell_resources();
    if (demand.cells > 1 || picks_cells || spreads > 1) return Proof::kNone;
    if (!is_uniform && (demand.cells > 0 || gpus_differ || spreads > 0)) return Proof::kNone;
    is_greedy_optimal &=
        affinities <= 1 && limits + (demand.storage_pool == kNodesDefaultPool) <= 1;
  }
  return is_greedy_optimal ? Proof::kDomains : Proof::kNodes;
}

bool MayFit(Engine& engine, GangMembers members, size_t spare) {
  const Fleet& fleet = engine.ledger.fleet();
  const Totals wanted = LeastTotals(members, spare);
  Totals free{};
  for (size_t row = 0; row < fleet.rows() && !Covers(free, wanted); ++row, ++engine.work) {
    const NodeRoom& room = fleet.room(row);
    if (room.cordoned) continue;
    for (size_t i = 0; i < free.size(); ++i) {
      free[i] += static_cast<uint64_t>(std::max(room.free[i], 0));
    }
  }
  return Covers(free, wanted) && HasEnoughDomains(engine.ledger, members, spare);
}

void ExcludeSmallDomains(Engine& engine, const RuleView& rule, GangMembers members, size_t spare,
                         std::vector<uint64_t>& rows) {
  std::vector<const VmToPlace*> bound;
  for (const VmToPlace* vm : members) {
    if (HasRule(engine.ledger, vm->claim, rule)) bound.push_back(vm);
  }
  if (bound.size() <= spare + 1) return;
  const Totals wanted = LeastTotals(bound, spare);
  engine.index.Sync();
  const memory::ArenaScope scope(engine.scratch);
  const NodeSet nodes = KeepLargeDomains(engine, rule, wanted);
  engine.work += nodes.count;
  const std::vector<DomainBound> domains =
      ComputeDomainBounds(engine.ledger, rule, nodes, SmallestClaim(bound));
  for (uint32_t i = 0; i < domains.size(); ++i) {
    if (domains[i].copies + spare >= bound.size() && Covers(domains[i].free, wanted)) continue;
    AddDomainRows(rule, i, rows);
  }
}

}  // namespace blixard::scheduler
