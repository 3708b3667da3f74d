#include "scheduler/state/groups.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "scheduler/model/group_name.h"

namespace blixard::scheduler {

absl::Status ValidateRules(absl::string_view field, const std::vector<GroupRule>& rules) {
  if (rules.empty() || rules.size() > kMaxGroupRules) {
    return absl::InvalidArgumentError(
        absl::StrCat(field, ": want 1 to ", kMaxGroupRules, ", got ", rules.size()));
  }
  for (size_t i = 0; i < rules.size(); ++i) {
    const GroupRule& rule = rules[i];
    const std::string place = absl::StrCat(field, "[", i, "]");
    if (rule.kind < GroupRuleKind::kTogether || rule.kind > GroupRuleKind::kSpread) {
      return absl::InvalidArgumentError(
          absl::StrCat(place, ".kind: unknown value ", static_cast<int>(rule.kind)));
    }
    if (rule.max_skew == 0) {
      return absl::InvalidArgumentError(absl::StrCat(place, ".max_skew: want 1 or more, got 0"));
    }
    if (rule.key.empty()) continue;
    absl::Status key = ValidateExpression(place, {.key = rule.key, .op = LabelOperator::kExists});
    if (!key.ok()) return key;
  }
  return absl::OkStatus();
}

absl::StatusOr<GroupTable::GroupId> GroupTable::Define(const Fleet& fleet, absl::string_view name,
                                                       std::vector<GroupRule> rules) {
  absl::Status status = ValidateGroupName(name);
  status.Update(ValidateRules("rules", rules));
  if (!status.ok()) return status;
  if (by_name_.contains(name)) {
    return absl::AlreadyExistsError(absl::StrCat("group \"", name, "\" already exists"));
  }
  if (groups_.size() >= kMaxGroups && numbers_.size() >= kMaxGroups) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "cannot add group \"", name, "\": the limit of ", kMaxGroups, " groups is reached"));
  }
  return Insert(fleet, name, std::move(rules));
}

GroupTable::GroupId GroupTable::Insert(const Fleet& fleet, absl::string_view name,
                                       std::vector<GroupRule> rules) {
  const uint32_t index = numbers_.TakeLowest();
  if (index >= groups_.size()) groups_.resize(index + 1);
  Group& group = groups_[index];
  group = {.name = std::string(name)};
  AddRules(fleet, GroupId{index}, std::move(rules));
  by_name_.emplace(group.name, index);
  return GroupId{index};
}

absl::Status GroupTable::SetRules(const Fleet& fleet, absl::string_view name,
                                  std::vector<GroupRule> rules) {
  absl::Status status = ValidateGroupName(name);
  status.Update(ValidateRules("rules", rules));
  if (!status.ok()) return status;
  const absl::StatusOr<GroupId> id = Find(name);
  if (!id.ok()) return id.status();
  Group& group = groups_[Index(*id)];
  const std::vector<Rule> before = std::exchange(group.rules, {});
  AddRules(fleet, *id, std::move(rules));
  ReleaseTopologies(group, before);
  for (const auto& [row, members] : group.nodes) {
    CountInDomains(group, row, static_cast<int32_t>(members));
  }
  return absl::OkStatus();
}

void GroupTable::AddRules(const Fleet& fleet, GroupId id, std::vector<GroupRule> rules) {
  Group& group = groups_[Index(id)];
  for (GroupRule& rule : rules) {
    const size_t topology = rule.key.empty() ? 0 : UseTopology(fleet, rule.key);
    group.rules.push_back(
        {.rule = std::move(rule),
         .topology = topology,
         .number = static_cast<uint32_t>(Index(id) * kMaxGroupRules + group.rules.size()),
         .serial = ++last_serial_});
  }
}

void GroupTable::ReleaseTopologies(const Group& group, const std::vector<Rule>& rules) {
  for (const Rule& rule : rules) {
    for (const auto& [domain, members] : rule.members.occupied())
      CountAffinityGroup(rule, domain, -1);
    if (rule.rule.key.empty()) continue;
    Topology& topology = topologies_[rule.topology];
    // Implicit groups come and go with single VMs, and rebuilding their topologies is O(nodes).
    if (--topology.rules == 0 && !group.is_own) topology = Topology{};
  }
}

void GroupTable::Erase(GroupId id) {
  Group& group = groups_[Index(id)];
  by_name_.erase(group.name);
  ReleaseTopologies(group, group.rules);
  group = Group{};
  numbers_.Release(static_cast<uint32_t>(id));
}

