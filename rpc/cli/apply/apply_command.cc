// blixardctl apply, diff and export.
#include <algorithm>
#include <chrono>
#include <iostream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "rpc/cli/apply/apply_phases.h"
#include "rpc/cli/apply/change_report.h"
#include "rpc/cli/apply/live_fetch.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/cluster/problems_command.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/confirmation.h"
#include "rpc/cli/group_rules.h"
#include "rpc/cli/json.h"
#include "rpc/cli/list_flag.h"
#include "rpc/cli/manifest/apply_plan.h"
#include "rpc/cli/manifest/manifest_reader.h"
#include "rpc/cli/manifest/manifest_writer.h"
#include "rpc/cli/name_flag.h"
#include "rpc/cli/operation/operation_runner.h"
#include "rpc/cli/vm/vm_await.h"
#include "rpc/inventory/executor.h"
#include "rpc/proto/output.pb.h"

namespace blixard::rpc {
namespace {

using manifest::LiveObjects;

struct ApplyFlags {
  std::vector<std::string> files;
  manifest::ApplyOptions options;
  Confirmation confirmation;
  AwaitFlags await;
  bool check = false;
  bool verbose = false;
};

// Valid only if `files` has no errors afterwards.
absl::StatusOr<manifest::ApplyPlan> PlanFiles(manifest::ManifestReader& files,
                                              const manifest::ApplyOptions& options,
                                              const CommandContext& context) {
  if (absl::Status level = OperationCalls{context}.AwaitFeatureLevel(); !level.ok()) return level;
  const absl::StatusOr<LiveObjects> live = FetchLiveObjects(context, options, &files.manifest());
  if (!live.ok()) return live.status();
  absl::StatusOr<manifest::ApplyPlan> plan = manifest::PlanApply(files, *live, options);
  if (!plan.ok() || plan->phases[manifest::kSettings].details.empty()) return plan;
  // Only the cluster knows which settings its version accepts.
  manifest::PhasePlan& phase = plan->phases[manifest::kSettings];
  auto settings = std::get<v1::UpdateSettingsRequest>(phase.FirstRequest(0));
  settings.set_dry_run(true);
  const absl::Status valid = OperationCalls{context}.Ask(settings).status();
  if (absl::IsInvalidArgument(valid)) files.AddError(files.manifest().settings(), valid.message());
  if (absl::IsFailedPrecondition(valid)) phase.refusals[0] = valid;
  return plan;
}

// Unlike other prompts, this one is not skipped without a terminal: the names come from the
// cluster.
absl::Status ConfirmPruning(const manifest::ApplyPlan& plan, const ApplyFlags& flags,
                            const CommandContext& context) {
  size_t count = 0;
  for (const manifest::Phase phase : {manifest::kPruneUnplacedVms, manifest::kPrunePendingVms,
                                      manifest::kPruneVms, manifest::kPruneNodes}) {
    count += plan.phases[phase].plan.changes.size();
    for (const inventory::Change& change : plan.phases[phase].plan.changes) {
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

absl::Status AdmitPlan(const manifest::ApplyPlan& plan, const ApplyFlags& flags,
                       const CommandContext& context) {
  if (!plan.vetoes.empty()) {
    const size_t more = plan.vetoes.size() - 1;
    return absl::FailedPreconditionError(absl::StrCat(
        plan.vetoes[0], more > 0 ? absl::StrCat(" (blixardctl diff lists ", more, " more)") : "",
        "; nothing was changed"));
  }
  const absl::Status confirmed = ConfirmPruning(plan, flags, context);
  return confirmed.ok() ? WatchForMisplacedVms(context, Overfilling::kWarn) : confirmed;
}

absl::Status AwaitListedVms(const manifest::ApplyPlan& plan, const AwaitFlags& flags,
                            const CommandContext& context) {
  const auto start = std::chrono::steady_clock::now();
  for (const auto& [tenant, names] : plan.starting_vms) {
    AwaitFlags rest = flags;
    const int64_t elapsed = (std::chrono::steady_clock::now() - start) / std::chrono::seconds(1);
    if (flags.max_seconds > 0) rest.max_seconds = std::max<int64_t>(flags.max_seconds - elapsed, 1);
    if (absl::Status run = AwaitVms(context, rest, {.tenant = tenant, .names = names}); !run.ok())
      return run;
  }
  return absl::OkStatus();
}

struct ApplyOutcome {
  manifest::ApplyPlan plan{};
  ApplyReport report{};
};

// Prints a line for each error to standard error, and with --output json all of them to standard
// output. Returns kInvalidArgument with their number, or OK if there are none.
absl::Status ReportManifestErrors(const manifest::ManifestReader& reader,
                                  const CommandContext& context) {
  v1::ManifestErrors all;
  for (const manifest::ManifestError& error : reader.errors()) {
    std::cerr << error.ToString() + "\n";
    v1::ManifestErrors::Error& added = *all.add_errors();
    added.set_file(error.file);
    added.set_line(error.line);
    added.set_field(error.field);
    added.set_message(error.message);
  }
  if (all.errors().empty()) return absl::OkStatus();
  all.set_more(reader.has_more_errors());
  if (context.json()) std::cout << ToJson(all) << "\n";
  return absl::InvalidArgumentError(
      absl::StrCat("the manifest has ", all.more() ? "more than " : "", all.errors_size(),
                   all.errors_size() == 1 ? " error" : " errors", "; nothing was changed"));
}

absl::StatusOr<ApplyOutcome> RunManifest(manifest::ManifestReader& files, const ApplyFlags& flags,
                                         const CommandContext& context) {
  manifest::ApplyOptions options = flags.options;
  options.lists_fields = context.json();
  manifest::CheckManifest(files, options.tenant);
  if (absl::Status valid = ReportManifestErrors(files, context); !valid.ok()) return valid;
  ApplyOutcome outcome;
  inventory::AddToReport(files.warnings(), outcome.report.summary);
  if (flags.check) return outcome;

  absl::StatusOr<manifest::ApplyPlan> plan = PlanFiles(files, options, context);
  if (absl::Status valid = ReportManifestErrors(files, context); !valid.ok()) return valid;
  if (!plan.ok()) return plan.status();
  PrintCautions(plan->cautions, flags.verbose);
  const auto client = context.Connect();
  if (!client.ok()) return client.status();
  absl::Status status =
      options.dry_run ? PredictRefusals(*plan, **client) : AdmitPlan(*plan, flags, context);
  if (!status.ok()) return status;
  context.constrained_vms = std::move(plan->constrained_vms);
  const auto replan = [&]() -> absl::StatusOr<manifest::ApplyPlan> {
    auto again =
        PlanFiles(files, {.tenant = options.tenant, .take_over = options.take_over}, context);
    if (!files.status().ok()) return files.status();
    return again;
  };
  const auto run = [&] {
    outcome.report = RunPhases(*plan, options, **client, replan);
    inventory::AddToReport(files.warnings(), outcome.report.summary);
    return absl::OkStatus();
  };
  status = options.dry_run ? run() : WarnOfViolations(context, options.tenant, run);
  if (!status.ok()) return status;
  outcome.plan = *std::move(plan);
  return outcome;
}

absl::Status PrintApplyReport(const ApplyReport& report, const ApplyFlags& flags,
                              const CommandContext& context) {
  constexpr int kMaxListed = 100;
  const bool dry_run = flags.options.dry_run;
  return PrintChangeReport(
      report.summary,
      {.dry_run = dry_run,
       .lists_changes = dry_run || flags.verbose || report.summary.changes_size() <= kMaxListed,
       .verbose = flags.verbose,
       .retry = "applying again is safe",
       .summary = flags.check ? "the manifest is valid" : nullptr},
      context, report.details);
}

absl::Status ApplyFiles(const ApplyFlags& flags, const CommandContext& context) {
  manifest::ManifestReader files;
  files.ReadPaths(flags.files);
  const absl::StatusOr<ApplyOutcome> outcome = RunManifest(files, flags, context);
  if (!outcome.ok()) return outcome.status();
  const absl::Status applied = PrintApplyReport(outcome->report, flags, context);
  return applied.ok() && flags.await.is_wanted ? AwaitListedVms(outcome->plan, flags.await, context)
                                               : applied;
}

// Exits with 1 only for a difference.
void DiffFiles(ApplyFlags flags, CommandContext& context) {
  flags.options.dry_run = true;
  manifest::ManifestReader files;
  files.ReadPaths(flags.files);
  if (files.status().ok() && !files.emptiness().ok())
    return context.Fail(absl::InvalidArgumentError(
        absl::StrCat("diff refuses a file that may be incomplete: ", files.emptiness().message())));
  const absl::StatusOr<ApplyOutcome> outcome = RunManifest(files, flags, context);
  if (!outcome.ok()) {
    context.Fail(outcome.status());
    context.exit_code = std::max(context.exit_code, kExitUsage);
  } else if (const absl::Status possible = PrintApplyReport(outcome->report, flags, context);
             !possible.ok() || !outcome->report.summary.changes().empty()) {
    context.Fail(absl::FailedPreconditionError(absl::StrCat(
        "the cluster differs from the file", possible.ok() ? "" : "; ", possible.message())));
  }
}

absl::Status ExportObjects(const ApplyFlags& flags, const CommandContext& context) {
  const absl::StatusOr<LiveObjects> live = FetchLiveObjects(context, flags.options, nullptr);
  if (!live.ok()) return live.status();
  const manifest::Manifest exported = manifest::Export(*live, flags.options.tenant);
  std::cout << (context.json() ? ToJson(exported) + "\n"
                               : "# Configuration only. This is no backup: it has no placement, "
                                 "disks or user data.\n" +
                                     manifest::ToYaml(exported));
  return absl::OkStatus();
}

void AddManifestFlags(CLI::App& command, ApplyFlags& flags) {
  AddList(command, "-f,--file", flags.files,
          "Manifest in YAML or JSON, or a directory of them; - is standard input. Repeatable")
      ->required();
  command
      .add_option("--tenant", flags.options.tenant,
                  "Allow only this tenant's VMs and groups. Default: the context's tenant")
      ->check(CheckName);
  command.add_flag("--prune", flags.options.prune,
                   "Also delete the nodes and VMs of this manifest that it no longer lists");
  command.add_flag("--take-over", flags.options.take_over,
                   "Own all listed nodes and VMs, even those without a manifest or of another "
                   "tenant's manifest");
  command.add_flag("--verbose", flags.verbose,
                   "List every change, and every object that a warning concerns");
}

}  // namespace

void AddApplyCommands(CLI::App& app, CommandContext& context) {
  const auto flags = std::make_shared<ApplyFlags>();
  CLI::App& apply = *app.add_subcommand(
      "apply", "Create and update nodes, pools, groups, tenants, settings and VMs from a file");
  AddManifestFlags(apply, *flags);
  apply.add_flag(
      "--dry-run", flags->options.dry_run,
      "Show the changes without making them, and exit with code 1 if one would be refused");
  flags->await.AddTo(apply, "the listed VMs run, except stopped ones");
  apply.add_flag("--check", flags->check, "Only check the files, without a cluster")
      ->excludes("--dry-run", "--await", "--prune", "--take-over");
  flags->confirmation.AddTo(apply);
  apply.footer(
      "Checks the whole file first, and removes the attributes that it omits. Leaves placement, "
      "power states, cordons, omitted settings and reserved_for, the hardware that agents report "
      "and the safeguards that others have set alone. blixardctl export shows the format.\n\n"
      "Examples:\n  blixardctl apply -f cluster.yaml --await\n"
      "  blixardctl apply -f nodes.yaml -f vms.yaml --prune\n"
      "  blixardctl apply -f manifests/ --check");
  RunStep(apply, flags, context, ApplyFiles);
  CLI::App& diff = *app.add_subcommand("diff", "Show what apply would change");
  AddManifestFlags(diff, *flags);
  diff.footer(
      "Asks the scheduler which changes it would refuse. Exits with code 1 if anything would "
      "change, and with 2 or 3 after an error.\n\n"
      "Example:\n  blixardctl diff -f cluster.yaml --prune");
  diff.callback([flags, &context] { DiffFiles(*flags, context); });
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
