#include "rpc/cli/group_command.h"

#include <fmt/format.h>

#include <cmath>
#include <iostream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/json.h"
#include "rpc/cli/label_words.h"
#include "rpc/cli/name_flag.h"
#include "rpc/cli/read_flags.h"
#include "rpc/cli/size_flag.h"
#include "rpc/replay/traces/amount.h"

namespace blixard::rpc {
namespace {

constexpr uint32_t kPageSize = 5000;
constexpr double kMaxQuotaGib = 1e12;
constexpr char kNodeKey[] = "node";  // stands for the nodes themselves

struct GroupFlags {
  std::string name;
  std::vector<std::string> together;
  std::vector<std::string> apart;
  std::vector<std::string> spread;
  bool preferred = false;
  ReadFlags reads;
};

absl::Status AddRules(const GroupFlags& flags, const std::vector<std::string>& words,
                      v1::GroupRule::Kind kind, v1::SetGroupRequest& request) {
  for (const std::string& word : words) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(word, absl::MaxSplits(':', 1));
    v1::GroupRule& rule = *request.add_rules();
    rule.set_kind(kind);
    if (parts.first != kNodeKey) rule.set_key(parts.first);
    rule.set_preferred(flags.preferred);
    if (parts.second.empty()) continue;
    uint32_t skew = 0;
    if (kind != v1::GroupRule::SPREAD || !absl::SimpleAtoi(parts.second, &skew) || skew == 0) {
      return absl::InvalidArgumentError(
          absl::StrCat("invalid group rule \"", word,
                       "\": use LABEL, or LABEL:MAX_SKEW with --spread and a skew of at least 1"));
    }
    rule.set_max_skew(skew);
  }
  return absl::OkStatus();
}

absl::Status SetGroup(const GroupFlags& flags, const CommandContext& context) {
  v1::SetGroupRequest request;
  request.set_name(flags.name);
  absl::Status valid = AddRules(flags, flags.together, v1::GroupRule::TOGETHER, request);
  valid.Update(AddRules(flags, flags.apart, v1::GroupRule::APART, request));
  valid.Update(AddRules(flags, flags.spread, v1::GroupRule::SPREAD, request));
  if (request.rules().empty()) {
    valid.Update(absl::InvalidArgumentError(
        "a group needs at least one rule: set --together, --apart or --spread"));
  }
  if (!valid.ok()) return valid;
  return AskAndPrint(context, request, [&](const v1::SetGroupResponse&) {
    return fmt::format("group {} added\n", flags.name);
  });
}

absl::Status RemoveGroup(const GroupFlags& flags, const CommandContext& context) {
  v1::SetGroupRequest request;
  request.set_name(flags.name);
  return AskAndPrint(context, request, [&](const v1::SetGroupResponse&) {
    return fmt::format("group {} removed\n", flags.name);
  });
}

std::string DescribeRule(const v1::GroupRule& rule) {
  const char* const kind = rule.kind() == v1::GroupRule::TOGETHER ? "affinity"
                           : rule.kind() == v1::GroupRule::APART  ? "anti-affinity"
                                                                  : "spread";
  std::string text = absl::StrCat(kind, " by ", rule.key().empty() ? kNodeKey : rule.key());
  if (rule.max_skew() > 1) absl::StrAppend(&text, ":", rule.max_skew());
  if (rule.preferred()) absl::StrAppend(&text, " (preferred)");
  return text;
}

// All pages in one, of what is listed by name.
template <class Request>
auto AskForAllByName(PlacementClient& client, Request request, const auto& last_name)
    -> absl::StatusOr<PlacementClient::ResponseTo<Request>> {
  PlacementClient::ResponseTo<Request> all;
  request.set_page_size(kPageSize);
  do {
    const auto page = client.Ask(request);
    if (!page.ok()) return page.status();
    all.MergeFrom(*page);
    all.set_more(page->more());
    if (all.more()) request.set_after(last_name(*page));
  } while (all.more());
  return all;
}

absl::Status ListGroups(const GroupFlags& flags, const CommandContext& context) {
  const absl::StatusOr<std::unique_ptr<PlacementClient>> client = context.Connect();
  if (!client.ok()) return client.status();
  v1::ListGroupsRequest request;
  request.set_consistency(flags.reads.consistency());
  const absl::StatusOr<v1::ListGroupsResponse> all =
      AskForAllByName(**client, request, [](const v1::ListGroupsResponse& page) {
        return page.groups(page.groups().size() - 1).name();
      });
  if (!all.ok()) return all.status();
  if (context.json()) {
    std::cout << ToJson(*all) << "\n";
    return absl::OkStatus();
  }
  std::cout << fmt::format("{:<24} {:>8}  {}\n", "name", "members", "rules");
  for (const v1::Group& group : all->groups()) {
    std::vector<std::string> rules;
    for (const v1::GroupRule& rule : group.rules()) rules.push_back(DescribeRule(rule));
    std::cout << fmt::format("{:<24} {:>8}  {}\n", group.name(), group.members(),
                             absl::StrJoin(rules, ", "));
  }
  return absl::OkStatus();
}

struct TenantFlags {
  std::string name;
  uint64_t vms = 0;
  double vcpu = 0;
  double memory_gib = 0;
  uint64_t disk_gib = 0;
  double gpus = 0;
  std::vector<std::string> resources;
  CLI::App* quota = nullptr;  // knows which flags were given
  ReadFlags reads;
};

absl::Status SetQuota(const TenantFlags& flags, const CommandContext& context) {
  v1::SetQuotaRequest request;
  request.set_tenant(flags.name);
  v1::TenantAmounts& quota = *request.mutable_quota();
  const auto units = [](double amount, double each) {
    return static_cast<uint64_t>(std::llround(amount * each));
  };
  const auto is_given = [&](const char* flag) { return flags.quota->count(flag) > 0; };
  if (is_given("--vms")) quota.set_vms(flags.vms);
  if (is_given("--vcpu")) quota.set_vcpu_milli(units(flags.vcpu, 1000));
  if (is_given("--memory-gib")) quota.set_memory_mib(units(flags.memory_gib, 1024));
  if (is_given("--disk-gib")) quota.set_disk_gib(flags.disk_gib);
  if (is_given("--gpus")) quota.set_gpu_milli(units(flags.gpus, 1000));
  for (const std::string& word : flags.resources) {
    const absl::StatusOr<v1::NamedAmount> amount = ParseAmount(word);
    if (!amount.ok()) return amount.status();
    (*quota.mutable_others())[amount->name()] = amount->amount();
  }
  return AskAndPrint(context, request, [&](const v1::SetQuotaResponse&) {
    return fmt::format("quota of tenant {} {}\n", flags.name,
                       quota.ByteSizeLong() == 0 ? "removed" : "set");
  });
}

// "12/100", or "12" without a bound.
std::string UsedOf(double used, double quota, bool is_bounded) {
  return is_bounded ? fmt::format("{:g}/{:g}", used, quota) : fmt::format("{:g}", used);
}

absl::Status ListTenants(const TenantFlags& flags, const CommandContext& context) {
  const absl::StatusOr<std::unique_ptr<PlacementClient>> client = context.Connect();
  if (!client.ok()) return client.status();
  v1::ListTenantsRequest request;
  request.set_consistency(flags.reads.consistency());
  const absl::StatusOr<v1::ListTenantsResponse> all =
      AskForAllByName(**client, request, [](const v1::ListTenantsResponse& page) {
        return page.tenants(page.tenants().size() - 1).name();
      });
  if (!all.ok()) return all.status();
  if (context.json()) {
    std::cout << ToJson(*all) << "\n";
    return absl::OkStatus();
  }
  std::cout << fmt::format("{:<24} {:>14} {:>16} {:>18} {:>16} {:>12}\n", "name", "VMs", "vCPU",
                           "memory GiB", "disk GiB", "GPUs");
  for (const v1::Tenant& tenant : all->tenants()) {
    const v1::TenantAmounts& used = tenant.used();
    const v1::TenantAmounts& quota = tenant.quota();
    const auto gib = [](uint64_t mib) { return static_cast<double>(mib) / 1024; };
    const auto whole = [](uint64_t milli) { return static_cast<double>(milli) / 1000; };
    const auto same = [](uint64_t amount) { return static_cast<double>(amount); };
    std::cout << fmt::format(
        "{:<24} {:>14} {:>16} {:>18} {:>16} {:>12}\n", tenant.name(),
        UsedOf(same(used.vms()), same(quota.vms()), quota.has_vms()),
        UsedOf(whole(used.vcpu_milli()), whole(quota.vcpu_milli()), quota.has_vcpu_milli()),
        UsedOf(gib(used.memory_mib()), gib(quota.memory_mib()), quota.has_memory_mib()),
        UsedOf(same(used.disk_gib()), same(quota.disk_gib()), quota.has_disk_gib()),
        UsedOf(whole(used.gpu_milli()), whole(quota.gpu_milli()), quota.has_gpu_milli()));
  }
  return absl::OkStatus();
}

}  // namespace

