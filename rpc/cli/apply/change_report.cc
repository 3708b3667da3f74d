#include "rpc/cli/apply/change_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <iostream>
#include <set>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/string_view.h"
#include "rpc/cli/json.h"
#include "rpc/cli/storage/kept_disks.h"
#include "rpc/cli/text_output.h"
#include "rpc/inventory/executor.h"

namespace blixard::rpc {
namespace {

// A dry run prints the same lines. The line of a failure starts with that of its change.
void PrintChanges(const v1::ImportReport& report) {
  const std::set<absl::string_view> failures(report.troubles().begin(), report.troubles().end());
  for (const std::string& change : report.changes()) {
    const std::string prefix = change + ": ";
    const auto failure = failures.lower_bound(prefix);
    std::cout << EscapeText(change);
    if (failure != failures.end() && absl::StartsWith(*failure, prefix)) std::cout << " (fails)";
    std::cout << "\n";
  }
}

void PrintReportWarnings(const v1::ImportReport& report, const ReportStyle& style) {
  constexpr int kMaxSubjects = 10;
  for (const v1::ImportReport::Warning& warning : report.warnings()) {
    const auto& subjects = warning.subjects();
    const int hidden = style.verbose ? 0 : std::max(subjects.size() - kMaxSubjects, 0);
    std::cerr << EscapeText(absl::StrCat(
                     "warning: ",
                     style.verbose ? warning.message() : TruncateMessage(warning.message()), ": ",
                     absl::StrJoin(subjects.begin(), subjects.end() - hidden, ", ")))
              << (hidden > 0 ? absl::StrCat(" and ", hidden, " more (see --verbose)\n") : "\n");
  }
}

void PrintReportText(const v1::ImportReport& report, const ReportStyle& style) {
  if (style.lists_changes) PrintChanges(report);
  PrintReportWarnings(report, style);
  if (style.summary != nullptr) return PrintLine(style.summary);
  std::cout << fmt::format("{}{} created, {} updated, {} unchanged",
                           style.dry_run ? "dry run: " : "", report.created(), report.updated(),
                           report.unchanged());
  if (report.deleted() > 0) std::cout << fmt::format(", {} deleted", report.deleted());
  if (report.left_out() > 0)
    std::cout << fmt::format(", {} skipped (not running)", report.left_out());
  if (!report.troubles().empty()) std::cout << ", " << report.troubles_size() << " failed";
  std::cout << "\n";
}

}  // namespace

void PrintCautions(const inventory::Warnings& cautions, bool verbose) {
  v1::ImportReport report;
  inventory::AddToReport(cautions, report);
  PrintReportWarnings(report, {.verbose = verbose});
}

absl::Status PrintChangeReport(const v1::ImportReport& report, const ReportStyle& style,
                               const CommandContext& context,
                               absl::Span<const std::string> details) {
  if (context.json()) {
    WriteJsonLine(report, details, std::cout);
  } else {
    PrintReportText(report, style);
  }
  if (report.troubles().empty()) return absl::OkStatus();
  for (const std::string& trouble : report.troubles()) std::cerr << EscapeText(trouble) << "\n";
  AdviseOnKeptDisks(context, absl::StrJoin(report.troubles(), "\n"));
  return absl::FailedPreconditionError(
      absl::StrCat(report.troubles_size(),
                   style.dry_run ? " would fail" : absl::StrCat(" failed; ", style.retry)));
}

}  // namespace blixard::rpc
