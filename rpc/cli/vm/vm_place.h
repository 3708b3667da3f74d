// blixardctl vm create, vm adopt and vm place. A VM that does not fit is kNotFound.
#ifndef BLIXARD_RPC_CLI_VM_VM_PLACE_H_
#define BLIXARD_RPC_CLI_VM_VM_PLACE_H_

#include "absl/status/status.h"
#include "rpc/cli/command_context.h"
#include "rpc/cli/vm_flags.h"

namespace blixard::rpc {

absl::Status CreateVm(const VmFlags& flags, const CommandContext& context);
absl::Status AdoptVm(const VmFlags& flags, const CommandContext& context);
// Fails if any VM is not placed. A dry run fails only if none would be.
absl::Status PlaceVms(const VmFlags& flags, const CommandContext& context);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_VM_VM_PLACE_H_
