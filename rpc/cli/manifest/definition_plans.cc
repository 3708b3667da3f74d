// Plans the settings, nodes, tenants, groups and pools of a manifest.
#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "rpc/cli/manifest/manifest_writer.h"
#include "rpc/cli/manifest/object_changes.h"
#include "rpc/cli/manifest/objects.h"
#include "rpc/cli/manifest/plan_builder.h"
#include "rpc/client/preconditions.h"
#include "scheduler/model/pool_spec.h"
#include "scheduler/replicated/planned/owned_groups.h"
#include "scheduler/state/fleet.h"
#include "scheduler/state/groups.h"
#include "scheduler/state/tenants.h"

namespace blixard::rpc::manifest {
namespace {

v1::Precondition PreconditionIn(const auto& objects, const auto& key) {
  if (const auto found = objects.find(key); found != objects.end())
    return PreconditionOf(found->second);
  v1::Precondition absent;
  absent.set_absent(true);
  return absent;
}

// Names the settings that the file omits and that are not the default, apart from the safeguards.
void WarnOfKeptSettings(PlanBuilder& builder, const v1::ClusterSettings& live,
                        const v1::ClusterSettings& stated) {
  v1::ClusterSettings defaults = DefaultSettings();
  defaults.set_load_aware_placement(live.balancer_mode() == v1::ClusterSettings::APPLY);
  defaults.set_mac_prefix(live.mac_prefix());
  defaults.set_failover_reserve_percent(live.failover_reserve_percent());
  const Attributes in_file = ListAttributes(stated);
  for (const Detail::Field& field : Compare(live, defaults).fields) {
    if (in_file.contains(field.path())) continue;
    builder.Warn(absl::StrCat("kept ", field.path(), " at ", field.before(),
                              ", since the file omits it; the default is ", field.after()));
  }
}

// Sends only what differs.
void PlanSettings(PlanBuilder& builder, const v1::ClusterSettings& stated) {
  builder.Begin(MakeDetail("settings", "", ""), &stated);
  const v1::GetSettingsResponse& read = builder.live.settings;
  const v1::ClusterSettings live = builder.live.EffectiveSettings();
  v1::UpdateSettingsRequest request;
  *request.mutable_precondition() = PreconditionOf(read);
  if (const auto reserve = live.failover_reserve_percent();
      reserve != 0 && reserve == stated.failover_reserve_percent()) {
    request.mutable_settings()->set_failover_reserve_percent(reserve);
    builder.AdoptSafeguard(read.failover_reserve_set_by(), request);
  }
  WarnOfKeptSettings(builder, live, stated);
  v1::ClusterSettings& wanted = *request.mutable_settings() = live;
  wanted.set_mac_prefix(0);
  wanted.set_failover_reserve_percent(0);
  wanted.MergeFrom(stated);
  if (live.mac_prefix() != 0 && wanted.mac_prefix() == 0 &&
      builder.KeepsSafeguard("mac_prefix", read.mac_prefix_set_by(), "cluster settings"))
    wanted.set_mac_prefix(live.mac_prefix());
  if (live.failover_reserve_percent() != 0 && wanted.failover_reserve_percent() == 0 &&
      builder.KeepsSafeguard("failover_reserve_percent", read.failover_reserve_set_by(),
                             "cluster settings"))
    wanted.set_failover_reserve_percent(live.failover_reserve_percent());
  Differences differences = Compare(live, wanted);
  // Its default follows the balancer's mode.
  if (differences.keys.contains("balancer_mode") && stated.has_load_aware_placement())
    differences.keys.insert("load_aware_placement");
  for (int i = 0; i < v1::ClusterSettings::descriptor()->field_count(); ++i) {
    const auto* const field = v1::ClusterSettings::descriptor()->field(i);
    if (!differences.keys.contains(std::string(field->name())))
      v1::ClusterSettings::GetReflection()->ClearField(&wanted, field);
  }
  if (differences.HasAny({"failover_reserve_percent", "max_pending", "mac_prefix",
                          "recovery_hold_seconds", "balancer_mode", "load_aware_placement",
                          "load_interval_seconds", "default_policy"}))
    builder.MarkEnabler();
  builder.Update(kSettings, differences, {request});
}

// Without this label, a fence or a rolling maintenance can end the quorum. It has no recorded
// author, so it stays unless the manifest gives the replica another host.
void KeepReplicaLabel(PlanBuilder& builder, const LabelMap& live, LabelMap& wanted) {
  const std::string key = "blixard/replica";
  if (!live.contains(key) || wanted.contains(key)) return;
  const auto is_new_host = [&](const Node& node) {
    return node.labels().contains(key) && node.labels().at(key) == live.at(key);
  };
  if (std::ranges::none_of(builder.files.manifest().nodes(), is_new_host) &&
      builder.KeepsSafeguard("the label " + key, "", "node set --remove-label"))
    wanted[key] = live.at(key);
}

void PlanNode(PlanBuilder& builder, const Node& stated) {
  builder.Begin(MakeDetail("node", "", stated.name()), &stated);
  v1::Node wanted = ToApi(stated).value();
  LabelMap& labels = *wanted.mutable_traits()->mutable_labels();
  if (!builder.live.nodes.contains(stated.name())) {
    labels[kOwnerLabel] = builder.owner;
    builder.Check(Validate(wanted));
    builder.MarkEnabler();
    return builder.Create(kDefinitions, FromApi(wanted), {CreateNode(wanted)});
  }
  const v1::Node& live = builder.live.nodes.at(stated.name());
  if (KeepReportedState(live, stated, wanted))
    builder.plan.warnings.Add(
        "kept the hardware that the agent reports, which differs from the file", stated.name());
  KeepReplicaLabel(builder, live.traits().labels(), labels);
  if (!live.traits().tenants().empty() && !builder.files.HasKey(stated, "reserved_for")) {
    *wanted.mutable_traits()->mutable_tenants() = live.traits().tenants();
    builder.Warn(absl::StrCat("kept reserved_for at ", absl::StrJoin(live.traits().tenants(), ", "),
                              ", since the file omits it; write [] to clear it"));
  }
  Differences differences = Compare(FromApi(live), FromApi(wanted));
  if (!differences.keys.empty()) builder.MarkEnabler();
  if (builder.PlanOwner(live.traits().labels(), labels, differences))
    wanted.set_manifest(builder.owner);
  builder.Check(Validate(wanted));
  std::vector<inventory::Request> requests = {UpdateNode(live, wanted)};
  inventory::AddPreconditions(PreconditionOf(live), requests);
  builder.Update(kDefinitions, differences, std::move(requests));
  const bool is_used = live.vms() > 0 || live.status().holds() > 0;
  if (is_used && differences.HasAny(
                     {"numa_cells", "cells", "gpus", "gpu_cells", "resources", "cell_resources"}))
    builder.Doubt(kDefinitions, "VMs or held capacity may use the hardware that changes");
}

void PlanTenant(PlanBuilder& builder, const Tenant& stated) {
  const LiveObjects& live = builder.live;
  const std::string& name = stated.name();
  builder.Begin(MakeDetail("tenant", "", name), &stated);
  v1::SetQuotaRequest set_quota;
  set_quota.set_tenant(name);
  *set_quota.mutable_quota() = ToApi(stated.quota()).value();
  if (live.tenants.contains(name))
    *set_quota.mutable_precondition() = PreconditionOf(live.tenants.at(name));
  v1::SetTenantLimitsRequest set_limits;
  *set_limits.mutable_precondition() = PreconditionIn(live.limits, name);
  v1::TenantLimits& limits = *set_limits.mutable_limits() = live.DefaultLimits(name);
  if (stated.has_max_priority()) limits.set_max_priority(stated.max_priority());
  if (stated.has_max_pending()) limits.set_max_pending(stated.max_pending());
  const Differences differences =
      Compare(live.DescribeTenant(name), live.DescribeTenant(name, set_quota.quota(), limits));
  if (!differences.keys.contains("max_priority")) limits.clear_max_priority();
  if (!differences.keys.contains("max_pending")) limits.clear_max_pending();
  std::vector<inventory::Request> requests;
  if (differences.keys.contains("quota")) requests.emplace_back(set_quota);
  if (limits.has_max_priority() || limits.has_max_pending()) requests.emplace_back(set_limits);
  if (!requests.empty()) builder.MarkEnabler(name);
  builder.Update(kDefinitions, differences, std::move(requests));
}

void NoteIfStrict(const v1::Group& group, ApplyPlan& plan) {
  const auto is_strict = [](const v1::GroupRule& rule) {
    return !rule.preferred() && rule.kind() != v1::GroupRule::SPREAD;
  };
  if (std::ranges::any_of(group.rules(), is_strict)) plan.strict_groups.insert(group.name());
}

void PlanGroup(PlanBuilder& builder, const Group& stated) {
  const LiveObjects& live = builder.live;
  const LiveObjects::Key key = {stated.tenant(), stated.name()};
  builder.Begin(MakeDetail("group", stated.tenant(), stated.name()), &stated);
  const v1::Group group = ToApi(stated).value();
  NoteIfStrict(group, builder.plan);
  Group wanted = FromApi(group);
  v1::SetDisruptionBudgetRequest set_budget;
  set_budget.mutable_budget()->set_group(stated.name());
  set_budget.mutable_budget()->set_tenant(stated.tenant());
  *set_budget.mutable_precondition() = PreconditionIn(live.budgets, key);
  if (stated.has_max_unavailable() && !live.knows_budgets) {
    builder.Warn("ignored max_unavailable, which the caller may not read");
  } else if (stated.has_max_unavailable()) {
    wanted.set_max_unavailable(stated.max_unavailable());
    set_budget.mutable_budget()->set_max_unavailable(stated.max_unavailable());
  } else if (live.groups.contains(key) && live.budgets.contains(key) &&
             builder.KeepsSafeguard("max_unavailable", live.budgets.at(key).set_by(),
                                    "group set --remove-max-unavailable")) {
    wanted.set_max_unavailable(live.budgets.at(key).max_unavailable());
  }
  std::vector<inventory::Request> requests;
  const auto send_rules = [&](auto request) {
    request.set_name(stated.name());
    request.set_tenant(stated.tenant());
    *request.mutable_rules() = group.rules();
    requests.emplace_back(std::move(request));
    builder.plan.changed_groups.insert(stated.name());
  };
  if (!live.groups.contains(key)) {
    send_rules(v1::CreateGroupRequest());
    if (wanted.has_max_unavailable()) requests.emplace_back(set_budget);
    return builder.Create(kDefinitions, wanted, std::move(requests));
  }
  const Differences differences = Compare(live.DescribeGroup(live.groups.at(key)), wanted);
  v1::PatchGroupRequest patch;
  *patch.mutable_precondition() = PreconditionOf(live.groups.at(key));
  patch.set_remove_all(true);
  if (differences.keys.contains("rules")) send_rules(patch);
  if (differences.keys.contains("max_unavailable")) {
    requests.emplace_back(set_budget);
  } else if (stated.has_max_unavailable() && live.budgets.contains(key)) {
    builder.AdoptSafeguard(live.budgets.at(key).set_by(), set_budget);
  }
  builder.Update(kDefinitions, differences, std::move(requests));
}

void PlanPool(PlanBuilder& builder, const Pool& stated) {
  builder.Begin(MakeDetail("pool", "", stated.name()), &stated);
  const v1::Pool wanted = ToApi(stated).value();
  v1::SetPoolRequest request;
  request.set_name(stated.name());
  *request.mutable_precondition() = PreconditionIn(builder.live.pools, stated.name());
  *request.mutable_selector()->mutable_expressions() = wanted.selector();
  wanted.has_capacity() ? request.set_capacity(wanted.capacity()) : request.set_unlimited(true);
  request.set_overcommit(wanted.overcommit());
  request.set_default_storage(wanted.default_storage());
  if (const auto live = builder.live.pools.find(stated.name()); live == builder.live.pools.end()) {
    builder.Create(kPools, FromApi(wanted), {request});
  } else {
    builder.Update(kPools, Compare(FromApi(live->second), FromApi(wanted)), {request},
                   wanted.default_storage() ? inventory::Stage::kGrow : inventory::Stage::kUpdate);
  }
  if (!builder.plan.phases[kPools].details.empty()) builder.MarkEnabler();
}

// Changes are sent concurrently, so any of those that add an object may be the one too many.
void DoubtBeyondLimits(PlanBuilder& builder) {
  const LiveObjects& live = builder.live;
  // The live tenants include all that get a quota, and each VM can add another.
  std::map<std::string, size_t> by_kind = {
      {"node", live.nodes.size()},
      {"tenant", live.tenants.size() + static_cast<size_t>(builder.files.manifest().vms_size())},
      {"group", live.groups.size()},
      {"pool", live.pools.size()}};
  const std::map<std::string, size_t> limits = {{"node", scheduler::Fleet::kMaxNodes},
                                                {"tenant", scheduler::kMaxTenants},
                                                {"group", scheduler::kMaxGroups},
                                                {"pool", scheduler::kMaxPools}};
  std::map<std::string, size_t> groups_by_tenant;
  for (const auto& [key, group] : live.groups) ++groups_by_tenant[key.first];
  for (const Phase id : {kDefinitions, kPools}) {
    PhasePlan& phase = builder.plan.phases[id];
    for (const Detail& change : phase.details) {
      if (change.action() != "create") continue;
      ++by_kind[change.kind()];
      if (change.kind() == "group") ++groups_by_tenant[change.tenant()];
    }
    for (size_t i = 0; i < phase.details.size(); ++i) {
      const Detail& change = phase.details[i];
      if (change.action() != "create" && change.kind() != "tenant") continue;
      const auto check = [&](const char* scope, size_t count, size_t limit) {
        if (count <= limit) return;
        phase.doubts.emplace(i, absl::StrCat("together they may exceed the ", scope, "'s limit of ",
                                             limit, " ", change.kind(), "s"));
      };
      check("cluster", by_kind[change.kind()], limits.at(change.kind()));
      if (!change.tenant().empty())
        check("tenant", groups_by_tenant[change.tenant()], scheduler::kMaxGroupsPerTenant);
    }
  }
}

}  // namespace

void PlanDefinitions(PlanBuilder& builder) {
  const Manifest& manifest = builder.files.manifest();
  if (manifest.has_settings()) PlanSettings(builder, manifest.settings());
  for (const Node& node : manifest.nodes()) PlanNode(builder, node);
  for (const Tenant& tenant : manifest.tenants()) PlanTenant(builder, tenant);
  for (const auto& [key, group] : builder.live.groups) NoteIfStrict(group, builder.plan);
  for (const Group& group : manifest.groups()) PlanGroup(builder, group);
  for (const Pool& pool : manifest.pools()) PlanPool(builder, pool);
  if (builder.options.dry_run) DoubtBeyondLimits(builder);
}

}  // namespace blixard::rpc::manifest
