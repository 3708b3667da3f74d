#include "rpc/cli/apply/apply_phases.h"

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "rpc/cli/apply/batch_sender.h"
#include "rpc/cli/patching.h"
#include "rpc/cli/progress.h"
#include "rpc/client/preconditions.h"
#include "rpc/inventory/executor.h"
#include "rpc/inventory/plan/usage.h"
#include "rpc/status/valid_text.h"
#include "rpc/wording/placement_words.h"

namespace blixard::rpc {
namespace {

// Returns the failed changes that someone else has made. That may take a few requests per object.
std::set<size_t> FindChangesOfOthers(
    const manifest::PhasePlan& phase, const std::vector<absl::Status>& results,
    absl::FunctionRef<absl::StatusOr<manifest::ApplyPlan>()> replan) {
  std::set<size_t> made;
  std::map<std::string, size_t> conflicts;
  for (size_t i = 0; i < results.size(); ++i) {
    if (phase.plan.changes[i].stage == inventory::Stage::kDelete) {
      if (absl::IsNotFound(results[i])) made.insert(i);
    } else if (absl::IsAlreadyExists(results[i]) || absl::IsAborted(results[i]) ||
               absl::IsNotFound(results[i])) {
      conflicts[manifest::SubjectOf(phase.details[i])] = i;
    }
  }
  for (const int delay_ms : {0, 100, 400, 1000}) {
    if (conflicts.empty()) break;
    absl::SleepFor(absl::Milliseconds(delay_ms));
    const absl::StatusOr<manifest::ApplyPlan> now = replan();
    if (!now.ok() || !now->vetoes.empty()) break;
    std::map<std::string, size_t> open;
    for (const manifest::PhasePlan& each : now->phases) {
      for (const manifest::Detail& detail : each.details)
        open.insert(conflicts.extract(manifest::SubjectOf(detail)));
    }
    for (const auto& [subject, change] : conflicts) made.insert(change);
    conflicts = std::move(open);
  }
  return made;
}

// Builds the report. It consumes each change, so that a large plan is not in memory twice.
struct PhaseReporter {
  void Report(const std::vector<absl::Status>& results, const std::set<size_t>& made_by_others) {
    report.summary.set_unchanged(report.summary.unchanged() +
                                 static_cast<double>(phase.plan.unchanged + made_by_others.size()));
    phase.requests.clear();
    for (size_t i = 0; i < results.size(); ++i) {
      if (made_by_others.contains(i)) {
        Finish(i, "unchanged");
        continue;
      }
      manifest::Detail& detail = phase.details[i];
      inventory::AddToReport(std::exchange(phase.plan.changes[i], {}), results[i], report.summary);
      if (!results[i].ok()) {
        detail.set_code(absl::StatusCodeToString(results[i].code()));
        detail.set_message(ValidText(results[i].message()));
        Finish(i, "failed");
      } else if (const auto doubt = phase.doubts.extract(i)) {
        warnings.Add("cannot predict whether these succeed, because " + doubt.mapped(),
                     manifest::SubjectOf(detail));
        detail.set_message(doubt.mapped());
        Finish(i, "unpredicted");
      } else {
        Finish(i, "ok");
      }
    }
  }

  void Skip() {
    for (size_t i = 0; i < phase.details.size(); ++i) {
      warnings.Add("not attempted after the failure", phase.plan.changes[i].text);
      Finish(i, "skipped");
    }
  }

  void Finish(size_t change, const char* result) {
    if (!options.lists_fields) return;
    manifest::Detail detail = std::exchange(phase.fields[change], {}).Unpack();
    detail.MergeFrom(std::exchange(phase.details[change], {}));
    detail.set_result(result);
    report.details.push_back(detail.SerializeAsString());
  }

