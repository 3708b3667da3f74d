// blixardctl vm delete.
#ifndef BLIXARD_RPC_CLI_VM_VM_DELETE_H_
#define BLIXARD_RPC_CLI_VM_VM_DELETE_H_

#include "absl/status/status.h"
#include "rpc/cli/command_context.h"
#include "rpc/cli/vm_flags.h"

namespace blixard::rpc {

absl::Status DeleteVm(const VmFlags& flags, const CommandContext& context);

// The check of its dry run.
absl::Status CheckVmUnprotected(const VmFlags& flags, const CommandContext& context);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_VM_VM_DELETE_H_
