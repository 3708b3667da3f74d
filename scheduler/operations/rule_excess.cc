#include "scheduler/operations/rule_excess.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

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

}  // namespace blixard::scheduler