void AddGroupCommand(CLI::App& app, CommandContext& context) {
  auto flags = std::make_shared<GroupFlags>();
  CLI::App* const group = app.add_subcommand(
      "group", "Manage placement groups: affinity, anti-affinity and topology spread");
  group->require_subcommand(1);
  group->footer(
      "Examples:\n"
      "  blixardctl group add db --apart zone\n"
      "  blixardctl vm create db-1 --vcpu 2 --memory-gib 8 --group db\n\n"
      "Exit codes: 0 success; 1 rejected; 2 usage error; 3 cluster unavailable.");
  CLI::App* const add =
      group->add_subcommand("add", "Create a placement group; VMs join it with --group");
  AddName(*add, flags->name);
  const auto rules = [&](const char* flag, std::vector<std::string>& words, const char* help) {
    add->add_option(flag, words, help)->allow_extra_args(false);
  };
  rules("--together", flags->together,
        "Affinity: all members share one value of this node label (e.g. zone), or one \"node\". "
        "Repeatable");
  rules("--apart", flags->apart,
        "Anti-affinity: at most one member per value of this node label (e.g. rack), or per "
        "\"node\". Repeatable");
  rules("--spread", flags->spread,
        "Topology spread, LABEL[:MAX_SKEW], e.g. zone:2. Default skew: 1. Repeatable");
  add->add_flag("--preferred", flags->preferred,
                "Make the rules soft: violate them if no other node fits");
  add->footer(
      "Examples:\n"
      "  blixardctl group add db --apart zone\n"
      "  blixardctl group add web --spread zone --spread node:2");
  RunStep(*add, flags, context, SetGroup);
  CLI::App* const remove = group->add_subcommand("remove", "Remove an empty placement group");
  remove->footer("Example:\n  blixardctl group remove db");
  AddName(*remove, flags->name);
  RunStep(*remove, flags, context, RemoveGroup);
  CLI::App* const list = group->add_subcommand("list", "List placement groups and their rules");
  list->footer("Example:\n  blixardctl group list");
  flags->reads.AddTo(*list);
  RunStep(*list, flags, context, ListGroups);
}

