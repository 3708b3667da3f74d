// blixardctl apply, diff and export.
#include <iostream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/change_report.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/confirmation.h"
#include "rpc/cli/list_flag.h"
#include "rpc/cli/listings.h"
#include "rpc/cli/manifest/apply_plan.h"
#include "rpc/cli/manifest/manifest_writer.h"
#include "rpc/cli/name_flag.h"
#include "rpc/cli/operation_runner.h"
#include "rpc/cli/placement_words.h"
#include "rpc/cli/problems_command.h"
#include "rpc/cli/progress.h"
#include "rpc/inventory/executor.h"
#include "rpc/inventory/plan/usage.h"

namespace blixard::rpc {
namespace {

using manifest::LiveObjects;

struct ApplyFlags {
  std::vector<std::string> files;
  manifest::ApplyOptions options;
  Confirmation confirmation;
  bool verbose = false;
};

// The queue comes first, so that a VM that leaves it meanwhile is among the placed ones.
absl::Status FetchVms(const CommandContext& context, const std::string& tenant, LiveObjects& live) {
  const auto add = [&](auto response) {
    if (!response.ok()) return response.status();
    for (v1::Vm& vm : *response->mutable_vms())
      live.vms[{inventory::TenantOrDefault(vm.tenant()), vm.name()}].Swap(&vm);
    return absl::OkStatus();
  };
  v1::ListPendingVmsRequest queue;
  if (!tenant.empty()) queue.set_tenant(tenant);
  const auto pending = OperationCalls{context}.List(queue);
  if (!pending.ok()) return pending.status();
  for (const v1::Vm& vm : pending->vms()) {  // the listing omits their labels and constraints
    queue.set_tenant(vm.tenant());
    queue.set_name(vm.name());
    if (absl::Status added = add(OperationCalls{context}.Ask(queue)); !added.ok()) return added;
  }
  v1::ListVmsRequest placed;
  placed.set_page_size(kListPageSize);
  if (!tenant.empty()) placed.set_tenant(tenant);
  return add(AskForAll(context, placed));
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
  live.settings = settings->settings();
  const auto policies = OperationCalls{context}.List(v1::ListPoliciesRequest());
  if (!policies.ok()) return policies.status();
  for (const v1::TenantLimits& limits : policies->limits()) live.limits[limits.tenant()] = limits;
  for (const v1::DisruptionBudget& budget : policies->budgets())
    live.budgets[{budget.tenant(), budget.group()}] = budget.max_unavailable();
  live.knows_budgets = true;
  const auto tenants = ListAllTenants(context);
  if (!tenants.ok()) return tenants.status();
  for (const v1::Tenant& tenant : tenants->tenants()) live.quotas[tenant.name()] = tenant.quota();
  const auto pools = ListAllPools(context, "");
  if (!pools.ok()) return absl::IsUnimplemented(pools.status()) ? absl::OkStatus() : pools.status();
  for (const v1::Pool& pool : pools->pools()) live.pools[pool.name()] = pool;
  live.knows_pools = true;
  return absl::OkStatus();
}

absl::Status FetchProblems(const CommandContext& context, LiveObjects& live) {
  const auto problems = OperationCalls{context}.Ask(v1::ListProblemsRequest());
  if (problems.ok()) live.problems = *problems;
  const bool is_optional =
      absl::IsUnimplemented(problems.status()) || absl::IsPermissionDenied(problems.status());
  return is_optional ? absl::OkStatus() : problems.status();
}

// Reads what `scope` needs, or everything if that is null.
absl::StatusOr<LiveObjects> Fetch(const CommandContext& context,
                                  const manifest::ApplyOptions& options,
                                  const manifest::Manifest* scope) {
  LiveObjects live;
  const bool needs_all = scope == nullptr || options.prune;
  absl::Status status = FetchDefinitions(context, live);
  // The role tenant may not read these, and needs none for its groups and VMs.
  if (absl::IsPermissionDenied(status) && !options.tenant.empty()) status = absl::OkStatus();
  if (status.ok() && options.tenant.empty() && (needs_all || !scope->nodes().empty()))
    status = FetchNodes(context, live);
  if (status.ok() && scope != nullptr && !scope->vms().empty())
    status = FetchProblems(context, live);
  if (status.ok() && (needs_all || !scope->vms().empty()))
    status = FetchVms(context, options.tenant, live);
  if (!status.ok()) return status;
  const auto groups = ListAllGroups(context, options.tenant);
  if (!groups.ok()) return groups.status();
  for (const v1::Group& group : groups->groups())
    live.groups[{group.tenant(), group.name()}] = group;
  return live;
}

absl::StatusOr<manifest::ApplyPlan> PlanFiles(const std::vector<std::string>& files,
                                              const manifest::ApplyOptions& options,
                                              const CommandContext& context) {
  manifest::ManifestReader reader;
  for (const std::string& path : files) {
    absl::StatusOr<inventory::File> file = inventory::LoadFile(path);
    if (!file.ok()) return absl::InvalidArgumentError(file.status().message());
    if (absl::Status read = reader.Read(*std::move(file)); !read.ok()) return read;
  }
  const absl::StatusOr<LiveObjects> live = Fetch(context, options, &reader.manifest());
  if (!live.ok()) return live.status();
  absl::StatusOr<manifest::ApplyPlan> plan = manifest::PlanApply(reader, *live, options);
  if (!plan.ok() || (*plan)[manifest::kSettings].changes.empty()) return plan;
  // Only the cluster knows the valid settings.
  auto settings =
      std::get<v1::UpdateSettingsRequest>((*plan)[manifest::kSettings].changes[0].requests[0]);
  settings.set_dry_run(true);
  const absl::Status valid = OperationCalls{context}.Ask(settings).status();
  if (absl::IsInvalidArgument(valid))
    return reader.ErrorAt(reader.manifest().settings(), valid.message());
  return plan;
}

// Unlike other prompts, this one is not skipped without a terminal: the names come from the
// cluster.
absl::Status ConfirmPruning(const manifest::ApplyPlan& plan, const ApplyFlags& flags,
                            const CommandContext& context) {
  size_t count = 0;
  for (const manifest::Phase phase : {manifest::kPruneVms, manifest::kPruneNodes}) {
    count += plan[phase].changes.size();
    for (const inventory::Change& change : plan[phase].changes) {
      if (!flags.confirmation.yes) std::cerr << change.text << "\n";
    }
  }
  if (count == 0 || flags.confirmation.yes) return absl::OkStatus();
  const std::string what =
      absl::StrCat("--prune deletes these ", count, " objects of cluster ", context.cluster());
  if (!flags.confirmation.IsWanted())
    return absl::CancelledError(what + " only with --yes; nothing was changed");
  return flags.confirmation.Ask(what +
                                ". A template's release program, if any, destroys a VM's disks");
}

v1::ImportReport ExecutePhases(const manifest::ApplyPlan& plan, PlacementClient& client,
                               bool dry_run) {
  size_t total = 0;
  for (const inventory::Plan& phase : plan) total += phase.changes.size();
  size_t done = 0;
  Progress progress("applying", /*terminal=*/true);
  inventory::ExecuteOptions options = {.dry_run = dry_run, .describe_no_fit = DescribeNoFit};
  const bool shows_progress = Progress::IsTerminal() && !dry_run && total > 0;
  if (shows_progress) options.on_progress = [&](size_t, size_t) { progress.Show(++done, total); };
  v1::ImportReport report;
  v1::ImportReport::Warning skipped;
  for (const inventory::Plan& phase : plan) {
    if (!report.troubles().empty()) {
      for (const inventory::Change& change : phase.changes) skipped.add_subjects(change.text);
      continue;
    }
    const v1::ImportReport before = report;
    const v1::ImportReport part = inventory::Execute(phase, client, options);
    report.MergeFrom(part);
    report.set_created(before.created() + part.created());
    report.set_updated(before.updated() + part.updated());
    report.set_unchanged(before.unchanged() + part.unchanged());
    report.set_deleted(before.deleted() + part.deleted());
  }
  if (shows_progress) progress.Finish();
  skipped.set_message("not attempted after the failure");
  if (!skipped.subjects().empty()) *report.add_warnings() = std::move(skipped);
  return report;
}

template <bool kIsDiff>
absl::Status Apply(const ApplyFlags& flags, const CommandContext& context) {
  manifest::ApplyOptions options = flags.options;
  const bool dry_run = options.dry_run = kIsDiff || options.dry_run;
  const absl::StatusOr<manifest::ApplyPlan> plan = PlanFiles(flags.files, options, context);
  if (!plan.ok()) return plan.status();
  if (absl::Status confirmed = dry_run ? absl::OkStatus() : ConfirmPruning(*plan, flags, context);
      !confirmed.ok())
    return confirmed;
  if (!dry_run) {
    if (absl::Status watched = WatchForMisplacedVms(context); !watched.ok()) return watched;
  }
  const auto client = context.Connect();
  if (!client.ok()) return client.status();
  const v1::ImportReport report = ExecutePhases(*plan, **client, dry_run);
  constexpr int kMaxListed = 100;
  absl::Status printed = PrintChangeReport(
      report,
      {.dry_run = dry_run,
       .lists_changes = dry_run || flags.verbose || report.changes_size() <= kMaxListed,
       .verbose = flags.verbose,
       .retry = "applying again is safe"},
      context);
  if (!kIsDiff || !printed.ok() || report.changes().empty()) return printed;
  return absl::FailedPreconditionError("the cluster differs from the file");
}

absl::Status ExportObjects(const ApplyFlags& flags, const CommandContext& context) {
  const absl::StatusOr<LiveObjects> live = Fetch(context, flags.options, nullptr);
  if (!live.ok()) return live.status();
  const manifest::Manifest exported = manifest::Export(*live, flags.options.tenant);
  std::cout << (context.json() ? ToJson(exported) + "\n"
                               : "# Configuration only. This is no backup: it has no placement, "
                                 "disks or user data.\n" +
                                     manifest::ToYaml(exported));
  return absl::OkStatus();
}

}  // namespace

void AddApplyCommands(CLI::App& app, CommandContext& context) {
  const auto flags = std::make_shared<ApplyFlags>();
  const auto add = [&](const char* verb, const char* what, auto step) -> CLI::App& {
    CLI::App& command = *app.add_subcommand(verb, what);
    AddList(command, "-f,--file", flags->files,
            "Manifest in YAML or JSON; - is standard input. Repeatable")
        ->required();
    command
        .add_option("--tenant", flags->options.tenant,
                    "Allow only this tenant's VMs and groups. Default: the context's tenant")
        ->check(CheckName);
    command.add_flag("--prune", flags->options.prune,
                     "Also delete the nodes and VMs that a manifest of this name has created and "
                     "no longer lists");
    command.add_flag("--verbose", flags->verbose,
                     "List every change, and every object that a warning concerns");
    RunStep(command, flags, context, step);
    return command;
  };
  CLI::App& apply =
      add("apply", "Create and update nodes, pools, groups, tenants, settings and VMs from a file",
          Apply<false>);
  apply.add_flag("--dry-run", flags->options.dry_run, "Show the changes without making them");
  flags->confirmation.AddTo(apply);
  apply.footer(
      "Checks the whole file first, and removes the attributes that it omits. Leaves placement, "
      "power states, cordons and the hardware that agents report alone. blixardctl export shows "
      "the format.\n\n"
      "Examples:\n  blixardctl apply -f cluster.yaml\n  blixardctl apply -f nodes.yaml -f vms.yaml "
      "--prune");
  add("diff", "Show what apply would change", Apply<true>)
      .footer(
          "Exits with code 1 if anything would change.\n\nExample:\n  blixardctl diff -f "
          "cluster.yaml --prune");
  CLI::App& export_command =
      *app.add_subcommand("export", "Print the cluster's configuration as a manifest for apply");
  export_command
      .add_option("--tenant", flags->options.tenant,
                  "Only this tenant's groups and VMs. Default: the context's tenant, or everything")
      ->check(CheckName);
  export_command.footer(
      "An export is no backup; see blixardctl backup.\n\nExample:\n  blixardctl export > "
      "cluster.yaml");
  RunStep(export_command, flags, context, ExportObjects);
}

}  // namespace blixard::rpc
