#include "rpc/inventory/plan/vm_needs.h"

#include <algorithm>
#include <cstddef>
#include <map>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "rpc/inventory/plan/names.h"
#include "rpc/inventory/plan/usage.h"
#include "rpc/inventory/readers/record.h"
#include "rpc/service/specs.h"
#include "scheduler/core/ledger.h"
#include "scheduler/core/node_spec.h"
#include "scheduler/replicated/format/spec_codec.h"

namespace blixard::rpc::inventory {
namespace {

// Leaves the rest of a spec to devices, groups and labels.
constexpr size_t kMaxConstraintBytes = scheduler::kMaxSpecBytes / 2;

bool HasResource(const v1::Node& node, const std::string& name) {
  const auto& others = node.traits().others();
  return std::any_of(others.begin(), others.end(),
                     [&](const auto& other) { return other.name() == name; });
}

v1::VmNeeds ConstraintsOf(Item& item, uint32_t level) {
  v1::VmNeeds needs = item.needs;
  if (level < kPatchLevel && !needs.alternatives().empty()) {
    item.Warn("dropped a node affinity with several terms, which needs feature level 3");
    needs.clear_alternatives();
  }
  for (v1::Toleration& toleration : *needs.mutable_tolerations()) {
    if (level >= kPatchLevel || toleration.effect() == v1::Toleration::ANY_EFFECT) continue;
    item.Warn("dropped the effects of tolerations, which need feature level 3");
    toleration.clear_effect();
  }
  const absl::Status valid = scheduler::ValidateNeeds(ToNeeds(SizeOf(item, {}), needs));
  if (valid.ok() && needs.ByteSizeLong() <= kMaxConstraintBytes) return needs;
  item.Warn(absl::StrCat("dropped selectors and tolerations (",
                         valid.ok() ? "too large" : valid.message(), ")"));
  return {};
}

void AddGpus(Item& item, const v1::Node* node, v1::VmNeeds& needs) {
  uint64_t count = 0;
  for (const auto& entry : item.gpus) count += entry.second;
  const uint64_t present = node != nullptr ? CountGpus(*node, "") : scheduler::kMaxDevices;
  if (count > present) item.Warn("dropped GPUs that the node does not have");
  count = std::min(count, present);
  if (count == 0) return;
  needs.mutable_gpus()->set_count(count);
  const std::string& source_model = item.gpus.rbegin()->first;
  if (source_model.empty()) return;
  const std::string model = DeriveName(source_model);
  if (item.gpus.size() == 1 && (node == nullptr || CountGpus(*node, model) >= count)) {
    needs.mutable_gpus()->add_models(model);
  } else {
    item.Warn(absl::StrCat("counted GPU model ", model, " as any model"));
  }
}

}  // namespace

v1::VmNeeds NeedsOf(Item& item, const v1::Node* node, uint32_t level) {
  v1::VmNeeds needs = ConstraintsOf(item, level);
  AddGpus(item, node, needs);
  for (const auto& [name, amount] : item.extended_resources) {
    if (node == nullptr || !HasResource(*node, name)) {
      item.Warn(
          absl::StrCat("dropped device ", Quoted(name), ", which the node is not known to have"));
      continue;
    }
    v1::NamedAmount& other = *needs.add_others();
    other.set_name(name);
    other.set_amount(amount);
  }
  return needs;
}

std::vector<v1::LabelExpression> BoundariesOf(Item& item, const v1::Node* node) {
  std::vector<v1::LabelExpression> selector;
  for (const std::string& key : item.boundaries) {
    const auto stated = std::ranges::find(item.labels, key, &LabelList::value_type::first);
    std::string value =
        node == nullptr && stated != item.labels.end() ? LabelValue(stated->second) : "";
    if (node != nullptr && node->traits().labels().contains(key))
      value = node->traits().labels().at(key);
    if (!value.empty()) {
      selector.emplace_back().set_key(key);
      selector.back().add_values(value);
    } else if (stated != item.labels.end()) {
      item.Warn(absl::StrCat("may move to another ", key, ", because the node has no such label"));
    } else if (node != nullptr &&
               !selector.empty()) {  // e.g. a host in a datacenter but no cluster
      selector.emplace_back().set_key(key);
      selector.back().set_op(v1::LabelExpression::DOES_NOT_EXIST);
    }
  }
  return selector;
}

bool CanHost(const v1::Node& node, const v1::VmNeeds& needs) {
  uint32_t gpus = needs.gpus().models().empty() ? CountGpus(node, "") : 0;
  for (const std::string& model : needs.gpus().models()) gpus += CountGpus(node, model);
  return gpus >= needs.gpus().count() &&
         std::max<uint32_t>(node.traits().cells_size(), 1) >= needs.cells() &&
         std::all_of(needs.others().begin(), needs.others().end(),
                     [&](const auto& other) { return HasResource(node, other.name()); });
}

void QualifyAmbiguousRules(std::vector<Item>& items) {
  std::map<std::string, std::set<std::string>> scopes;
  for (const Item& item : items) {
    for (const AffinityRule& rule : item.rules) {
      if (!rule.scope.empty()) scopes[rule.name].insert(rule.scope);
    }
  }
  for (Item& item : items) {
    for (AffinityRule& rule : item.rules) {
      if (!rule.scope.empty() && scopes.at(rule.name).size() > 1)
        rule.name = absl::StrCat(rule.scope, ".", rule.name);
    }
  }
}

GroupPlanner::GroupPlanner(const ClusterView& cluster, Plan& plan)
    : level_(cluster.level), plan_(plan) {
  for (const v1::Group& group : cluster.groups) groups_.emplace(group.tenant(), group.name());
}

std::vector<std::string> GroupPlanner::Join(Item& item, v1::Vm& vm) {
  std::vector<std::string> joined;
  for (const AffinityRule& rule : item.rules) {
    const std::string name = DeriveName(rule.name);
    const auto& groups = vm.needs().groups();
    if (std::count(groups.begin(), groups.end(), name) > 0) continue;
    if (groups.size() == scheduler::kMaxGroupsOfAVm) {
      item.Warn(absl::StrCat("dropped rule ", name, " beyond the limit of ",
                             scheduler::kMaxGroupsOfAVm, " groups"));
    } else if (vm.vm_id() != 0 && level_ < kPatchLevel) {
      item.Warn(
          absl::StrCat("dropped rule ", name, "; joining a group later needs feature level 3"));
    } else {
      EnsureExists(TenantOrDefault(vm.tenant()), name, rule.kind);
      vm.mutable_needs()->add_groups(name);
      joined.push_back(name);
    }
  }
  return joined;
}

void GroupPlanner::EnsureExists(const std::string& tenant, const std::string& name,
                                v1::GroupRule::Kind kind) {
  const std::string owner = level_ >= kPatchLevel ? tenant : "";
  if (groups_.contains({"", name}) || !groups_.emplace(owner, name).second) return;
  const auto with_rule = [&](auto request) -> Request {
    request.set_name(name);
    request.add_rules()->set_kind(kind);
    return request;
  };
  v1::CreateGroupRequest owned;
  owned.set_tenant(owner);
  plan_.changes.push_back(
      {.stage = Stage::kCreateGroup,
       .text = absl::StrCat("create group ", name, ": ",
                            kind == v1::GroupRule::APART ? "anti-affinity" : "affinity"),
       .requests = {owner.empty() ? with_rule(v1::SetGroupRequest()) : with_rule(owned)}});
  plan_.warnings.Add("assumed that rules are enabled and required, and made them groups", name);
}

}  // namespace blixard::rpc::inventory
