// The kept disks of deleted VMs stay booked, so storage can be full although no VM uses it.
#ifndef BLIXARD_RPC_CLI_STORAGE_KEPT_DISKS_H_
#define BLIXARD_RPC_CLI_STORAGE_KEPT_DISKS_H_

#include "absl/strings/string_view.h"
#include "rpc/cli/command_context.h"

namespace blixard::rpc {

// If `refusals` name a full pool, node disk or quota, prints the kept disks there and how to free
// them to standard error. Prints nothing if there are none, or if they cannot be listed.
void AdviseOnKeptDisks(const CommandContext& context, absl::string_view refusals);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_STORAGE_KEPT_DISKS_H_
