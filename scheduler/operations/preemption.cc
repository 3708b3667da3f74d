#include "scheduler/operations/preemption.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <numeric>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/types/span.h"
#include "scheduler/index/node_set.h"
#include "scheduler/operations/amounts.h"
#include "scheduler/operations/ties.h"
#include "scheduler/operations/trial.h"
#include "scheduler/operations/victim_search.h"
#include "scheduler/search/memory_limit.h"
#include "scheduler/search/query.h"

namespace blixard::scheduler {
namespace {

using Verdict = Decision::Verdict;

// After the first solution, this many nodes are searched for lower priorities at the same number of
// victims, and this much work is spent on finding fewer victims.
constexpr size_t kTieBreakNodes = 64;
constexpr uint64_t kImprovementWork = 20'000;
constexpr size_t kMaxDomainsTried = 32;

// Lets a preemptor leave the failover reserve as short as it finds it, e.g. during a drain, so that
// it frees what it takes and no more. The reserve's filter counts displaced() against what is free,
// so this wraps the claim's held capacity, and subtracts the shortfall from that amount.
class ReserveShortfall final : public HeldCapacity {
 public:
  // Changes `claim`, which must not outlive this object.
  ReserveShortfall(const Fleet& fleet, Claim& claim) : held_(claim.FindHeldCapacity()) {
    if (!claim.must_spare_failover_reserve() || fleet.failover_reserve_percent() == 0) return;
    if (held_ != nullptr) displaced_ = held_->held->displaced();
    for (size_t i = 0; i < displaced_.size(); ++i) {
      const Fleet::ReserveUse use = fleet.failover_reserve(i);
      displaced_[i] = std::min(displaced_[i], use.free - use.reserved);
    }
    rule_ = {.rows = &no_rows_, .next = std::exchange(claim.exclusions, &rule_), .held = this};
  }
  ReserveShortfall(const ReserveShortfall&) = delete;
  ReserveShortfall& operator=(const ReserveShortfall&) = delete;

  bool IsNeeded(const Fleet& fleet, size_t row, const Demand& demand,
                int64_t /*rank*/) const override {
    return held_ != nullptr && held_->held->IsNeeded(fleet, row, demand, held_->rank);
  }
  std::array<int64_t, 2> displaced() const override { return displaced_; }

 private:
  const Exclusion* const held_;
  const std::vector<uint64_t> no_rows_;
  Exclusion rule_;
  std::array<int64_t, 2> displaced_{};
};

// One attempt to place a gang, member by member.
class Attempt {
 public:
  Attempt(Engine& engine, PreemptibleIndex& index, DisruptionAllowance allowance,
          const WorkBudget& budget)
      : engine_(engine),
        index_(index),
        allowance_(allowance),
        budget_(budget),
        transaction_(engine.journal) {}
  ~Attempt() {
    for (const auto& [id, vm] : victims_) engine_.unused_memory.Invalidate(vm->holding.node);
  }
  Attempt(const Attempt&) = delete;
  Attempt& operator=(const Attempt&) = delete;

  // `spared`: groups whose members are never victims.
  Decision Place(const Preemptor& vm, const GroupIds& spared) {
    const Decision decision =
        PlanPlacement(engine_, transaction_, {.claim = vm.claim, .node = vm.node});
    if (decision.verdict != Verdict::kNoFit || FitsByBookings(vm)) return decision;
    const auto may_evict = [&](const ResidentVm& victim, const Victims& chosen) {
      return victim.priority < vm.priority && !victims_.contains(victim.id) &&
             !IsInAny(victim.claim, spared) && IsAllowed(victim, chosen);
    };
    VictimSearch search(engine_, vm.claim, may_evict);
    SearchNodes(vm, search);
    if (search.node() == kNoNode) {
      return {.verdict = budget_.IsExhausted() ? Verdict::kDeferred : Verdict::kNoFit};
    }
    for (const ResidentVm* victim : search.victims()) {
      transaction_.Release(WithoutQuota(victim->claim), victim->holding);
      KeepMemoryInUse(*victim);
      victims_[victim->id] = victim;
      for (const auto group : GroupsOf(victim->claim)) ++disrupted_[group];
    }
    return PlanPlacement(engine_, transaction_, {.claim = vm.claim, .node = search.node()});
  }

