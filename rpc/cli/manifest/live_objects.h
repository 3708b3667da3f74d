// What a cluster has, and its export.
#ifndef BLIXARD_RPC_CLI_MANIFEST_LIVE_OBJECTS_H_
#define BLIXARD_RPC_CLI_MANIFEST_LIVE_OBJECTS_H_

#include <map>
#include <string>
#include <utility>

#include "rpc/cli/manifest/manifest.pb.h"
#include "rpc/cli/manifest/packed.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc::manifest {

struct LiveObjects {
  using Key = std::pair<std::string, std::string>;  // tenant and name

  // With the defaults for what is not set.
  v1::ClusterSettings EffectiveSettings() const;
  v1::TenantLimits DefaultLimits(const std::string& tenant) const;

  // These omit defaults. A tenant always exists.
  Tenant DescribeTenant(const std::string& name, const v1::TenantAmounts& quota,
                        const v1::TenantLimits& tenant_limits) const;
  Tenant DescribeTenant(const std::string& name) const;
  Group DescribeGroup(const v1::Group& group) const;

  bool is_tenant_role = false;  // of the caller
  v1::GetSettingsResponse settings{};
  std::map<std::string, v1::Node> nodes{};
  std::map<std::string, v1::Pool> pools{};
  bool knows_pools = false;  // a tenant may not list them
  std::map<std::string, v1::Tenant> tenants{};
  std::map<std::string, v1::TenantLimits> limits{};
  std::map<Key, v1::Group> groups{};  // a shared one has an empty tenant
  std::map<Key, v1::DisruptionBudget> budgets{};
  bool knows_budgets = false;           // a tenant may not list them
  std::map<Key, Packed<v1::Vm>> vms{};  // placed or pending; the default tenant is "default"
  v1::ListProblemsResponse problems{};  // empty if the caller may not list them
};

v1::ClusterSettings DefaultSettings();

// Everything, or only the groups and VMs of `tenant`.
Manifest Export(const LiveObjects& live, const std::string& tenant);

}  // namespace blixard::rpc::manifest

#endif  // BLIXARD_RPC_CLI_MANIFEST_LIVE_OBJECTS_H_
