// The file through which a prepare program reports a VM's disks. docs/disks.md has its format.
#ifndef BLIXARD_AGENT_DISK_REPORT_H_
#define BLIXARD_AGENT_DISK_REPORT_H_

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "agent/reconcile/templates.h"

namespace blixard::agent {

// kInvalidArgument names the line, but does not quote it, since it might hold user data.
absl::StatusOr<DiskReport> ParseDiskReport(absl::string_view text);

// Calls `run` with the path of an empty private file, and then reads and removes that. Returns the
// error of `run`, if any.
absl::StatusOr<DiskReport> CollectDiskReport(
    absl::FunctionRef<absl::Status(const std::string& path)> run);

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_DISK_REPORT_H_
