#include "rpc/cli/manifest/live_objects.h"

#include <glog/logging.h>

#include <set>

#include "rpc/cli/manifest/objects.h"
#include "rpc/client/vm_name.h"
#include "scheduler/model/policies.h"
#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::rpc::manifest {

v1::ClusterSettings DefaultSettings() {
  v1::ClusterSettings settings;
  CHECK(settings.ParseFromString(scheduler::LifecycleTable().settings().SerializeAsString()));
  settings.set_mac_prefix(0);
  return settings;
}

v1::ClusterSettings LiveObjects::EffectiveSettings() const {
  v1::ClusterSettings all = DefaultSettings();
  all.MergeFrom(settings.settings());
  return all;
}

v1::TenantLimits LiveObjects::DefaultLimits(const std::string& tenant) const {
  const bool is_default = tenant == "default";
  const auto policy = scheduler::LifecycleTable().TenantPolicy(is_default ? "" : tenant);
  v1::TenantLimits defaults;
  defaults.set_tenant(tenant);
  defaults.set_max_priority(policy.max_priority());
  defaults.set_max_pending(is_default ? EffectiveSettings().max_pending() : policy.max_pending());
  return defaults;
}

Tenant LiveObjects::DescribeTenant(const std::string& name, const v1::TenantAmounts& quota,
                                   const v1::TenantLimits& tenant_limits) const {
  Tenant tenant;
  tenant.set_name(name);
  if (quota.ByteSizeLong() > 0) *tenant.mutable_quota() = FromApi(quota);
  const v1::TenantLimits defaults = DefaultLimits(name);
  if (tenant_limits.max_priority() != defaults.max_priority())
    tenant.set_max_priority(tenant_limits.max_priority());
  if (tenant_limits.max_pending() != defaults.max_pending())
    tenant.set_max_pending(tenant_limits.max_pending());
  return tenant;
}

Tenant LiveObjects::DescribeTenant(const std::string& name) const {
  return DescribeTenant(name,
                        tenants.contains(name) ? tenants.at(name).quota() : v1::TenantAmounts(),
                        limits.contains(name) ? limits.at(name) : DefaultLimits(name));
}

Group LiveObjects::DescribeGroup(const v1::Group& group) const {
  Group described = FromApi(group);
  if (const auto budget = budgets.find({group.tenant(), group.name()}); budget != budgets.end())
    described.set_max_unavailable(budget->second.max_unavailable());
  return described;
}

Manifest Export(const LiveObjects& live, const std::string& tenant) {
  Manifest manifest;
  if (tenant.empty()) {
    *manifest.mutable_settings() = live.EffectiveSettings();
    for (const auto& [name, node] : live.nodes) *manifest.add_nodes() = FromApi(node);
    for (const auto& [name, pool] : live.pools) *manifest.add_pools() = FromApi(pool);
    std::set<std::string> tenants;
    for (const auto& entry : live.tenants) tenants.insert(entry.first);
    for (const auto& entry : live.limits) tenants.insert(entry.first);
    for (const std::string& name : tenants) {
      const Tenant each = live.DescribeTenant(name);
      if (each.has_quota() || each.has_max_priority() || each.has_max_pending())
        *manifest.add_tenants() = each;
    }
  }
  for (const auto& [key, group] : live.groups) {
    if (tenant.empty() || key.first == tenant) *manifest.add_groups() = live.DescribeGroup(group);
  }
  for (const auto& [key, packed] : live.vms) {
    const v1::Vm vm = packed.Unpack();
    Vm& added = *manifest.add_vms() = FromApi(vm);
    // In a context with another tenant, the bare name would mean that tenant's VM.
    if (VmName(key.first, key.second) != key.second) added.set_tenant(key.first);
    if (vm.status().desired() == v1::VM_STATE_STOPPED) added.set_stopped(true);
    if (vm.status().observed() == v1::VM_STATE_PENDING) added.set_wait(true);
    if (vm.needs().lifetime_s() > 0) added.set_lifetime_s(vm.needs().lifetime_s());
    if (added.policy() == scheduler::kManualPolicy && !vm.node_name().empty())
      added.set_node(vm.node_name());
    if (vm.status().has_requested_node()) added.set_node(vm.status().requested_node());
    if (added.has_template_()) added.set_exported_id(vm.vm_id());
  }
  return manifest;
}

}  // namespace blixard::rpc::manifest
