// Runs an operator's program, such as the fence command.
#ifndef BLIXARD_RPC_PROGRAM_RUN_PROGRAM_H_
#define BLIXARD_RPC_PROGRAM_RUN_PROGRAM_H_

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace blixard::rpc {

struct Program {
  std::vector<std::string> words{};        // the path, and then the arguments
  std::vector<std::string> environment{};  // NAME=VALUE; replaces inherited variables
  absl::string_view input{};               // never written to a disk, and hidden in errors
  absl::Duration timeout{};
};

// Says why the file cannot be run, e.g. "is not an executable file". Empty if it can.
std::string FindProgramError(const std::string& path);

// Runs it without a shell, and returns OK only if it exits with 0 in time. Its process group is
// killed when it ends, times out or `is_cancelled` returns true, and when this process dies. It
// inherits the environment without systemd's notification variables, and no descriptors. An error
// reads like "exited with code 1: OUTPUT", with the start and the end of its output.
absl::Status RunProgram(const Program& program, absl::FunctionRef<bool()> is_cancelled);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_PROGRAM_RUN_PROGRAM_H_
