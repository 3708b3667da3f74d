// A group does not record which rule it came from. So each rule has three possible names, and its
// group is the one that most of its VMs are in. Without such VMs, the scopes of the existing
// members tell whether a group of the plain name belongs to another rule.
#include "rpc/inventory/plan/group_planner.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "rpc/inventory/plan/names.h"
#include "rpc/inventory/plan/usage.h"
#include "scheduler/state/ledger.h"

namespace blixard::rpc::inventory {
namespace {

const char* KindName(v1::GroupRule::Kind kind) {
  return kind == v1::GroupRule::APART ? "anti-affinity" : "affinity";
}

// An operator may have edited the group, so only the opposite kind on its own is a contradiction.
bool Contradicts(const v1::Group& group, v1::GroupRule::Kind kind) {
  const auto has = [&](v1::GroupRule::Kind wanted) {
    return absl::c_any_of(group.rules(), [&](const auto& rule) { return rule.kind() == wanted; });
  };
  return !has(kind) &&
         has(kind == v1::GroupRule::APART ? v1::GroupRule::TOGETHER : v1::GroupRule::APART);
}

}  // namespace

GroupPlanner::GroupPlanner(const ClusterView& cluster, Plan& plan) : plan_(plan) {
  for (const v1::Group& group : cluster.groups) existing_[{group.tenant(), group.name()}] = &group;
  for (const v1::Vm& vm : cluster.vms) {
    const auto scope = vm.labels().find(kRuleScopeLabel);
    if (scope == vm.labels().end()) continue;
    for (const std::string& group : vm.needs().groups())
      scopes_[{TenantOrDefault(vm.tenant()), group}].insert(scope->second);
  }
}

void GroupPlanner::AddRules(const Item& item, const std::string& tenant, const v1::Vm* vm) {
  for (const AffinityRule& source : item.rules) {
    const auto [entry, is_new] = rules_.try_emplace(KeyOf(tenant, source));
    Rule& rule = entry->second;
    if (is_new) {
      const std::string scoped =
          absl::StrCat(source.scope, source.scope.empty() ? "" : ".", source.name);
      rule.owner = TenantOrDefault(tenant);
      rule.source = source;
      rule.plain_name = DeriveName(source.name);
      rule.scoped_name = DeriveName(scoped);
      rule.hashed_name = WithHash(rule.plain_name, absl::StrCat(KindName(source.kind), scoped));
      if (!source.scope.empty() && FindGroup(rule, rule.plain_name) == nullptr)
        scopes_[{rule.owner, rule.plain_name}].insert(LabelValue(source.scope));
    }
    if (vm == nullptr) continue;
    for (const std::string& group : vm->needs().groups()) ++rule.members[group];
  }
}

void GroupPlanner::AssignGroups() {
  // Two passes, so that a new rule cannot take the group of an old one.
  for (const auto choose : {&GroupPlanner::CurrentGroup, &GroupPlanner::NewGroup}) {
    for (auto& [key, rule] : rules_) {
      if (rule.group.empty()) rule.group = (this->*choose)(rule);
      if (!rule.group.empty()) assigned_.emplace(rule.owner, rule.group);
    }
  }
}

std::vector<std::string> GroupPlanner::Join(Item& item, v1::Vm& vm) {
  std::vector<std::string> joined;
  std::set<std::string> wanted;
  for (const AffinityRule& source : item.rules)
    wanted.insert(rules_.at(KeyOf(vm.tenant(), source)).group);
  for (const AffinityRule& source : item.rules) {
    const Rule& rule = rules_.at(KeyOf(vm.tenant(), source));
    const auto& groups = vm.needs().groups();
    if (!wanted.contains(rule.plain_name) && absl::c_linear_search(groups, rule.plain_name)) {
      item.Warn(absl::StrCat("still in group ", rule.plain_name,
                             ", which belongs to another rule; see vm set --remove-group"));
    }
    if (absl::c_linear_search(groups, rule.group)) continue;
    if (groups.size() == scheduler::kMaxGroupsOfAVm) {
      item.Warn(absl::StrCat("dropped rule ", rule.group, " beyond the limit of ",
                             scheduler::kMaxGroupsOfAVm, " groups"));
    } else {
      EnsureExists(rule);
      vm.mutable_needs()->add_groups(rule.group);
      joined.push_back(rule.group);
    }
  }
  return joined;
}

GroupPlanner::RuleKey GroupPlanner::KeyOf(const std::string& tenant, const AffinityRule& rule) {
  return {TenantOrDefault(tenant), rule.scope, rule.name, rule.kind};
}

const v1::Group* GroupPlanner::FindGroup(const Rule& rule, const std::string& name) const {
  auto found = existing_.find({rule.owner, name});
  if (found == existing_.end()) found = existing_.find({"", name});
  return found != existing_.end() ? found->second : nullptr;
}

bool GroupPlanner::IsAvailable(const Rule& rule, const std::string& name) const {
  const v1::Group* const group = FindGroup(rule, name);
  return !assigned_.contains({rule.owner, name}) &&
         (group == nullptr || !Contradicts(*group, rule.source.kind));
}

bool GroupPlanner::HasOtherScope(const Rule& rule, const std::string& name) const {
  const auto found = scopes_.find({rule.owner, name});
  return !rule.source.scope.empty() && found != scopes_.end() &&
         found->second.size() > found->second.count(LabelValue(rule.source.scope));
}

// Empty if none of the rule's VMs is in a group that could be the rule's.
std::string GroupPlanner::CurrentGroup(const Rule& rule) const {
  std::string best;
  size_t most = 0;
  for (const std::string* const name : {&rule.hashed_name, &rule.scoped_name, &rule.plain_name}) {
    const auto found = rule.members.find(*name);
    if (found == rule.members.end() || found->second <= most || !IsAvailable(rule, *name)) continue;
    best = *name;
    most = found->second;
  }
  return best;
}

std::string GroupPlanner::NewGroup(const Rule& rule) const {
  if (FindGroup(rule, rule.hashed_name) != nullptr) return rule.hashed_name;
  const bool needs_scope =
      FindGroup(rule, rule.scoped_name) != nullptr || HasOtherScope(rule, rule.plain_name);
  const std::string& name = needs_scope ? rule.scoped_name : rule.plain_name;
  return IsAvailable(rule, name) && !HasOtherScope(rule, name) ? name : rule.hashed_name;
}

void GroupPlanner::EnsureExists(const Rule& rule) {
  if (FindGroup(rule, rule.group) != nullptr || !created_.emplace(rule.owner, rule.group).second)
    return;
  v1::CreateGroupRequest request;
  request.set_tenant(rule.owner);
  request.set_name(rule.group);
  request.add_rules()->set_kind(rule.source.kind);
  plan_.changes.push_back(
      {.stage = Stage::kCreateGroup,
       .text = absl::StrCat("create group ", rule.group, ": ", KindName(rule.source.kind)),
       .requests = {std::move(request)}});
  plan_.warnings.Add("assumed that rules are enabled and required, and made them groups",
                     rule.group);
}

}  // namespace blixard::rpc::inventory
