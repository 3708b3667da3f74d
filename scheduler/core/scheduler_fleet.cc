// The methods of Scheduler that manage nodes, pools, groups, quotas and the failover reserve.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "scheduler/core/change_scope.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/core/scheduler_parts.h"
#include "scheduler/core/stored_values.h"
#include "scheduler/model/cpu_features.h"

namespace blixard::scheduler {

using stored_values::Type;

namespace {

NodeSpec KeepingCordon(const Fleet& fleet, NodeSpec node) {
  const NodeId id = fleet.Find(node.name);
  if (id != kNoNode && !node.cordoned.is_set()) node.cordoned = fleet.is_cordoned(id);
  return node;
}

}  // namespace

absl::StatusOr<NodeId> Scheduler::AddNode(const NodeSpec& node) {
  const Parts::ChangeScope change(*parts_, {Type::kSavedNode, node.name});
  return parts_->ledger->AddNode(node);
}

absl::Status Scheduler::UpdateNode(const NodeSpec& node) {
  const Parts::ChangeScope change(*parts_, {Type::kSavedNode, node.name});
  return parts_->ledger->UpdateNode(KeepingCordon(fleet(), node));
}

absl::Status Scheduler::ReconfigureNode(const NodeSpec& node) {
  const Parts::ChangeScope change(*parts_, {Type::kSavedNode, node.name});
  return parts_->ledger->ReconfigureNode(KeepingCordon(fleet(), node));
}

absl::Status Scheduler::RemoveNode(NodeId node) {
  if (absl::Status found = parts_->CheckExists(node); !found.ok()) return found;
  const Parts::ChangeScope change(*parts_, {Type::kSavedNode, fleet().name(node)});
  return parts_->ledger->RemoveNode(node);
}

std::vector<NodeId> Scheduler::ListNodes() const {
  std::vector<NodeId> nodes;
  nodes.reserve(fleet().size());
  for (size_t row = 0; row < fleet().rows(); ++row) {
    if (fleet().room(row).is_node()) nodes.push_back(Fleet::IdOfRow(row));
  }
  std::ranges::sort(nodes, {}, [&](NodeId node) { return fleet().name(node); });
  return nodes;
}

void Scheduler::SetCordoned(NodeId node, bool cordoned) {
  if (!fleet().Contains(node)) return;
  const Parts::ChangeScope change(*parts_, {Type::kSavedNode, fleet().name(node)});
  parts_->ledger->SetCordoned(node, cordoned);
}

absl::Status Scheduler::SetUnavailable(NodeId node, bool unavailable) {
  if (absl::Status found = parts_->CheckExists(node); !found.ok()) return found;
  const Parts::ChangeScope change(*parts_, {Type::kSavedNode, fleet().name(node)});
  parts_->ledger->SetUnavailable(node, unavailable);
  return absl::OkStatus();
}

absl::Status Scheduler::SetCpuFeatures(NodeId node, absl::Span<const std::string> features) {
  if (absl::Status found = parts_->CheckExists(node); !found.ok()) return found;
  const absl::StatusOr<std::string> joined = JoinCpuFeatures(features);
  if (!joined.ok()) return joined.status();
  const Parts::ChangeScope change(*parts_, {Type::kSavedNode, fleet().name(node)});
  parts_->ledger->SetCpuFeatures(node, *joined);
  return absl::OkStatus();
}

absl::Status Scheduler::SetPool(const PoolSpec& pool) {
  const Parts::ChangeScope change(*parts_, {Type::kPool, pool.name});
  return parts_->ledger->SetPool(pool);
}

absl::Status Scheduler::RemovePool(absl::string_view name) {
  const Parts::ChangeScope change(*parts_, {Type::kPool, name});
  return parts_->ledger->RemovePool(name);
}

absl::Status Scheduler::SetFailoverReserve(uint32_t percent) {
  if (percent > Fleet::kMaxFailoverReservePercent) {
    return absl::InvalidArgumentError(
        absl::StrCat("percent: want 0 to ", Fleet::kMaxFailoverReservePercent, ", got ", percent));
  }
  const Parts::ChangeScope change(*parts_, {Type::kSavedSettings});
  parts_->ledger->SetFailoverReserve(percent);
  return absl::OkStatus();
}

absl::Status Scheduler::SetQuota(absl::string_view tenant, TenantQuota quota) {
  const Parts::ChangeScope change(*parts_, {Type::kQuota, tenant});
  return parts_->ledger->SetQuota(tenant, std::move(quota));
}

absl::Status Scheduler::DefineGroup(absl::string_view name, std::vector<GroupRule> rules) {
  const Parts::ChangeScope change(*parts_, {Type::kGroup, name});
  return parts_->ledger->DefineGroup(name, std::move(rules));
}

absl::Status Scheduler::SetGroupRules(absl::string_view name, std::vector<GroupRule> rules) {
  const Parts::ChangeScope change(*parts_, {Type::kGroup, name});
  return parts_->ledger->SetGroupRules(name, std::move(rules));
}

absl::Status Scheduler::RemoveGroup(absl::string_view name) {
  const Parts::ChangeScope change(*parts_, {Type::kGroup, name});
  return parts_->ledger->RemoveGroup(name);
}

std::vector<RuleViolation> Scheduler::FindViolations() const {
  return scheduler::FindViolations(*parts_->ledger);
}

GroupSpec Scheduler::Parts::DescribeGroup(GroupTable::GroupId id) const {
  const GroupTable& table = ledger->groups();
  GroupSpec group = {.name = std::string(table.name(id))};
  for (size_t i = 0; i < table.rule_count(id); ++i) group.rules.push_back(table.rule(id, i).rule);
  return group;
}

std::vector<GroupSpec> Scheduler::ListGroups() const {
  std::vector<GroupSpec> groups;
  for (const GroupTable::GroupId id : parts_->ledger->groups().List())
    groups.push_back(parts_->DescribeGroup(id));
  return groups;
}

}  // namespace blixard::scheduler