absl::Status GroupTable::Remove(absl::string_view name) {
  const absl::StatusOr<GroupId> group = Find(name);
  if (!group.ok()) return group.status();
  if (members(*group) > 0) {
    return absl::FailedPreconditionError(absl::StrCat(
        "cannot remove group \"", name, "\" while it has ", members(*group), " members"));
  }
  Erase(*group);
  return absl::OkStatus();
}

void GroupTable::DropIfEmpty(GroupId id) {
  const Group& group = groups_[Index(id)];
  if (group.is_own && group.members == 0) Erase(id);
}

absl::StatusOr<GroupTable::GroupId> GroupTable::Find(absl::string_view name) const {
  const auto found = by_name_.find(name);
  if (found == by_name_.end())
    return absl::NotFoundError(absl::StrCat("group \"", name, "\" not found"));
  return GroupId{found->second};
}

std::vector<GroupTable::GroupId> GroupTable::List(NodeId node) const {
  std::vector<GroupId> ids;
  if (node == kNoNode) {
    for (const auto& [name, index] : by_name_) ids.push_back(GroupId{index});
  } else if (const size_t row = Fleet::RowOf(node); row < groups_on_row_.size()) {
    ids.assign(groups_on_row_[row].begin(), groups_on_row_[row].end());
  }
  std::erase_if(ids, [&](GroupId id) { return groups_[Index(id)].is_own; });
  std::ranges::sort(ids, {}, [&](GroupId id) { return name(id); });
  return ids;
}

std::vector<NodeId> GroupTable::MemberNodes(GroupId group) const {
  std::vector<NodeId> nodes;
  for (const auto& [row, members] : members_by_row(group)) nodes.push_back(Fleet::IdOfRow(row));
  std::ranges::sort(nodes);
  return nodes;
}

float GroupTable::Judge(GroupId id, size_t row) const {
  const Group& group = groups_[Index(id)];
  float penalty = 0;
  for (const Rule& rule : group.rules) penalty += JudgeRule(rule, row);
  return penalty;
}

float GroupTable::JudgeRule(const Rule& rule, size_t row) const {
  const uint32_t domain = DomainOf(rule, row);
  const float broken = rule.rule.required ? kForbidden : 1.0F;
  if (domain == kNoDomain) return broken;  // nobody knows where that is
  const uint32_t here = rule.members.at(domain);
  switch (rule.rule.kind) {
    case GroupRuleKind::kTogether:
      return here > 0 || rule.members.occupied().empty() ? 0 : broken;
    case GroupRuleKind::kApart:
      return here == 0 ? 0 : broken * static_cast<float>(here);
    case GroupRuleKind::kSpread: {
      const uint32_t ahead = here + 1 - std::min(here + 1, Fewest(rule));
      return ahead <= rule.rule.max_skew ? 0 : broken * static_cast<float>(ahead);
    }
  }
  return 0;
}

uint32_t GroupTable::Fewest(const Rule& rule) const {
  return rule.members.Minimum(
      rule.rule.key.empty() ? nodes_ : topologies_[rule.topology].domains.domain_count());
}

GroupTable::RuleView GroupTable::rule(GroupId group, size_t position) const {
  const Rule& rule = groups_[Index(group)].rules[position];
  return {.rule = rule.rule,
          .counts = rule.members,
          .topology = rule.rule.key.empty() ? nullptr : &topologies_[rule.topology].domains,
          .number = rule.number,
          .serial = rule.serial};
}

void GroupTable::AddMember(GroupId id, NodeId node) {
  Group& group = groups_[Index(id)];
  ++group.members;
  groups_on_row_.resize(std::max(groups_on_row_.size(), Fleet::RowOf(node) + 1));
  if (++group.nodes[static_cast<uint32_t>(Fleet::RowOf(node))] == 1)
    groups_on_row_[Fleet::RowOf(node)].push_back(id);
  CountInDomains(group, Fleet::RowOf(node), 1);
}

void GroupTable::RemoveMember(GroupId id, NodeId node) {
  Group& group = groups_[Index(id)];
  const auto here = group.nodes.find(static_cast<uint32_t>(Fleet::RowOf(node)));
  CHECK(here != group.nodes.end()) << "group " << group.name << " has no member on node " << node;
  --group.members;
  if (--here->second == 0) {
    group.nodes.erase(here);
    auto& present = groups_on_row_[Fleet::RowOf(node)];
    present.erase(std::ranges::find(present, id));
  }
  CountInDomains(group, Fleet::RowOf(node), -1);
}

