#include "scheduler/state/ledger.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "scheduler/model/group_name.h"
#include "scheduler/model/policy_names.h"

namespace blixard::scheduler {
namespace {

// The tenant's VMs of one policy as a group, none of whose rules is required.
std::vector<GroupRule> RulesFor(Policy::Tenant tenant) {
  const GroupRuleKind kind =
      tenant == Policy::Tenant::kTogether ? GroupRuleKind::kTogether : GroupRuleKind::kSpread;
  std::vector<GroupRule> rules;
  for (const absl::string_view key : {kZoneLabel, kRackLabel}) {
    rules.push_back({.kind = kind, .key = std::string(key), .required = false});
  }
  if (kind == GroupRuleKind::kSpread) rules.push_back({.kind = kind, .required = false});
  return rules;
}

}  // namespace

absl::StatusOr<NodeId> Ledger::AddNode(const NodeSpec& node) {
  absl::StatusOr<NodeId> id = fleet_.AddNode(node);
  if (id.ok()) groups_.AddNode(fleet_, *id);
  return id;
}

// Runs `update`, and moves the node's group members to its new domains.
template <class Update>
absl::Status Ledger::Regroup(absl::string_view node, const Update& update) {
  const NodeId id = fleet_.Find(node);
  if (id == kNoNode) return update();
  const auto labels = [&] {
    return fleet_.profiles().version(fleet_.room(Fleet::RowOf(id)).profile);
  };
  const uint64_t before = labels();
  absl::Status status = update();
  if (labels() == before) return status;
  groups_.RemoveNode(id);
  groups_.AddNode(fleet_, id);
  return status;
}

absl::Status Ledger::UpdateNode(const NodeSpec& node) {
  return Regroup(node.name, [&] { return fleet_.UpdateNode(node); });
}

absl::Status Ledger::ReconfigureNode(const NodeSpec& node) {
  return Regroup(node.name, [&] { return fleet_.ReconfigureNode(node); });
}

absl::Status Ledger::RemoveNode(NodeId node) {
  absl::Status status = fleet_.RemoveNode(node);
  if (status.ok()) groups_.RemoveNode(node);
  return status;
}

absl::Status Ledger::RestoreNode(const NodeSpec& node, const Fleet::Place& place) {
  absl::Status status = fleet_.RestoreNode(node, place);
  if (status.ok()) groups_.AddNode(fleet_, place.id);
  return status;
}

absl::Status Ledger::SetQuota(absl::string_view tenant, TenantQuota quota) {
  if (absl::Status valid = ValidateQuota("quota", quota); !valid.ok()) return valid;
  const absl::StatusOr<TenantTable::TenantId> id = tenants_.FindOrAdd(tenant);
  if (!id.ok()) return id.status();
  tenants_.SetQuota(*id, std::move(quota));
  tenants_.DropIfIdle(*id);
  return absl::OkStatus();
}

absl::StatusOr<Claim> Ledger::Resolve(const VmRequest& request) {
  absl::StatusOr<Claim> claim = ResolveNames(request);
  if (claim.ok()) claim->demand = fleet_.Count(request.vm);
  return claim;
}

absl::StatusOr<Claim> Ledger::ResolveNames(const VmRequest& request) {
  if (request.groups.size() > kMaxGroupsOfAVm) {
    return absl::InvalidArgumentError(
        absl::StrCat("groups: want at most ", kMaxGroupsOfAVm, ", got ", request.groups.size()));
  }
  const Policy* policy = FindPolicy(request.vm.policy);
  if (policy == nullptr) {
    return UnknownPolicyError(request.vm.policy);
  }
  if (!request.vm.pools.empty() || !request.vm.storage_pool.empty()) {
    if (absl::Status found = fleet_.CheckPoolsExist(request.vm); !found.ok()) return found;
  }
  Claim claim = {.vm = &request.vm, .until = request.until};
  for (const std::string& name : request.groups) {
    const absl::string_view owner = SplitGroupName(name).tenant;
    if (!owner.empty() && TenantKey(owner) != TenantKey(request.tenant)) {
      return absl::NotFoundError(absl::StrCat("group \"", name, "\" not found"));
    }
    const absl::StatusOr<GroupTable::GroupId> group = groups_.Find(name);
    if (!group.ok()) return group.status();
    if (std::count(claim.groups.begin(), claim.groups.begin() + claim.group_count, *group) > 0) {
      return absl::InvalidArgumentError(absl::StrCat("groups: duplicate group \"", name, "\""));
    }
    claim.groups[claim.group_count++] = *group;
  }
  const absl::StatusOr<TenantTable::TenantId> tenant = tenants_.FindOrAdd(request.tenant);
  if (!tenant.ok()) return tenant.status();
  claim.tenant = *tenant;
  if (policy->tenant != Policy::Tenant::kIgnored) AddPolicyGroup(*policy, claim);
  return claim;
}

// Its name is none that users could give.
void Ledger::AddPolicyGroup(const Policy& policy, Claim& claim) {
  group_name_.clear();
  absl::StrAppend(&group_name_, tenants_.at(claim.tenant).name, "/", policy.name);
  claim.groups[claim.group_count++] =
      groups_.FindOrDefine(fleet_, group_name_, [&] { return RulesFor(policy.tenant); });
}

void Ledger::Drop(const Claim& claim) {
  for (size_t i = 0; i < claim.group_count; ++i) groups_.DropIfEmpty(claim.groups[i]);
  tenants_.DropIfIdle(claim.tenant);
}

Misfit Ledger::Check(const Claim& claim, NodeId node) const {
  const Misfit misfit = fleet_.Check(node, claim.demand);
  if (misfit != Misfit::kNone || claim.group_count == 0) return misfit;
  return GroupPenalty(claim, Fleet::RowOf(node)) == GroupTable::kForbidden ? Misfit::kGroup
                                                                           : Misfit::kNone;
}

Holding Ledger::Enter(const Claim& claim, NodeId node) {
  const Holding holding = fleet_.Reserve(node, claim.demand);
  Count(claim, holding);
  return holding;
}

Holding Ledger::Adopt(const Claim& claim, NodeId node) {
  const Holding holding = fleet_.Adopt(node, claim.demand);
  Count(claim, holding);
  return holding;
}

void Ledger::Restore(const Claim& claim, const Holding& holding) {
  fleet_.Restore(claim.demand, holding);
  Count(claim, holding);
}

// Reads only the demand, so that a transaction can undo a claim whose spec is gone.
void Ledger::CountForTenant(const Claim& claim, int64_t times) {
  if (!claim.counts_for_tenant) return;
  const Demand& demand = claim.demand;
  tenants_.Count(
      claim.tenant,
      TenantAmounts{.vms = 1,
                    .vcpu_milli = demand.resources.vcpu_milli,
                    .memory_mib = std::max(demand.resources.memory_mib, demand.huge_memory_mib),
                    .disk_gib = demand.resources.disk_gib + demand.pooled_disk_gib,
                    .device_thousandths = uint64_t{demand.devices} * demand.device_share},
      times);
  for (size_t i = 0; i + (demand.huge_memory_mib > 0) < demand.other_count; ++i) {
    const Demand::Other& other = demand.others[i];
    if (other.kind == Demand::kUnknownKind) continue;
    tenants_.CountOther(claim.tenant, fleet_.others_.name(other.kind), other.amount * times);
  }
}

void Ledger::CountPools(const Claim& claim, int32_t sign) {
  PoolTable::ForEachClaim(claim.demand, [&](PoolId id, uint64_t amount) {
    PoolTable::Pool& pool = fleet_.pools_.pools_[id];
    pool.claims += sign;
    if (claim.counts_for_pools) pool.used += sign * static_cast<int64_t>(amount);
  });
}

void Ledger::Count(const Claim& claim, const Holding& holding) {
  CountForTenant(claim, 1);
  NoteOnNode(claim, holding.node);
}

void Ledger::Uncount(const Claim& claim, const Holding& holding) {
  for (size_t i = 0; i < claim.group_count; ++i) {
    groups_.RemoveMember(claim.groups[i], holding.node);
    if (claim.demand.has_selector) groups_.CountSelectors(claim.groups[i], -1);
  }
  CountForTenant(claim, -1);
  if (claim.demand.uses_pools()) CountPools(claim, -1);
  fleet_.Release(claim.demand, holding);
  if (claim.until > 0) fleet_.ends_.Remove(Fleet::RowOf(holding.node), claim.until);
}

void Ledger::Leave(const Claim& claim, const Holding& holding) {
  Uncount(claim, holding);
  Drop(claim);
}

Ledger::Changed Ledger::Change(const Claim& from, const Holding& holding, const Claim& to) {
  Uncount(from, holding);
  Changed changed = {.misfit = Check(to, holding.node),
                     .excess = tenants_.FindExcess(to.tenant, *to.vm),
                     .holding = holding};
  if (changed.ok()) {
    changed.holding = Enter(to, holding.node);
  } else {
    Restore(from, holding);
  }
  Drop(from);
  Drop(to);
  return changed;
}

}  // namespace blixard::scheduler
