// Decides whether apply may create new VMs in the order of the file. VM IDs, and with them MAC
// addresses, follow the order of creation, and users of small manifests rely on that.
#ifndef BLIXARD_RPC_CLI_APPLY_FILE_ORDER_H_
#define BLIXARD_RPC_CLI_APPLY_FILE_ORDER_H_

#include "rpc/cli/manifest/apply_plan.h"
#include "rpc/client/placement_client.h"

namespace blixard::rpc {

// True if there are fewer than 100 VMs, and the scheduler says that each keeps all of its feasible
// nodes wherever the VMs before it are placed. False if in doubt, and after any error.
bool FitsInFileOrder(const manifest::PhasePlan& new_vms, PlacementClient& client);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_APPLY_FILE_ORDER_H_
