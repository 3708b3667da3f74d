// Names a node for a VM that cannot grow where it is.
#ifndef BLIXARD_RPC_CLI_VM_RESIZE_ADVICE_H_
#define BLIXARD_RPC_CLI_VM_RESIZE_ADVICE_H_

#include <string>

#include "rpc/cli/command_context.h"
#include "rpc/cli/vm_flags.h"

namespace blixard::rpc {

// A clause for the refusal, with the `vm migrate` after which the size in `flags` fits. Empty if
// there is no such node, or if the caller may not ask.
std::string SuggestNodeForResize(const VmFlags& flags, const CommandContext& context);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_VM_RESIZE_ADVICE_H_
