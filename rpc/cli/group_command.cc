// blixardctl group: placement groups and their rules.
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/extra_writes.h"
#include "rpc/cli/group_rules.h"
#include "rpc/cli/list_flag.h"
#include "rpc/cli/listings.h"
#include "rpc/cli/patching.h"
#include "rpc/cli/read_flags.h"
#include "rpc/cli/targets.h"
#include "rpc/cli/text_output.h"
#include "rpc/cli/text_table.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/wording/label_words.h"
#include "rpc/wording/object_text.h"

namespace blixard::rpc {
namespace {

struct RuleFlags {
  std::vector<std::string> together;
  std::vector<std::string> apart;
  std::vector<std::string> spread;
  bool preferred = false;
};

struct GroupFlags {
  std::string name;
  std::string tenant;  // empty: shared
  RuleFlags rules;
  RuleFlags removed;
  std::optional<uint32_t> max_unavailable;
  bool remove_budget = false;
  ReadFlags reads;
};

absl::StatusOr<v1::GroupRule> ParseRule(v1::GroupRule::Kind kind, const std::string& word) {
  const std::pair<std::string, std::string> parts = absl::StrSplit(word, absl::MaxSplits(':', 1));
  v1::GroupRule rule;
  rule.set_kind(kind);
  if (parts.first != kNodeKey) rule.set_key(parts.first);
  if (parts.second.empty()) return rule;
  uint32_t skew = 0;
  if (kind != v1::GroupRule::SPREAD || !absl::SimpleAtoi(parts.second, &skew) || skew == 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("invalid group rule \"", word,
                     "\": use LABEL, or LABEL:MAX_SKEW with --spread and a skew of at least 1"));
  }
  rule.set_max_skew(skew);
  return rule;
}

absl::Status AddRules(const RuleFlags& flags, Repeated<v1::GroupRule>* rules) {
  for (const auto& [kind, words] : {std::pair(v1::GroupRule::TOGETHER, &flags.together),
                                    std::pair(v1::GroupRule::APART, &flags.apart),
                                    std::pair(v1::GroupRule::SPREAD, &flags.spread)}) {
    for (const std::string& word : *words) {
      absl::StatusOr<v1::GroupRule> rule = ParseRule(kind, word);
      if (!rule.ok()) return rule.status();
      rule->set_preferred(flags.preferred);
      *rules->Add() = *rule;
    }
  }
  return absl::OkStatus();
}

absl::Status WithTenantHint(const GroupFlags& flags, const absl::Status& status) {
  if (!absl::IsPermissionDenied(status) || !flags.tenant.empty()) return status;
  return absl::PermissionDeniedError(
      absl::StrCat(status.message(), "; for a tenant's own groups, set --tenant"));
}

template <class Request>
absl::Status Send(Request request, const char* result, const GroupFlags& flags,
                  const CommandContext& context) {
  request.set_name(flags.name);
  request.set_tenant(flags.tenant);
  return WithTenantHint(
      flags, PrintResponse(context, context.Ask(request), [&](const auto&) {
        PrintLine(fmt::format("group {} {}", GroupName(flags.tenant, flags.name), result));
      }));
}

absl::Status AddGroup(const GroupFlags& flags, const CommandContext& context) {
  v1::CreateGroupRequest request;
  if (absl::Status valid = AddRules(flags.rules, request.mutable_rules()); !valid.ok())
    return valid;
  if (request.rules().empty()) {
    return absl::InvalidArgumentError(
        "a group needs at least one rule: set --together, --apart or --spread");
  }
  return Send(request, "added", flags, context);
}

absl::Status RemoveGroup(const GroupFlags& flags, const CommandContext& context) {
  return Send(v1::DeleteGroupRequest(), "removed", flags, context);
}

ExtraWrites MakeExtraWrites(const GroupFlags& flags, const CommandContext& context) {
  ExtraWrites writes(context);
  if (!flags.max_unavailable && !flags.remove_budget) return writes;
  v1::SetDisruptionBudgetRequest request;
  request.mutable_budget()->set_group(flags.name);
  request.mutable_budget()->set_tenant(flags.tenant);
  if (flags.max_unavailable) request.mutable_budget()->set_max_unavailable(*flags.max_unavailable);
  writes.Add(flags.remove_budget ? "--remove-max-unavailable" : "--max-unavailable", request);
  return writes;
}

absl::Status Set(const GroupFlags& flags, const CommandContext& context) {
  v1::PatchGroupRequest patch;
  absl::Status valid = AddRules(flags.rules, patch.mutable_rules());
  valid.Update(AddRules(flags.removed, patch.mutable_remove_rules()));
  if (!valid.ok()) return valid;
  if (flags.rules.preferred && patch.rules().empty()) {
    return absl::InvalidArgumentError(
        "--preferred applies to the rules named by --together, --apart or --spread");
  }
  const ExtraWrites writes = MakeExtraWrites(flags, context);
  if (patch.ByteSizeLong() == 0 && writes.empty()) return NothingToChangeError();
  // Only a patch can check the group's version, even if it changes nothing.
  const bool has_patch = patch.ByteSizeLong() > 0 || context.precondition.version() != 0;
  patch.set_name(flags.name);
  patch.set_tenant(flags.tenant);
  const ExtraWrites::Patch send = [&] {
    return WithTenantHint(flags, context.Ask(patch).status());
  };
  return WarnOfViolations(context, flags.tenant, [&] {
    return PrintUpdated(context, writes.SendAfter(has_patch ? send : nullptr),
                        "group " + GroupName(flags.tenant, flags.name));
  });
}

TextTable TabulateGroups(const v1::ListGroupsResponse& all,
                         const v1::ListPoliciesResponse& policies) {
  std::map<std::string, std::optional<uint32_t>> budgets;
  for (const v1::DisruptionBudget& budget : policies.budgets())
    budgets[GroupName(budget.tenant(), budget.group())] = budget.max_unavailable();
  TextTable table({"name", ">members", "rules"});
  for (const v1::Group& group : all.groups()) {
    const std::string name = GroupName(group.tenant(), group.name());
    table.Add({name, absl::StrCat(group.members()), SummarizeGroup(group, budgets[name])});
  }
  return table;
}

void KeepBudgetsOf(const v1::ListGroupsResponse& shown, v1::ListPoliciesResponse& policies) {
  std::set<std::string> names;
  for (const v1::Group& group : shown.groups())
    names.insert(GroupName(group.tenant(), group.name()));
  const auto is_other = [&](const v1::DisruptionBudget& budget) {
    return !names.contains(GroupName(budget.tenant(), budget.group()));
  };
  auto& budgets = *policies.mutable_budgets();
  budgets.erase(std::remove_if(budgets.begin(), budgets.end(), is_other), budgets.end());
}

absl::Status PrintGroups(const GroupFlags& flags, const CommandContext& context,
                         const absl::StatusOr<v1::ListGroupsResponse>& groups) {
  if (!groups.ok()) return WithTenantHint(flags, groups.status());
  auto policies = ListShownPolicies(context, flags.reads.consistency());
  if (!policies.ok()) return policies.status();
  if (!context.json()) {
    return PrintListing(context, groups,
                        [&](const auto& all) { return TabulateGroups(all, policies->listed); });
  }
  KeepBudgetsOf(*groups, policies->listed);
  PrintJsonWithPolicies(*groups, *policies, "budgets");
  return absl::OkStatus();
}

absl::Status ListGroups(const GroupFlags& flags, const CommandContext& context) {
  const auto all = ListAllGroups(context, flags.tenant, flags.reads.consistency());
  return PrintGroups(flags, context, all);
}

absl::Status GetGroup(const GroupFlags& flags, const CommandContext& context) {
  const auto found = FindGroup(context, flags.tenant, flags.name, flags.reads.consistency());
  return PrintGroups(flags, context, found);
}

void PrintViolations(const v1::ListViolationsResponse& all) {
  if (all.violations().empty()) PrintLine("no rules are violated");
  for (const v1::Violation& violation : all.violations()) PrintLine(DescribeViolation(violation));
}

absl::Status ListViolations(const GroupFlags& flags, const CommandContext& context) {
  v1::ListViolationsRequest request;
  request.set_consistency(flags.reads.consistency());
  const size_t slash = flags.name.find('/');
  const std::string tenant =
      slash == std::string::npos ? flags.tenant : flags.name.substr(0, slash);
  request.set_group(flags.name.substr(slash + 1));
  if (!tenant.empty()) request.set_tenant(tenant);
  if (!flags.name.empty()) {  // a mistyped group must not look healthy
    const auto all = ListAllGroups(context, tenant, request.consistency());
    if (all.ok() && std::ranges::count(all->groups(), request.group(), &v1::Group::name) == 0)
      return absl::NotFoundError(absl::StrCat("group \"", flags.name, "\" not found"));
  }
  return WithTenantHint(flags,
                        PrintResponse(context, AskForAll(context, request), PrintViolations));
}

void AddRuleFlags(CLI::App& command, RuleFlags& rules) {
  AddList(command, "--together", rules.together,
          "Affinity: all members share one value of this node label (e.g. zone), or one \"node\". "
          "Repeatable");
  AddList(command, "--apart", rules.apart,
          "Anti-affinity: at most one member per value of this node label (e.g. rack), or per "
          "\"node\". Repeatable");
  AddList(command, "--spread", rules.spread,
          "Topology spread, LABEL[:MAX_SKEW], e.g. zone:2. Default skew: 1. Repeatable");
  command.add_flag("--preferred", rules.preferred,
                   "Make these rules soft: violate them if no other node fits");
}

void AddNamedCommands(CLI::App& group, CommandContext& context) {
  auto flags = std::make_shared<GroupFlags>();
  const auto named = [&](const char* verb, const char* what, auto step,
                         Targets::Use use = Targets::Use::kWrite) {
    CLI::App* const command = group.add_subcommand(verb, what);

    command->add_option("--tenant", flags->tenant,
                        "Tenant that owns the group. Default: none, even in a context with a "
                        "tenant; the group is shared by all");
    RunForEach(*command, flags, context, step,
               {.kind = ObjectKind::kGroup,
                .name = &flags->name,
                .tenant = &flags->tenant,
                .use = use,
                .check = [flags, &context] { return MakeExtraWrites(*flags, context).Check(); }});
    return command;
  };
  CLI::App& add = *named("add", "Create a placement group; VMs join it with --group", AddGroup,
                         Targets::Use::kOne);
  AddRuleFlags(add, flags->rules);
  add.footer(
      "Examples:\n"
      "  blixardctl group add db --apart zone\n"
      "  blixardctl group add web --tenant blue --spread zone --spread node:2");
  CLI::App& set =
      *named("set", "Change a group's rules or disruption budget and keep the rest", Set);
  AddRuleFlags(set, flags->rules);
  AddKeyList(set, "--remove-together", flags->removed.together,
             "Remove the affinity rule for this label");
  AddKeyList(set, "--remove-apart", flags->removed.apart,
             "Remove the anti-affinity rule for this label");
  AddKeyList(set, "--remove-spread", flags->removed.spread,
             "Remove the spread rule for this label");
  set.add_option("--max-unavailable", flags->max_unavailable,
                 "Disruption budget: the number of members that may be down or migrating at once");
  set.add_flag("--remove-max-unavailable", flags->remove_budget, "Remove the disruption budget")
      ->excludes("--max-unavailable");
  set.footer(
      "A rule replaces the one of the same kind and label. Members stay where they are, with a "
      "warning if they violate a rule. Versions cover the rules, and are shown by group list "
      "--output json.\n\n"
      "Example:\n  blixardctl group set db --apart rack --remove-apart zone --max-unavailable 1");
  named("remove", "Remove an empty placement group", RemoveGroup)
      ->footer("Example:\n  blixardctl group remove db");
  CLI::App& get =
      *named("get", "Show a placement group and its rules", GetGroup, Targets::Use::kRead);
  flags->reads.AddTo(get);
  get.footer(
      "With --output json, budgets has its disruption budget, if it is set.\n\n"
      "Example:\n  blixardctl group get blue/db");
}

void AddListings(CLI::App& group, CommandContext& context) {
  auto flags = std::make_shared<GroupFlags>();
  CLI::App& list = *group.add_subcommand("list", "List placement groups and their rules");
  list.add_option("--tenant", flags->tenant, "List only the groups that this tenant can join");
  flags->reads.AddTo(list);
  list.footer(
      "With --output json, budgets has their disruption budgets.\n\n"
      "Example:\n  blixardctl group list");
  RunStep(list, flags, context, ListGroups);
  CLI::App& violations =
      *group.add_subcommand("violations", "List the rules that the current placement violates");
  violations.add_option("name", flags->name, "Check only the groups with this name");
  violations.add_option("--tenant", flags->tenant, "Check only the groups that this tenant owns");
  flags->reads.AddTo(violations);
  violations.footer(
      "Exits with code 0 even if rules are violated.\n\nExample:\n  blixardctl group violations");
  RunStep(violations, flags, context, ListViolations);
}

}  // namespace

void AddGroupCommand(CLI::App& app, CommandContext& context) {
  CLI::App* const group = app.add_subcommand(
      "group", "Manage placement groups: affinity, anti-affinity and topology spread");
  group->require_subcommand(1);
  group->footer(
      "Examples:\n"
      "  blixardctl group add db --apart zone\n"
      "  blixardctl vm create db-1 --vcpu 2 --memory-gib 8 --group db\n\n"
      "Exit codes: 0 success; 1 rejected; 2 usage error; 3 cluster unavailable.");
  AddNamedCommands(*group, context);
  AddListings(*group, context);
}

}  // namespace blixard::rpc
