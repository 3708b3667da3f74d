#include "scheduler/operations/rebalance.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "memory_optimization/flat_map.h"
#include "scheduler/model/policies.h"
#include "scheduler/model/policy_names.h"
#include "scheduler/operations/balance_search.h"
#include "scheduler/operations/chain_search.h"
#include "scheduler/operations/draft.h"
#include "scheduler/operations/load_search.h"
#include "scheduler/operations/packing_goals.h"
#include "scheduler/operations/packing_search.h"
#include "scheduler/operations/rule_excess.h"
#include "scheduler/operations/ties.h"

namespace blixard::scheduler {
namespace {

VmSpec FindLargestVm(absl::Span<const ResidentVm> vms) {
  if (vms.empty()) return {.resources = {.vcpu_milli = 1000, .memory_mib = 1024}};
  const VmSpec& largest = *std::ranges::max_element(vms, {}, [](const ResidentVm& vm) {
                             return SizeRank(AmountsOf(vm.claim.demand));
                           })->claim.vm;
  return {.resources = largest.resources,
          .cells = largest.cells,
          .devices = largest.devices,
          .storage_pool = largest.storage_pool,
          .huge_page_mib = largest.huge_page_mib};
}

// The excess of each group that violates a required rule.
using GroupExcess = std::map<GroupTable::GroupId, uint32_t>;

GroupExcess MeasureGroups(const Draft& draft) {
  memory::FlatMap<GroupTable::GroupId, bool> seen;
  GroupExcess violations;
  for (const ResidentVm& vm : draft.vms()) {
    for (const GroupTable::GroupId group : GroupsOf(vm.claim)) {
      if (!seen.try_emplace(group).second) continue;
      if (const uint32_t excess = CountExcess(draft.ledger(), group)) violations[group] = excess;
    }
  }
  return violations;
}

// `violations` are those without the draft's moves, which affect only the groups of their VMs.
uint32_t CountViolations(const Draft& draft, GroupExcess violations) {
  std::set<GroupTable::GroupId> affected;
  for (const Draft::Entry& move : draft.moves()) {
    for (const GroupTable::GroupId group : GroupsOf(draft.vms()[move.vm].claim)) {
      if (affected.insert(group).second) violations[group] = CountExcess(draft.ledger(), group);
    }
  }
  uint32_t sum = 0;
  for (const auto& [group, excess] : violations) sum += excess;
  return sum;
}

// Smallest first, because small VMs migrate fastest.
VmList FindMembersOfViolatedGroups(Draft& draft, const GroupExcess& violations) {
  const auto is_violated = [&](GroupTable::GroupId group) { return violations.contains(group); };
  VmList members;
  for (uint32_t vm = 0; vm < draft.vms().size(); ++vm) {
    if (std::ranges::any_of(GroupsOf(draft.vms()[vm].claim), is_violated)) members.push_back(vm);
  }
  SortLargestFirst(draft, members);
  std::ranges::reverse(members);
  return members;
}

// Whether the VM's absence reduces a violation, or it is tied to VMs whose absence might.
bool MayRepair(Draft& draft, uint32_t vm) {
  const RuleExcess with = draft.Excess(vm);
  if (std::ranges::count(with, 0U) == std::ssize(with)) return false;
  if (draft.ties().closure(vm).size() > 1) return true;
  Transaction trial(draft.engine().journal);
  trial.Release(draft.vms()[vm].claim, draft.vms()[vm].holding);
  return !std::ranges::equal(draft.Excess(vm), with, std::greater_equal());
}

// Repairs by single moves first, and then by chains and with tied VMs.
void RepairRules(Draft& draft, const RebalanceOptions& options, const GroupExcess& violations) {
  const VmList members = FindMembersOfViolatedGroups(draft, violations);
  ChainSearch chains(
      draft, options.goal == RebalanceGoal::kBalance ? kLeastLoaded : TargetWeights{.sparse = 0});
  for (const size_t max_cost : {size_t{1}, size_t{options.max_moves}}) {
    for (size_t start = SIZE_MAX; start != draft.moves().size();) {
      start = draft.moves().size();
      for (const uint32_t vm : members) {
        const size_t left = options.max_moves - draft.moves().size();
        if (left == 0 || draft.MustStop()) break;
        if (!draft.CanMove(vm) || !MayRepair(draft, vm)) continue;
        draft.SetRepairing(vm);
        chains.ForgetEstimates();
        chains.MoveAll({vm}, std::min(max_cost, left));
      }
    }
  }
  draft.SetRepairing(Draft::kNoIndex);
}

// A longer plan gets more work, so that it can use its moves.
uint64_t ComputeWorkLimit(const RebalanceOptions& options, size_t vms) {
  constexpr size_t kMovesPerLimit = 10'000;
  const uint64_t times =
      std::max<size_t>(std::min<size_t>(options.max_moves, vms) / kMovesPerLimit, 1);
  return std::min(options.max_work, UINT64_MAX / times) * times;
}

// Repairs go first and may use any node, even if that makes the measure worse.
void Search(Draft& draft, const RebalanceOptions& options, const GroupExcess& violations,
            RebalancePlan& plan) {
  if (options.goal == RebalanceGoal::kLoad) return RelieveOverload(draft, options, plan);
  std::unique_ptr<PackingGoal> goal;
  if (options.goal == RebalanceGoal::kConsolidate) goal = MakeConsolidation(draft);
  if (options.goal == RebalanceGoal::kDefragment) goal = MakeDefragmentation(draft, plan.large_vm);
  const auto measure = [&] {
    return goal ? static_cast<double>(ProtectAll(draft, *goal)) : ComputeLoadDeviation(draft);
  };

  const uint64_t max_work = ComputeWorkLimit(options, draft.vms().size());
  // Rules that cannot be repaired must not starve the goal.
  draft.SetWorkLimit(max_work / 2);
  RepairRules(draft, options, violations);
  plan.is_truncated = draft.MustStop();
  const std::vector<Draft::Entry> repairs = draft.moves();
  plan.repair_moves = static_cast<uint32_t>(repairs.size());

  // Measuring protects nodes, so it had to wait for the repairs.
  draft.Truncate(0);
  plan.before = measure();
  for (const Draft::Entry& move : repairs) draft.Append(move);

  draft.SetWorkLimit(max_work);
  plan.is_truncated |= !(goal ? ImprovePacking(draft, *goal, options.max_moves)
                              : ImproveBalance(draft, options.max_moves));
  plan.after = measure();
}

}  // namespace

absl::StatusOr<RebalancePlan> PlanRebalance(const Engine& engine, absl::Span<const ResidentVm> vms,
                                            const RebalanceOptions& options,
                                            absl::FunctionRef<bool()> is_cancelled) {
  RebalancePlan plan;
  if (const std::optional<VmSpec>& vm = options.large_vm) {
    if (absl::Status valid = ValidateVm(*vm); !valid.ok()) return valid;
    if (FindPolicy(vm->policy) == nullptr) return UnknownPolicyError(vm->policy);
    if (absl::Status found = engine.ledger.fleet().CheckPoolsExist(*vm); !found.ok()) return found;
  }
  if (absl::Status valid = options.load.Validate(); !valid.ok()) return valid;
  if (options.goal == RebalanceGoal::kDefragment) {
    plan.large_vm = options.large_vm ? *options.large_vm : FindLargestVm(vms);
  }
  Draft draft(engine, vms, is_cancelled,
              options.goal == RebalanceGoal::kLoad ? &options.load : nullptr);
  const GroupExcess violations = MeasureGroups(draft);
  plan.violations_before = CountViolations(draft, violations);
  Search(draft, options, violations, plan);
  plan.is_truncated |= draft.cuts() > 0 && draft.moves().size() < options.max_moves;
  if (draft.was_cancelled()) return absl::CancelledError("rebalancing was cancelled");
  if (absl::Status called = draft.plugin_status(); !called.ok()) return called;
  plan.violations_after = CountViolations(draft, violations);
  for (const auto& [vm, to, with_previous] : draft.moves()) {
    plan.moves.push_back(
        {.vm = vms[vm].id, .from = vms[vm].holding, .to = to, .with_previous = with_previous});
  }
  return plan;
}

}  // namespace blixard::scheduler