void AddTenantCommand(CLI::App& app, CommandContext& context) {
  auto flags = std::make_shared<TenantFlags>();
  CLI::App* const tenant = app.add_subcommand("tenant", "Manage tenant quotas and show usage");
  tenant->require_subcommand(1);
  tenant->footer(
      "Examples:\n"
      "  blixardctl tenant quota blue --vms 100 --vcpu 400\n"
      "  blixardctl tenant list\n\n"
      "Exit codes: 0 success; 1 rejected; 2 usage error; 3 cluster unavailable.");
  CLI::App* const quota =
      tenant->add_subcommand("quota", "Set the quota of a tenant; existing VMs are not affected");
  flags->quota = quota;
  AddName(*quota, flags->name);
  quota->add_option("--vms", flags->vms, "Limit on the number of VMs");
  quota->add_option("--vcpu", flags->vcpu, "Limit on total vCPUs")->check(CLI::Range(0.0, 1e12));
  TakeSizes(quota->add_option("--memory-gib", flags->memory_gib,
                              "Limit on total memory, in GiB or with a unit, e.g. 512G or 2T"),
            {.unit_bytes = traces::kMib, .most_bytes = kMaxQuotaGib * traces::kGib})
      ->check(CLI::Range(0.0, kMaxQuotaGib));
  TakeSizes(quota->add_option("--disk-gib", flags->disk_gib,
                              "Limit on total disk, in GiB or with a unit, e.g. 10T"),
            {.unit_bytes = traces::kGib, .most_bytes = kMaxQuotaGib * traces::kGib});
  quota->add_option("--gpus", flags->gpus, "Limit on total GPUs")->check(CLI::Range(0.0, 1e12));
  quota
      ->add_option("--resource", flags->resources,
                   "Limit on an extended resource, NAME=AMOUNT, e.g. ports=100. Repeatable")
      ->allow_extra_args(false);
  quota->footer(
      "Replaces the whole quota: an omitted resource is unlimited, and omitting all of them "
      "removes the quota. VMs created without a tenant belong to the tenant \"default\".\n\n"
      "Example:\n"
      "  blixardctl tenant quota blue --vms 100 --vcpu 400 --memory-gib 1.5T");
  RunStep(*quota, flags, context, SetQuota);
  CLI::App* const list =
      tenant->add_subcommand("list", "List tenants with their usage and quota (used/limit)");
  list->footer("Example:\n  blixardctl tenant list");
  flags->reads.AddTo(*list);
  RunStep(*list, flags, context, ListTenants);
}

}  // namespace blixard::rpc