  // Evictions for a later member can make an earlier one unnecessary. Returns the others.
  std::vector<uint64_t> Commit(absl::Span<const Preemptor> gang) {
    Victims victims;
    for (const auto& [id, vm] : victims_) victims.push_back(vm);
    std::ranges::stable_sort(victims, std::greater(), &ResidentVm::priority);
    std::vector<uint64_t> ids;
    const Fleet& fleet = engine_.ledger.fleet();
    for (const ResidentVm* vm : victims) {
      const auto shares_group = [&](const Preemptor& member) {
        return IsInAny(vm->claim, GroupsOf(member.claim));
      };
      // A custom filter may have been the reason for the eviction.
      const bool is_spared = !TakesWhatIsSetAside(gang[0].claim, *vm) &&
                             !engine_.plugins.reads_usage() &&
                             FitsAsGiven(fleet, vm->claim.demand, vm->holding) &&
                             std::ranges::none_of(gang, shares_group);
      // Victims have kept their quota so far, so that the gang could not use it.
      transaction_.Allocate(WithoutQuota(vm->claim), vm->holding);
      if (is_spared) continue;
      transaction_.Release(vm->claim, vm->holding);
      ids.push_back(vm->id);
    }
    transaction_.Commit();
    return ids;
  }

 private:
  // The release of a victim's booking must not hide the members that take its place from the memory
  // limit. So for this attempt, all of that booking is taken off the node's unused memory.
  void KeepMemoryInUse(const ResidentVm& victim) {
    UnusedMemory& unused = engine_.unused_memory;
    const NodeId node = victim.holding.node;
    if (!HasMemoryLimit(engine_) || !unused.Find(engine_.policy_state.load, node)) return;
    unused.Count(node, {.booked_mib = victim.claim.demand.resources.memory_mib, .is_stopped = true},
                 -1);
  }

  // Whether only the memory limit is in the way.
  bool FitsByBookings(const Preemptor& vm) {
    Transaction trial(engine_.journal);
    return LiftMemoryLimit(engine_, trial) &&
           PlanPlacement(engine_, trial, {.claim = vm.claim, .node = vm.node}).is_placed();
  }

  // Whether sparing the victim would cost held capacity or the failover reserve, which the
  // preemptor must leave free.
  bool TakesWhatIsSetAside(const Claim& preemptor, const ResidentVm& victim) {
    const Fleet& fleet = engine_.ledger.fleet();
    const NodeId node = victim.holding.node;
    const Exclusion* rule = preemptor.FindHeldCapacity();
    if (rule != nullptr &&
        rule->held->IsNeeded(fleet, Fleet::RowOf(node), victim.claim.demand, rule->rank))
      return true;
    const Claim growth = {.vm = preemptor.vm,
                          .demand = {.resources = victim.claim.demand.resources},
                          .tenant = preemptor.tenant,
                          .exclusions = rule};
    return preemptor.must_spare_failover_reserve() && fleet.failover_reserve_percent() > 0 &&
           CheckNode(engine_, growth, node, CheckFor::kResize) != Misfit::kNone;
  }

  bool IsAllowed(const ResidentVm& victim, const Victims& chosen) const {
    return std::ranges::all_of(GroupsOf(victim.claim), [&](GroupTable::GroupId group) {
      const auto earlier = disrupted_.find(group);
      uint32_t used = earlier == disrupted_.end() ? 0 : earlier->second;
      for (const ResidentVm* other : chosen) used += IsInAny(other->claim, {group});
      return used < allowance_(group);
    });
  }

