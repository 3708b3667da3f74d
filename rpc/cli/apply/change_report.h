// Prints what an import or an apply has done.
#ifndef BLIXARD_RPC_CLI_APPLY_CHANGE_REPORT_H_
#define BLIXARD_RPC_CLI_APPLY_CHANGE_REPORT_H_

#include <string>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "rpc/cli/command_context.h"
#include "rpc/inventory/sources/warnings.h"
#include "rpc/proto/output.pb.h"

namespace blixard::rpc {

struct ReportStyle {
  bool dry_run = false;
  bool lists_changes = false;
  bool verbose = false;           // names every subject of a warning
  const char* retry = "";         // the advice after a failure
  const char* summary = nullptr;  // replaces the counts
};

// kFailedPrecondition if any change has failed. `details` are those of the report, serialized.
absl::Status PrintChangeReport(const v1::ImportReport& report, const ReportStyle& style,
                               const CommandContext& context,
                               absl::Span<const std::string> details = {});

// Prints to standard error, in every output format.
void PrintCautions(const inventory::Warnings& cautions, bool verbose);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_APPLY_CHANGE_REPORT_H_
