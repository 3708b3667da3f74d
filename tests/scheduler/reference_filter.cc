#include "tests/scheduler/reference_filter.h"

#include <algorithm>

namespace blixard::scheduler {
namespace {

using RuleView = GroupTable::RuleView;

Misfit CheckAttributes(const Ledger& ledger, const Claim& claim, size_t row) {
  const Fleet& fleet = ledger.fleet();
  const NodeId id = Fleet::IdOfRow(row);
  if (!fleet.Contains(id) || fleet.is_cordoned(id) || fleet.is_unavailable(id)) {
    return Misfit::kCordoned;
  }
  const Profile& node = fleet.profile(row);
  if (!MatchesSelector(node.labels, *claim.vm)) return Misfit::kLabels;
  for (const Taint& taint : node.taints) {
    if (taint.effect == TaintEffect::kNoSchedule && !Tolerates(claim.vm->tolerations, taint)) {
      return Misfit::kTaint;
    }
  }
  const bool is_admitted =
      node.tenants.empty() ||
      std::ranges::count(node.tenants, ledger.tenants().at(claim.tenant).name) > 0;
  return is_admitted ? Misfit::kNone : Misfit::kReserved;
}

Misfit CheckAmounts(const Fleet& fleet, const Demand& demand, size_t row) {
  for (size_t i = 0; i < kDimensions.size(); ++i) {
    const int64_t wanted = demand.resources.*kDimensions[i].amount;
    if (wanted > std::max(fleet.room(row).free[i], 0) || wanted > fleet.physical_limit(row, i)) {
      return static_cast<Misfit>(static_cast<size_t>(Misfit::kVcpu) + i);
    }
  }
  if (!demand.needs_parts()) return Misfit::kNone;
  NodeParts parts = fleet.parts(row);
  for (size_t i = 0; i < parts.cell_count; ++i) {
    NodeParts::Cell& cell = parts.cells[i];
    const auto [vcpu, memory] = cell.physical();
    cell.free_vcpu_milli = std::min(cell.free_vcpu_milli, static_cast<int32_t>(vcpu));
    cell.free_memory_mib = std::min(cell.free_memory_mib, static_cast<int32_t>(memory));
  }
  return CheckParts(parts, demand);
}

bool AllowsDomain(const RuleView& rule, uint32_t domain) {
  return domain != NodePartition::kNoDomain &&
         (rule.rule.kind != GroupRuleKind::kTogether || rule.counts.occupied().empty() ||
          rule.counts.at(domain) > 0);
}

}  // namespace

std::vector<Misfit> CheckAllRows(const Ledger& ledger, const Claim& claim) {
  std::vector<RuleView> rules;
  ledger.ForEachRule(claim, [&](const RuleView& rule) {
    if (rule.rule.required) rules.push_back(rule);
  });
  std::vector<Misfit> reasons(ledger.fleet().rows());
  const auto violates_group = [&](size_t row) {
    if (reasons[row] == Misfit::kNone) reasons[row] = Misfit::kGroup;
  };
  std::vector<size_t> usable;
  for (size_t row = 0; row < reasons.size(); ++row) {
    reasons[row] = CheckAttributes(ledger, claim, row);
    if (reasons[row] != Misfit::kNone) continue;
    reasons[row] = CheckAmounts(ledger.fleet(), claim.demand, row);
    const auto allows = [&](const RuleView& rule) {
      return AllowsDomain(rule, rule.DomainOf(row));
    };
    std::ranges::all_of(rules, allows) ? usable.push_back(row) : violates_group(row);
  }
  for (const RuleView& rule : rules) {
    if (rule.rule.kind == GroupRuleKind::kTogether) continue;
    const auto members = [&](size_t row) -> uint64_t { return rule.counts.at(rule.DomainOf(row)); };
    uint64_t fewest = UINT32_MAX;
    for (const size_t row : usable) fewest = std::min(fewest, members(row));
    const uint64_t limit =
        rule.rule.kind == GroupRuleKind::kApart ? 1 : fewest + rule.rule.max_skew;
    for (const size_t row : usable) {
      if (members(row) >= limit) violates_group(row);
    }
  }
  return reasons;
}

}  // namespace blixard::scheduler
