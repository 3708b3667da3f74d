#include "scheduler/state/rule_violations.h"

#include <algorithm>
#include <iterator>
#include <tuple>

#include "scheduler/model/group_name.h"
#include "scheduler/model/labels.h"
#include "scheduler/state/profiles.h"

namespace blixard::scheduler {
namespace {

using GroupId = GroupTable::GroupId;
using RuleView = GroupTable::RuleView;

constexpr uint32_t kNoDomain = NodePartition::kNoDomain;

bool IsKnownUsable(const Ledger& ledger, GroupId group, size_t row) {
  const GroupTable& groups = ledger.groups();
  const NodeRoom& room = ledger.fleet().room(row);
  if (!room.is_node() || room.cordoned) return false;
  for (size_t i = 0; i < groups.rule_count(group); ++i) {
    const RuleView rule = groups.rule(group, i);
    if (!rule.rule.required) continue;
    const uint32_t domain = rule.DomainOf(row);
    if (domain == kNoDomain) return false;
    if (rule.rule.kind == GroupRuleKind::kTogether && rule.counts.at(domain) == 0) return false;
  }
  if (groups.members_by_row(group).contains(static_cast<uint32_t>(row))) return true;
  const ProfileView node = ledger.fleet().attributes(row);
  return !groups.has_selectors(group) && node.CountUntolerated({}, TaintEffect::kNoSchedule) == 0 &&
         node.AdmitsTenant(SplitGroupName(groups.name(group)).tenant);
}

uint32_t SpreadLimit(const Ledger& ledger, GroupId group, const RuleView& rule) {
  const Fleet& fleet = ledger.fleet();
  const uint32_t floor =
      rule.counts.Minimum(rule.topology ? rule.topology->domain_count() : fleet.size());
  const uint32_t most = rule.counts.NextCountBelow(UINT32_MAX);
  if (most - floor <= rule.rule.max_skew) return most;
  uint32_t fewest = most;
  for (size_t row = 0; row < fleet.rows() && fewest > floor; ++row) {
    const uint32_t domain = rule.DomainOf(row);
    if (domain == kNoDomain || rule.counts.at(domain) >= fewest) continue;
    if (IsKnownUsable(ledger, group, row)) fewest = rule.counts.at(domain);
  }
  return fewest + rule.rule.max_skew;
}

std::string NodeName(const Fleet& fleet, size_t row) {
  return std::string(fleet.name(Fleet::IdOfRow(row)));
}

std::string DomainName(const Fleet& fleet, const RuleView& rule, uint32_t domain) {
  if (rule.topology == nullptr) return NodeName(fleet, domain);
  return std::string(
      fleet.attributes(rule.topology->FirstRow(domain)).FindLabel(rule.rule.key).value_or(""));
}

// Leaves `group` and `rule` of the results empty.
std::vector<RuleViolation> CheckRule(const Ledger& ledger, GroupId group, const RuleView& rule,
                                     absl::Span<const NodeId> held) {
  const Fleet& fleet = ledger.fleet();
  const GroupRuleKind kind = rule.rule.kind;
  uint32_t allowed = kind == GroupRuleKind::kApart ? 1 : 0;
  if (kind == GroupRuleKind::kSpread) allowed = SpreadLimit(ledger, group, rule);
  std::vector<RuleViolation> found;
  for (const auto& [domain, members] : rule.counts.occupied()) {
    if (members <= allowed) continue;
    found.push_back(
        {.domain = DomainName(fleet, rule, domain), .members = members, .allowed = allowed});
  }
  for (const auto& [row, members] : ledger.groups().members_by_row(group)) {
    if (rule.DomainOf(row) != kNoDomain) continue;
    const auto placed =
        static_cast<uint32_t>(members - std::ranges::count(held, Fleet::IdOfRow(row)));
    if (placed > 0)
      found.push_back({.domain = NodeName(fleet, row), .members = placed, .lacks_label = true});
  }
  std::ranges::sort(
      found, {}, [](const RuleViolation& each) { return std::tie(each.lacks_label, each.domain); });
  if (kind == GroupRuleKind::kTogether && !rule.counts.occupied().empty()) {
    found.erase(
        std::ranges::find(found, rule.counts.NextCountBelow(UINT32_MAX), &RuleViolation::members));
  }
  return found;
}

}  // namespace

std::vector<RuleViolation> FindViolations(const Ledger& ledger, GroupId group,
                                          absl::Span<const NodeId> held) {
  std::vector<RuleViolation> violations;
  for (size_t i = 0; i < ledger.groups().rule_count(group); ++i) {
    const RuleView booked = ledger.groups().rule(group, i);
    DomainCounts placed = held.empty() ? DomainCounts() : booked.counts;
    for (const NodeId node : held) {
      const uint32_t domain = booked.DomainOf(Fleet::RowOf(node));
      if (domain != kNoDomain) placed.Add(domain, -1);
    }
    const RuleView rule = {booked.rule, held.empty() ? booked.counts : placed, booked.topology,
                           booked.number, booked.serial};
    for (RuleViolation& violation : CheckRule(ledger, group, rule, held)) {
      violation.group = std::string(ledger.groups().name(group));
      violation.rule = rule.rule;
      violations.push_back(std::move(violation));
    }
  }
  return violations;
}

std::vector<RuleViolation> FindViolations(const Ledger& ledger, NodeId node) {
  std::vector<RuleViolation> violations;
  for (const GroupId group : ledger.groups().List(node)) {
    std::ranges::move(FindViolations(ledger, group), std::back_inserter(violations));
  }
  return violations;
}

}  // namespace blixard::scheduler
