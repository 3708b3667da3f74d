// Runs the operator's program that powers a node off.
#ifndef BLIXARD_RPC_OPERATIONS_FENCE_COMMAND_H_
#define BLIXARD_RPC_OPERATIONS_FENCE_COMMAND_H_

#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"

namespace blixard::rpc {

struct FenceCommand {
  std::string program{};  // an absolute path; empty: no automatic fencing
  absl::Duration timeout = absl::Seconds(60);

  // kInvalidArgument unless the program is a binary, or a script whose interpreter exists.
  absl::Status Validate() const;

  // Runs `program NODE INCARNATION` without a shell, and returns OK only if it exits with 0 in
  // time. Its process group is killed when it ends, times out or `is_cancelled` returns true, and
  // when this process dies. It inherits the environment without systemd's notification variables,
  // and no descriptors. An error includes the start of its output.
  absl::Status Run(const std::string& node, uint64_t incarnation,
                   absl::FunctionRef<bool()> is_cancelled) const;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_OPERATIONS_FENCE_COMMAND_H_