  // Bitmaps of the rows that pass every constraint that evictions cannot change, and of those among
  // them that satisfy the group rules without any.
  struct EligibleRows {
    std::vector<uint64_t> all{};
    std::vector<uint64_t> compliant{};
  };
  EligibleRows FindEligible(const Preemptor& vm) {
    const Query query(engine_, vm.claim);
    const auto keep = [&](NodeSet set, bool of_groups) {
      for (const auto& [constraint, reason] : query.constraints().hard()) {
        if (set.count == 0 || constraint->stage() != Constraint::Stage::kPrefilter) continue;
        // A cached plug-in may depend on the node's VMs too.
        if (reason == Misfit::kFilter || reason == Misfit::kDisk ||
            reason == Misfit::kFailoverReserve)
          continue;
        if ((reason == Misfit::kGroup) == of_groups) set = constraint->Keep(set, 0);
      }
      return set;
    };
    const NodeSet eligible = keep(engine_.index.schedulable(), false);
    const NodeSet compliant = keep(eligible, true);
    engine_.work += eligible.count / 16;
    return {.all = {eligible.words.begin(), eligible.words.end()},
            .compliant = {compliant.words.begin(), compliant.words.end()}};
  }

  // One pass over the nodes. It skips each node whose largest VMs cannot beat the best solution.
  void SearchNodes(const Preemptor& vm, VictimSearch& search) {
    const PreemptibleIndex::Bounds* bounds = index_.ComputeBounds(vm.priority);
    if (bounds == nullptr) return;
    const Fleet& fleet = engine_.ledger.fleet();
    const Amounts wanted = AmountsOf(vm.claim.demand);
    const bool wants_gpus = vm.claim.demand.devices > 0;
    size_t max_victims = UINT32_MAX;
    size_t ties_left = kTieBreakNodes;
    uint64_t work_limit = UINT64_MAX;
    const EligibleRows rows = FindEligible(vm);
    const NodeSet eligible = {.words = rows.all};
    const NodeSet compliant = {.words = rows.compliant};
    const size_t first = vm.node == kNoNode ? 0 : Fleet::RowOf(vm.node);
    const size_t end = std::min(index_.rows(), vm.node == kNoNode ? SIZE_MAX : first + 1);
    for (size_t row = eligible.FindFirst(first); row < end; row = eligible.FindFirst(row + 1)) {
      if (!compliant.Contains(row) && !bounds->MayShareGroup(row, vm.claim)) continue;
      const auto& [vcpu, memory, disk] = fleet.room(row).free;
      const Amounts free =
          wants_gpus ? AvailableAmounts(fleet, row) : Amounts{{vcpu, memory, disk, 0}};
      if (!(free + bounds->MostFreed(row, max_victims)).Covers(wanted)) continue;
      if (budget_.IsExhausted() || engine_.work > work_limit) return;
      if (ExceedsMemoryLimit(engine_, vm.claim, row)) continue;  // a victim may be using no memory
      const size_t fewest = search.victims().size();
      search.Consider(row, index_.vms(row));
      if (search.node() == kNoNode) continue;
      if (search.victims().size() != fewest) {
        ties_left = kTieBreakNodes;
        work_limit = engine_.work + kImprovementWork;
      } else if (ties_left > 0) {
        --ties_left;
      }
      max_victims = search.victims().size() - (ties_left == 0);
      if (max_victims == 0) return;
    }
  }

  Engine& engine_;
  PreemptibleIndex& index_;
  const DisruptionAllowance allowance_;
  const WorkBudget& budget_;
  Transaction transaction_;
  std::map<uint64_t, const ResidentVm*> victims_;
  std::map<GroupTable::GroupId, uint32_t> disrupted_;
};

// The first member of an affinity group fixes its domain. If a later member does not fit there, the
// first one must choose another.
class GangPreemption {
 public:
  GangPreemption(Engine& engine, absl::Span<const Preemptor> gang)
      : engine_(engine),
        gang_(gang.begin(), gang.end()),
        order_(gang.size()),
        excluded_(gang.size()) {
    std::iota(order_.begin(), order_.end(), 0);
    std::ranges::stable_sort(order_, std::greater(), [&](size_t i) {
      return std::tuple(gang[i].node != kNoNode, SizeRank(AmountsOf(gang[i].claim.demand)));
    });
    for (Preemptor& vm : gang_) {
      shortfalls_.emplace_back(engine.ledger.fleet(), vm.claim);
      for (const auto group : FindTyingGroups(engine.ledger.groups(), vm.claim)) {
        if (!std::ranges::contains(tying_, group)) tying_.push_back(group);
      }
    }
  }

