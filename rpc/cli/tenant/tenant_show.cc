#include "rpc/cli/tenant/tenant_show.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/listings.h"
#include "rpc/cli/read_flags.h"
#include "rpc/cli/text_output.h"
#include "rpc/cli/text_table.h"
#include "rpc/wording/placement_words.h"
#include "scheduler/state/tenants.h"

namespace blixard::rpc {
namespace {

struct TenantShowFlags {
  std::string name;
  ReadFlags reads;
};

// The usage and limit of one resource, in the units of the command line.
struct QuotaRow {
  std::string resource{};  // e.g. "memory GiB" or "resource ports"
  std::string used{};
  std::string limit{};  // empty: unlimited
};

// Returns VMs, vCPU, memory, disk and GPUs, then the extended resources by name.
std::vector<QuotaRow> QuotaRows(const v1::Tenant& tenant) {
  const v1::TenantAmounts& used = tenant.used();
  const v1::TenantAmounts& quota = tenant.quota();
  std::vector<QuotaRow> rows = {
      {"VMs", absl::StrCat(used.vms()), quota.has_vms() ? absl::StrCat(quota.vms()) : ""},
      {"vCPU", FormatMilli(used.vcpu_milli()),
       quota.has_vcpu_milli() ? FormatMilli(quota.vcpu_milli()) : ""},
      {"memory GiB", FormatGib(used.memory_mib()),
       quota.has_memory_mib() ? FormatGib(quota.memory_mib()) : ""},
      {"disk GiB", absl::StrCat(used.disk_gib()),
       quota.has_disk_gib() ? absl::StrCat(quota.disk_gib()) : ""},
      {"GPUs", FormatMilli(used.gpu_milli()),
       quota.has_gpu_milli() ? FormatMilli(quota.gpu_milli()) : ""}};
  std::map<std::string, uint64_t> others(used.others().begin(), used.others().end());
  for (const auto& limit : quota.others()) others.emplace(limit.first, 0);
  for (const auto& [name, amount] : others) {
    rows.push_back({"resource " + name, absl::StrCat(amount),
                    quota.others().contains(name) ? absl::StrCat(quota.others().at(name)) : ""});
  }
  return rows;
}

void PrintTenant(const v1::Tenant& tenant) {
  PrintField("name", tenant.name());
  PrintField("version", absl::StrCat(tenant.version()));
  for (const QuotaRow& row : QuotaRows(tenant)) {
    PrintField(row.resource, absl::StrCat(row.used, " used, ",
                                          row.limit.empty() ? "no limit" : "limit ", row.limit));
  }
}

absl::Status GetTenant(const TenantShowFlags& flags, const CommandContext& context) {
  std::string name = flags.name.empty() ? context.tenant : flags.name;
  if (name.empty()) name = std::string(scheduler::kDefaultTenant);
  const auto found = FindTenant(context, name, flags.reads.consistency());
  if (!found.ok()) return found.status();
  auto policies = ListShownPolicies(context, flags.reads.consistency());
  if (!policies.ok()) return policies.status();
  auto& all = *policies->listed.mutable_limits();
  const auto is_other = [&](const v1::TenantLimits& limits) { return limits.tenant() != name; };
  all.erase(std::remove_if(all.begin(), all.end(), is_other), all.end());
  if (context.json()) {
    PrintJsonWithPolicies(*found, *policies, "limits");
    return absl::OkStatus();
  }
  PrintTenant(found->tenant());
  for (const v1::TenantLimits& limits : all) {
    PrintField("max priority", absl::StrCat(limits.max_priority()));
    PrintField("max pending", absl::StrCat(limits.max_pending()));
  }
  return absl::OkStatus();
}

TextTable TabulateTenants(const v1::ListTenantsResponse& all) {
  std::vector<std::string> headings = {"name"};
  for (const QuotaRow& column : QuotaRows({})) headings.push_back(">" + column.resource);
  headings.emplace_back("other");
  TextTable table(headings);
  for (const v1::Tenant& tenant : all.tenants()) {
    std::vector<std::string> cells = {tenant.name()};
    std::string others;
    for (const QuotaRow& row : QuotaRows(tenant)) {
      const std::string cell = absl::StrCat(row.used, row.limit.empty() ? "" : "/", row.limit);
      if (cells.size() + 1 < headings.size()) {
        cells.push_back(cell);
      } else {
        absl::StrAppend(&others, others.empty() ? "" : ", ", row.resource, " ", cell);
      }
    }
    cells.push_back(others);
    table.Add(cells);
  }
  return table;
}

absl::Status ListTenants(const TenantShowFlags& flags, const CommandContext& context) {
  const auto all = ListAllTenants(context, flags.reads.consistency());
  if (!all.ok() || !context.json()) return PrintListing(context, all, TabulateTenants);
  const auto policies = ListShownPolicies(context, flags.reads.consistency());
  if (!policies.ok()) return policies.status();
  PrintJsonWithPolicies(*all, *policies, "limits");
  return absl::OkStatus();
}

}  // namespace

void AddTenantGet(CLI::App& tenant, CommandContext& context) {
  auto flags = std::make_shared<TenantShowFlags>();
  CLI::App& get = *tenant.add_subcommand(
      "get", "Show the usage and quota of a tenant; a tenant may read its own");
  get.add_option("name", flags->name, "Tenant name. Default: the context's tenant, or \"default\"");
  flags->reads.AddTo(get);
  get.footer(
      "With --output json, limits has its priority cap and queue limit, if they are set.\n\n"
      "Example:\n  blixardctl tenant get blue");
  RunStep(get, flags, context, GetTenant);
}

void AddTenantList(CLI::App& tenant, CommandContext& context) {
  auto flags = std::make_shared<TenantShowFlags>();
  CLI::App& list =
      *tenant.add_subcommand("list", "List tenants with their usage and quota (used/limit)");
  flags->reads.AddTo(list);
  list.footer(
      "With --output json, limits has the priority caps and queue limits that are set.\n\n"
      "Example:\n  blixardctl tenant list");
  RunStep(list, flags, context, ListTenants);
}

absl::StatusOr<v1::GetTenantResponse> FindTenant(const CommandContext& context,
                                                 const std::string& name,
                                                 v1::Consistency consistency) {
  v1::GetTenantRequest request;
  request.set_tenant(name);
  request.set_consistency(consistency);
  return context.Ask(request);
}

}  // namespace blixard::rpc
