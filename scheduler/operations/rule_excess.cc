#include "scheduler/operations/rule_excess.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "scheduler/model/policies.h"
#include "scheduler/operations/ties.h"
#include "scheduler/state/rule_violations.h"

namespace blixard::scheduler {
namespace {

// FindViolations may overlook a domain without members, but the VM has just run in this one.
uint32_t SkewOverVacated(const Fleet& fleet, const GroupTable::RuleView& view, size_t row) {
  const uint32_t domain = view.DomainOf(row);
  if (view.rule.kind != GroupRuleKind::kSpread || fleet.room(row).cordoned ||
      domain == NodePartition::kNoDomain || view.counts.at(domain) > 0) {
    return 0;
  }
  return std::max(view.counts.NextCountBelow(UINT32_MAX), view.rule.max_skew) - view.rule.max_skew;
}

void ForEachRequiredRule(const Ledger& ledger, GroupTable::GroupId group, const auto& visit) {
  std::optional<std::vector<RuleViolation>> violations;
  for (size_t i = 0; i < ledger.groups().rule_count(group); ++i) {
    const GroupTable::RuleView view = ledger.groups().rule(group, i);
    if (!view.rule.required) continue;
    if (!violations) violations = FindViolations(ledger, group);
    uint32_t excess = 0;
    for (const RuleViolation& violation : *violations) {
      if (violation.rule == view.rule) excess += violation.members - violation.allowed;
    }
    visit(view, excess);
  }
}

// A policy's own group only guides placement.
int SumOverPreferredRules(const Ledger& ledger, const Claim& claim, const auto& count) {
  absl::Span<const GroupTable::GroupId> groups = GroupsOf(claim);
  if (groups.empty()) return 0;
  if (FindPolicy(claim.vm->policy)->tenant != Policy::Tenant::kIgnored) groups.remove_suffix(1);
  int sum = 0;
  for (const GroupTable::GroupId group : groups) {
    for (size_t i = 0; i < ledger.groups().rule_count(group); ++i) {
      if (const auto view = ledger.groups().rule(group, i); !view.rule.required) sum += count(view);
    }
  }
  return sum;
}

// The members of two different domains before a move. A move and its reverse never both gain.
struct MemberCounts {
  int64_t source = 0;
  int64_t target = 0;
};
int CountRestoredOfRule(const GroupTable::RuleView& view, const MemberCounts& members) {
  const auto [source, target] = members;
  if (view.rule.kind == GroupRuleKind::kApart) return (source > 1) - (target > 0);
  if (view.rule.kind == GroupRuleKind::kSpread)
    return (source - target > view.rule.max_skew) - (target - source + 2 > view.rule.max_skew);
  const uint32_t most = view.counts.NextCountBelow(UINT32_MAX);
  return target == most ? 1 : -static_cast<int>(source == most);
}

}  // namespace

RuleExcess MeasureExcess(const Ledger& ledger, const ResidentVm& vm) {
  RuleExcess all;
  for (const GroupTable::GroupId group : GroupsOf(vm.claim)) {
    ForEachRequiredRule(ledger, group, [&](const auto& view, uint32_t excess) {
      all.push_back(
          std::max(excess, SkewOverVacated(ledger.fleet(), view, Fleet::RowOf(vm.holding.node))));
    });
  }
  return all;
}

uint32_t CountExcess(const Ledger& ledger, GroupTable::GroupId group) {
  uint32_t sum = 0;
  ForEachRequiredRule(ledger, group, [&](const auto& /*view*/, uint32_t excess) { sum += excess; });
  return sum;
}

int CountRestored(const Ledger& ledger, const ResidentVm& vm, size_t row) {
  return SumOverPreferredRules(ledger, vm.claim, [&](const GroupTable::RuleView& view) {
    const uint32_t from = view.DomainOf(Fleet::RowOf(vm.holding.node));
    const uint32_t to = view.DomainOf(row);
    if (from == to) return 0;
    if (from == NodePartition::kNoDomain) return 1;
    if (to == NodePartition::kNoDomain) return -1;
    const bool is_alone = view.counts.occupied().size() == 1 && view.counts.at(from) == 1;
    return is_alone ? 0 : CountRestoredOfRule(view, {view.counts.at(from), view.counts.at(to)});
  });
}

int CountRestorable(const Ledger& ledger, const ResidentVm& vm) {
  return SumOverPreferredRules(ledger, vm.claim, [&](const GroupTable::RuleView& view) -> int {
    const uint32_t from = view.DomainOf(Fleet::RowOf(vm.holding.node));
    if (from == NodePartition::kNoDomain) return 1;
    if (view.rule.kind == GroupRuleKind::kTogether) return view.counts.occupied().size() > 1;
    const uint32_t fewest =
        view.counts.Minimum(view.topology ? view.topology->domain_count() : ledger.fleet().size());
    return CountRestoredOfRule(view, {view.counts.at(from), fewest}) > 0;
  });
}

}  // namespace blixard::scheduler