void GroupTable::AddNode(const Fleet& fleet, NodeId node) {
  ++nodes_;
  node_log_.Add(Fleet::RowOf(node));
  groups_on_row_.resize(std::max(groups_on_row_.size(), fleet.rows()));
  for (Topology& topology : topologies_) {
    if (!topology.key.view().empty()) EnterNode(fleet, Fleet::RowOf(node), topology);
  }
  CountNode(Fleet::RowOf(node), 1);
}

void GroupTable::RemoveNode(NodeId node) {
  --nodes_;
  node_log_.Add(Fleet::RowOf(node));
  CountNode(Fleet::RowOf(node), -1);
  for (Topology& topology : topologies_) {
    AssignDomain(Fleet::RowOf(node), std::nullopt, topology);
  }
}

void GroupTable::CountNode(size_t row, int32_t sign) {
  if (row >= groups_on_row_.size()) return;
  for (const GroupId id : groups_on_row_[row]) {
    Group& group = groups_[Index(id)];
    CountInDomains(
        group, row,
        sign * static_cast<int32_t>(group.nodes.find(static_cast<uint32_t>(row))->second));
  }
}

void GroupTable::CountInDomains(Group& group, size_t row, int32_t by) {
  for (Rule& rule : group.rules) {
    const uint32_t domain = DomainOf(rule, row);
    if (domain == kNoDomain) continue;
    const size_t occupied = rule.members.occupied().size();
    rule.members.Add(domain, by);
    if (rule.members.occupied().size() != occupied)
      CountAffinityGroup(rule, domain, by > 0 ? 1 : -1);
    member_log_.rules.Add(rule.number);
    member_log_.domains.Add(domain);
  }
}

size_t GroupTable::UseTopology(const Fleet& fleet, absl::string_view key) {
  auto found = std::find_if(topologies_.begin(), topologies_.end(),
                            [&](const Topology& topology) { return topology.key.view() == key; });
  if (found == topologies_.end()) {
    found = std::find_if(topologies_.begin(), topologies_.end(),
                         [](const Topology& topology) { return topology.key.view().empty(); });
    if (found == topologies_.end()) found = topologies_.emplace(topologies_.end());
    found->key = PooledName(key);
    found->serial = ++last_serial_;
    for (NodeId node = fleet.FirstNodeAtOrAfter(kNoNode); node != kNoNode;
         node = fleet.FirstNodeAtOrAfter(NodeId{static_cast<uint32_t>(node) + 1})) {
      EnterNode(fleet, Fleet::RowOf(node), *found);
    }
  }
  ++found->rules;
  return static_cast<size_t>(found - topologies_.begin());
}

void GroupTable::EnterNode(const Fleet& fleet, size_t row, Topology& topology) {
  AssignDomain(row, fleet.attributes(row).FindLabel(topology.key.view()), topology);
}

// The row either enters or leaves a domain, which shifts the claims of the groups there.
void GroupTable::AssignDomain(size_t row, std::optional<absl::string_view> value,
                              Topology& topology) {
  NodePartition& domains = topology.domains;
  const uint32_t domain = value ? domains.Find(*value) : domains.DomainOf(row);
  const uint32_t groups = domain == kNoDomain ? 0 : topology.affinity_groups[domain];
  if (groups > 0) headroom_.ClaimInDomain(domains.words(domain), {.count = groups}, -1);
  domains.Assign(row, value);
  if (groups > 0) headroom_.ClaimInDomain(domains.words(domain), {.count = groups}, 1);
  topology.affinity_groups.resize(domains.domain_end());
}

void GroupTable::CountAffinityGroup(const Rule& rule, uint32_t domain, int32_t sign) {
  if (rule.rule.kind != GroupRuleKind::kTogether || !rule.rule.required) return;
  if (rule.rule.key.empty()) return headroom_.ClaimNode(domain, sign);
  Topology& topology = topologies_[rule.topology];
  uint32_t& groups = topology.affinity_groups[domain];
  const uint32_t last = sign > 0 ? groups++ : --groups;
  headroom_.ClaimInDomain(topology.domains.words(domain), {.first = last, .count = 1}, sign);
}

GroupTable::TopologyView GroupTable::topology(const RuleView& rule) const {
  const Group& group = groups_[rule.number / kMaxGroupRules];
  const Topology& found = topologies_[group.rules[rule.number % kMaxGroupRules].topology];
  return {
      .domains = found.domains, .affinity_groups = found.affinity_groups, .serial = found.serial};
}

uint32_t GroupTable::DomainOf(const Rule& rule, size_t row) const {
  if (rule.rule.key.empty()) return static_cast<uint32_t>(row);
  return topologies_[rule.topology].domains.DomainOf(row);
}

}  // namespace blixard::scheduler
