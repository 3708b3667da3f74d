#include "rpc/cli/apply/live_fetch.h"

#include <set>
#include <string>

#include "absl/strings/string_view.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/listings.h"
#include "rpc/cli/operation/operation_runner.h"
#include "rpc/inventory/plan/usage.h"

namespace blixard::rpc {
namespace {

using manifest::LiveObjects;

// Keeps the VMs whose names are in `scope`, or all if that is null. The queue comes first, so that
// a VM that leaves it meanwhile is among the placed ones.
absl::Status FetchVms(const CommandContext& context, const std::string& tenant,
                      const manifest::Manifest* scope, LiveObjects& live) {
  std::set<absl::string_view> names;
  for (int i = 0; scope != nullptr && i < scope->vms_size(); ++i)
    names.insert(scope->vms(i).name());
  const auto add = [&](const auto& response) {
    for (const v1::Vm& vm : response.vms()) {
      if (scope == nullptr || names.contains(vm.name()))
        live.vms[{inventory::TenantOrDefault(vm.tenant()), vm.name()}] = manifest::Packed(vm);
    }
  };
  v1::ListPendingVmsRequest queue;
  if (!tenant.empty()) queue.set_tenant(tenant);
  queue.set_with_specs(true);
  auto pending = OperationCalls{context}.List(queue);
  if (!pending.ok()) return pending.status();
  add(*pending);
  for (auto vm = live.vms.begin(); vm != live.vms.end();) {
    const auto listed = vm++;
    if (listed->second.Unpack().has_needs()) continue;  // a large gang is listed without specs
    queue.set_tenant(listed->first.first);
    queue.set_name(listed->first.second);
    live.vms.erase(listed);
    auto named = OperationCalls{context}.Ask(queue);
    if (!named.ok()) return named.status();
    add(*named);
  }
  v1::ListVmsRequest placed;
  placed.set_page_size(kListPageSize);
  if (!tenant.empty()) placed.set_tenant(tenant);
  do {
    auto page = context.Ask(placed);
    if (!page.ok()) return page.status();
    add(*page);
    placed.set_page_token(page->next_page_token());
  } while (placed.page_token() != 0);
  return absl::OkStatus();
}

// The listing omits a tenant without VMs or a quota, but its first quota needs a precondition too.
absl::Status FetchUnlistedTenants(const CommandContext& context, const manifest::Manifest& scope,
                                  LiveObjects& live) {
  for (const manifest::Tenant& tenant : scope.tenants()) {
    if (!tenant.has_quota() || live.tenants.contains(tenant.name())) continue;
    v1::GetTenantRequest request;
    request.set_tenant(tenant.name());
    const auto found = context.Ask(request);
    if (!found.ok()) return found.status();
    live.tenants[tenant.name()] = found->tenant();
  }
  return absl::OkStatus();
}

absl::Status FetchNodes(const CommandContext& context, LiveObjects& live) {
  v1::ListNodesRequest request;
  request.set_page_size(kListPageSize);
  auto all = AskForAll(context, request);
  if (!all.ok()) return all.status();
  for (v1::Node& node : *all->mutable_nodes()) live.nodes[node.name()].Swap(&node);
  return absl::OkStatus();
}

absl::Status FetchDefinitions(const CommandContext& context, LiveObjects& live) {
  const auto settings = OperationCalls{context}.Ask(v1::GetSettingsRequest());
  if (!settings.ok()) return settings.status();
  live.settings = *settings;
  const auto policies = OperationCalls{context}.List(v1::ListPoliciesRequest());
  if (!policies.ok()) return policies.status();
  for (const v1::TenantLimits& limits : policies->limits()) live.limits[limits.tenant()] = limits;
  for (const v1::DisruptionBudget& budget : policies->budgets())
    live.budgets[{budget.tenant(), budget.group()}] = budget;
  live.knows_budgets = true;
  const auto tenants = ListAllTenants(context);
  if (!tenants.ok()) return tenants.status();
  for (const v1::Tenant& tenant : tenants->tenants()) live.tenants[tenant.name()] = tenant;
  const auto pools = ListAllPools(context, "");
  if (!pools.ok()) return pools.status();
  for (const v1::Pool& pool : pools->pools()) live.pools[pool.name()] = pool;
  live.knows_pools = true;
  return absl::OkStatus();
}

absl::Status FetchProblems(const CommandContext& context, LiveObjects& live) {
  const auto problems = OperationCalls{context}.Ask(v1::ListProblemsRequest());
  if (problems.ok()) live.problems = *problems;
  return absl::IsPermissionDenied(problems.status()) ? absl::OkStatus() : problems.status();
}

}  // namespace

absl::StatusOr<LiveObjects> FetchLiveObjects(const CommandContext& context,
                                             const manifest::ApplyOptions& options,
                                             const manifest::Manifest* scope) {
  const auto caller = context.Ask(v1::GetFeatureLevelRequest());
  if (!caller.ok()) return caller.status();
  LiveObjects live = {.is_tenant_role = caller->has_caller_tenant()};
  const bool needs_all = scope == nullptr || options.prune;
  absl::Status status = FetchDefinitions(context, live);
  // The role tenant may not read these, and needs none for its groups and VMs.
  if (absl::IsPermissionDenied(status) && !options.tenant.empty()) status = absl::OkStatus();
  if (status.ok() && options.tenant.empty() && (needs_all || !scope->nodes().empty()))
    status = FetchNodes(context, live);
  if (status.ok() && scope != nullptr && !scope->vms().empty())
    status = FetchProblems(context, live);
  if (status.ok() && (needs_all || !scope->vms().empty()))
    status = FetchVms(context, options.tenant, needs_all ? nullptr : scope, live);
  if (status.ok() && scope != nullptr) status = FetchUnlistedTenants(context, *scope, live);
  if (!status.ok()) return status;
  const auto groups = ListAllGroups(context, options.tenant);
  if (!groups.ok()) return groups.status();
  for (const v1::Group& group : groups->groups())
    live.groups[{group.tenant(), group.name()}] = group;
  return live;
}

}  // namespace blixard::rpc
