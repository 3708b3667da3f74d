// The steps of the subcommands that vm_command.cc defines.
#ifndef BLIXARD_RPC_CLI_VM_VM_STEPS_H_
#define BLIXARD_RPC_CLI_VM_VM_STEPS_H_

#include "absl/status/status.h"
#include "rpc/cli/command_context.h"
#include "rpc/cli/vm_flags.h"

namespace blixard::rpc {

// For these three, a VM that does not fit is kNotFound.
absl::Status CreateVm(const VmFlags& flags, const CommandContext& context);
absl::Status AdoptVm(const VmFlags& flags, const CommandContext& context);
// Fails if any VM is not placed. A dry run fails only if none would be.
absl::Status PlaceVms(const VmFlags& flags, const CommandContext& context);

absl::Status DeleteVm(const VmFlags& flags, const CommandContext& context);

// The check of its dry run.
absl::Status CheckVmUnprotected(const VmFlags& flags, const CommandContext& context);

// These change nothing.
absl::Status ExplainVm(const VmFlags& flags, const CommandContext& context);
absl::Status CountVms(const VmFlags& flags, const CommandContext& context);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_VM_VM_STEPS_H_
