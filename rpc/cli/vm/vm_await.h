// Waits until a VM has reached the state that a command asked for.
#ifndef BLIXARD_RPC_CLI_VM_VM_AWAIT_H_
#define BLIXARD_RPC_CLI_VM_VM_AWAIT_H_

#include <CLI/CLI.hpp>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "rpc/cli/command_context.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {

// A command must not outlive the flags that were added to it.
struct AwaitFlags {
  bool is_wanted = false;
  uint32_t max_seconds = 0;

  // `result` completes "Wait until".
  void AddTo(CLI::App& command, const std::string& result);
};

struct AwaitedVms {
  std::string tenant{};
  std::vector<std::string> names{};
  v1::VmState state = v1::VM_STATE_RUNNING;  // or stopped
};

// Shows each change on stderr, and in text output prints the final states. Fails as soon as a VM
// that should run fails or is blocked.
absl::Status AwaitVms(const CommandContext& context, const AwaitFlags& flags,
                      const AwaitedVms& vms);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_VM_VM_AWAIT_H_
