#include "rpc/operations/node_command.h"

#include <unistd.h>

#include <cstdint>
#include <filesystem>
#include <string>
#include <system_error>

#include "absl/cleanup/cleanup.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "rpc/client/steady_timer.h"
#include "rpc/monitoring/watchdog.h"
#include "rpc/program/run_program.h"

namespace blixard::rpc {

absl::Status NodeCommand::Validate(absl::string_view flag) const {
  if (program.empty()) return absl::OkStatus();
  std::error_code ignored;
  if (program.front() != '/' || !std::filesystem::is_regular_file(program, ignored) ||
      access(program.c_str(), X_OK) != 0) {
    return absl::InvalidArgumentError(
        absl::StrCat(flag, " \"", program,
                     "\" is not the absolute path of an executable file; it takes no arguments"));
  }
  const std::string error = FindProgramError(program);
  if (error.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(flag, " \"", program, "\" ", error));
}

absl::Status NodeCommand::Run(const std::string& node, uint64_t incarnation,
                              absl::FunctionRef<bool()> is_cancelled) const {
  // A callback that ignores its timeout, or a program that cannot be killed, blocks all later runs.
  Watchdog::ReportProgress(absl::ToChronoMilliseconds(timeout));
  const absl::Cleanup end_grace = [] { Watchdog::ReportProgress(); };
  if (callback) {
    const SteadyTime deadline = After(timeout);
    return callback(node, incarnation,
                    [&] { return is_cancelled() || TimeUntil(deadline) <= absl::ZeroDuration(); });
  }
  // A node named "--help" would make many programs exit with 0.
  if (node.starts_with('-')) {
    return absl::InvalidArgumentError("the command would take the node's name for an option");
  }
  const absl::Status status = RunProgram(
      {.words = {program, node, absl::StrCat(incarnation)}, .timeout = timeout}, is_cancelled);
  return status.ok() ? status
                     : absl::Status(status.code(), absl::StrCat("the command ", status.message()));
}

}  // namespace blixard::rpc
