// blixardctl vm get and vm list.
#ifndef BLIXARD_RPC_CLI_VM_VM_SHOW_H_
#define BLIXARD_RPC_CLI_VM_VM_SHOW_H_

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "rpc/cli/command_context.h"
#include "rpc/cli/vm_flags.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {

absl::Status GetVm(const VmFlags& flags, const CommandContext& context);

// Reads the VM that `flags` names.
absl::StatusOr<v1::GetVmResponse> FindVm(const VmFlags& flags, const CommandContext& context);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_VM_VM_SHOW_H_