  Preemption Run(PreemptibleIndex& index, DisruptionAllowance allowance) {
    const WorkBudget budget(engine_);
    for (size_t tried = 1;; ++tried) {
      Attempt attempt(engine_, index, allowance, budget);
      std::vector<Holding> holdings(gang_.size());
      Decision last;
      const auto failed = std::ranges::find_if(order_, [&](size_t i) {
        last = attempt.Place(gang_[i], tying_);
        holdings[i] = last.holding;
        return !last.is_placed();
      });
      if (failed == order_.end()) {
        return {.verdict = Verdict::kPlaced,
                .victims = attempt.Commit(gang_),
                .holdings = std::move(holdings)};
      }
      if (last.verdict != Verdict::kNoFit || tried == kMaxDomainsTried ||
          !ExcludeDomain(*failed, holdings)) {
        return {.verdict = last.verdict};
      }
    }
  }

 private:
  bool ExcludeDomain(size_t failed, absl::Span<const Holding> holdings) {
    const GroupTable& groups = engine_.ledger.groups();
    const GroupIds ties = FindTyingGroups(groups, gang_[failed].claim);
    const size_t first = *std::ranges::find_if(
        order_, [&](size_t i) { return i == failed || IsInAny(gang_[i].claim, ties); });
    if (first == failed) return false;
    Claim& claim = gang_[first].claim;
    if (claim.excluded_rows != nullptr) excluded_[first] = *claim.excluded_rows;
    claim.excluded_rows = &excluded_[first];
    for (size_t row = 0; row < engine_.ledger.fleet().rows(); ++row) {
      if (ShareAffinityDomains(groups, claim, row, Fleet::RowOf(holdings[first].node))) {
        Exclude(excluded_[first], row);
      }
    }
    return true;
  }

  Engine& engine_;
  std::list<ReserveShortfall> shortfalls_;  // the claims of `gang_` point to these
  std::vector<Preemptor> gang_;
  std::vector<size_t> order_;
  std::vector<std::vector<uint64_t>> excluded_;
  GroupIds tying_;
};

Preemption PlaceOrEvict(Engine& engine, PreemptibleIndex& index, absl::Span<const Preemptor> gang,
                        DisruptionAllowance allowance) {
  if (gang.size() > 1) {
    std::vector<VmToPlace> vms;
    for (const Preemptor& vm : gang) vms.push_back({.claim = vm.claim, .node = vm.node});
    Preemption result;
    for (const Decision& decision : PlaceAll(engine, vms)) {
      result.verdict = decision.verdict;
      result.holdings.push_back(decision.holding);
    }
    if (result.ok()) return result;
  }
  return GangPreemption(engine, gang).Run(index, allowance);
}

}  // namespace

// The attempts are nested transactions, which commit into the caller's.
Preemption PlanPreemption(Engine& engine, Transaction& /*transaction*/, PreemptibleIndex& index,
                          absl::Span<const Preemptor> gang, DisruptionAllowance allowance) {
  const PluginWatch plugins(engine.plugins);
  Transaction attempts(engine.journal);
  Preemption plan = PlaceOrEvict(engine, index, gang, allowance);
  // The node on which it failed may have needed fewer victims, or none.
  if (plugins.has_failed()) return {.verdict = Verdict::kPluginFailed};
  attempts.Commit();
  return plan;
}

}  // namespace blixard::scheduler
