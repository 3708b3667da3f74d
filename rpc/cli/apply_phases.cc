#include "rpc/cli/apply_phases.h"

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "rpc/cli/batch_sender.h"
#include "rpc/cli/placement_words.h"
#include "rpc/cli/progress.h"
#include "rpc/inventory/executor.h"
#include "rpc/status/valid_text.h"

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

void ReportPhase(manifest::PhasePlan& phase, const std::vector<absl::Status>& results,
                 const std::set<size_t>& made_by_others, inventory::Warnings& warnings,
                 v1::ImportReport& report) {
  report.set_unchanged(report.unchanged() +
                       static_cast<double>(phase.plan.unchanged + made_by_others.size()));
  for (size_t i = 0; i < results.size(); ++i) {
    manifest::Detail& detail = phase.details[i];
    if (made_by_others.contains(i)) {
      detail.set_result("unchanged");
      continue;
    }
    inventory::AddToReport(phase.plan.changes[i], results[i], report);
    phase.plan.changes[i] = {};  // a large plan and its report need not both be in memory
    if (!results[i].ok()) {
      detail.set_result("failed");
      detail.set_code(absl::StatusCodeToString(results[i].code()));
      detail.set_message(ValidText(results[i].message()));
    } else if (const auto doubt = phase.doubts.find(i); doubt != phase.doubts.end()) {
      detail.set_result("unpredicted");
      warnings.Add("cannot predict whether these succeed, because " + doubt->second,
                   manifest::SubjectOf(detail));
      detail.set_message(std::move(doubt->second));
    } else {
      detail.set_result("ok");
    }
  }
}

void SkipPhase(manifest::PhasePlan& phase, inventory::Warnings& warnings) {
  for (manifest::Detail& detail : phase.details) detail.set_result("skipped");
  for (const inventory::Change& change : phase.plan.changes)
    warnings.Add("not attempted after the failure", change.text);
}

}  // namespace

v1::ImportReport RunPhases(manifest::ApplyPlan& plan, const manifest::ApplyOptions& options,
                           PlacementClient& client,
                           absl::FunctionRef<absl::StatusOr<manifest::ApplyPlan>()> replan) {
  size_t total = 0;
  for (const manifest::PhasePlan& phase : plan.phases) total += phase.details.size();
  size_t done = 0;
  Progress progress("applying", /*terminal=*/true);
  const bool shows_progress = Progress::IsTerminal() && !options.dry_run && total > 0;
  const auto advance = [&](auto...) {
    if (shows_progress) progress.Show(++done, total);
  };
  v1::ImportReport report;
  report.set_deleted(0);
  bool is_stopped = false;
  for (size_t id = 0; id < plan.phases.size(); ++id) {
    manifest::PhasePlan& phase = plan.phases[id];
    if (id != manifest::kNewVms && id != manifest::kPruneVms)
      is_stopped = !report.troubles().empty();
    if (is_stopped) {
      SkipPhase(phase, plan.warnings);
    } else if (options.dry_run) {
      std::vector<absl::Status> results(phase.details.size());
      for (const auto& [change, refusal] : phase.refusals) results[change] = refusal;
      ReportPhase(phase, results, {}, plan.warnings, report);
    } else {
      const std::vector<absl::Status> results =
          id == manifest::kNewVms
              ? CreateNewVms(plan, client, advance)
              : inventory::SendChanges(phase.plan, client,
                                       {.on_progress = advance, .describe_no_fit = DescribeNoFit});
      ReportPhase(phase, results, FindChangesOfOthers(phase, results, replan), plan.warnings,
                  report);
    }
    for (manifest::Detail& detail : phase.details) {
      if (options.lists_fields) report.add_details()->Swap(&detail);
    }
    phase = {};
  }
  if (shows_progress) progress.Finish();
  for (const std::string& veto : plan.vetoes)
    report.add_troubles(ValidText("apply would refuse the manifest: " + veto));
  inventory::AddToReport(plan.warnings, report);
  return report;
}

}  // namespace blixard::rpc
