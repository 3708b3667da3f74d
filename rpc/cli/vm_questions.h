// blixardctl vm explain and vm count: questions that change nothing.
#ifndef BLIXARD_RPC_CLI_VM_QUESTIONS_H_
#define BLIXARD_RPC_CLI_VM_QUESTIONS_H_

#include "absl/status/status.h"
#include "rpc/cli/command_context.h"
#include "rpc/cli/vm_flags.h"

namespace blixard::rpc {

absl::Status ExplainVm(const VmFlags& flags, const CommandContext& context);
absl::Status CountVms(const VmFlags& flags, const CommandContext& context);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_VM_QUESTIONS_H_