  manifest::PhasePlan& phase;
  const manifest::ApplyOptions& options;
  inventory::Warnings& warnings;
  ApplyReport& report;
};

// The precondition that `pending` meets now, if it was placed and no other writer has changed it.
absl::StatusOr<v1::Precondition> FollowPlacement(const manifest::PendingVm& pending,
                                                 PlacementClient& client) {
  const v1::Vm seen = pending.seen.Unpack();
  v1::GetVmRequest get;
  get.set_tenant(inventory::TenantOrDefault(seen.tenant()));
  get.set_name(seen.name());
  const auto placed = FindPlacedSince(client, get, seen.status().operation());
  if (!placed.ok()) return placed.status();
  if (!pending.Matches(*placed)) return absl::AbortedError("the VM was changed or replaced");
  return PreconditionOf(*placed);
}

std::vector<absl::Status> SendPhase(const manifest::PhasePlan& phase, PlacementClient& client,
                                    const std::function<void(size_t, size_t)>& on_progress) {
  std::vector<absl::Status> results = inventory::SendChanges(
      phase.plan, client,
      {.on_progress = on_progress,
       .describe_no_fit = DescribeNoFit,
       .requests_of = [&](size_t change) { return phase.requests[change].Unpack(); }});
  for (const auto& [change, pending] : phase.pending) {
    if (!absl::IsAborted(results[change])) continue;
    const absl::StatusOr<v1::Precondition> placed = FollowPlacement(pending, client);
    if (inventory::IsUnreachable(placed.status())) break;
    if (!placed.ok()) continue;
    inventory::Plan retry = {.changes = {{.requests = phase.requests[change].Unpack()}}};
    inventory::AddPreconditions(*placed, retry.changes[0].requests);
    results[change] = inventory::SendChanges(retry, client, {.describe_no_fit = DescribeNoFit})[0];
  }
  return results;
}

// These go first: they outdate no precondition of a change, while a change outdates theirs.
void SendAdoptions(manifest::ApplyPlan& plan, PlacementClient& client) {
  const std::vector<absl::Status> results = inventory::SendChanges(plan.adoptions, client, {});
  for (size_t i = 0; i < results.size(); ++i) {
    if (results[i].ok()) continue;
    plan.warnings.Add(absl::StrCat("cannot record a safeguard as set by this manifest (",
                                   results[i].message(), ")"),
                      plan.adoptions.changes[i].text);
  }
}

}  // namespace

ApplyReport RunPhases(manifest::ApplyPlan& plan, const manifest::ApplyOptions& options,
                      PlacementClient& client,
                      absl::FunctionRef<absl::StatusOr<manifest::ApplyPlan>()> replan) {
  SendAdoptions(plan, client);
  size_t total = 0;
  for (const manifest::PhasePlan& phase : plan.phases) total += phase.details.size();
  size_t done = 0;
  Progress progress("applying", /*terminal=*/true);
  const bool shows_progress = Progress::IsTerminal() && !options.dry_run && total > 0;
  const auto advance = [&](auto...) {
    if (shows_progress) progress.Show(++done, total);
  };
  ApplyReport report;
  report.summary.set_deleted(0);
  bool is_stopped = false;
  for (size_t id = 0; id < plan.phases.size(); ++id) {
    manifest::PhasePlan& phase = plan.phases[id];
    if (id != manifest::kNewVms && id != manifest::kPruneVms)
      is_stopped = !report.summary.troubles().empty();
    PhaseReporter reporter = {phase, options, plan.warnings, report};
    if (is_stopped) {
      reporter.Skip();
    } else if (options.dry_run) {
      std::vector<absl::Status> results(phase.details.size());
      for (const auto& [change, refusal] : phase.refusals) results[change] = refusal;
      reporter.Report(results, {});
    } else {
      const std::vector<absl::Status> results = id == manifest::kNewVms
                                                    ? CreateNewVms(plan, client, advance)
                                                    : SendPhase(phase, client, advance);
      reporter.Report(results, FindChangesOfOthers(phase, results, replan));
    }
    phase = {};
  }
  if (shows_progress) progress.Finish();
  for (const std::string& veto : plan.vetoes)
    report.summary.add_troubles(ValidText("apply would refuse the manifest: " + veto));
  inventory::AddToReport(plan.warnings, report.summary);
  return report;
}

}  // namespace blixard::rpc
