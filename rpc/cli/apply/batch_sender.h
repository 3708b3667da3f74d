// Creates the new VMs of a manifest, or makes the dry runs of the same requests.
#ifndef BLIXARD_RPC_CLI_APPLY_BATCH_SENDER_H_
#define BLIXARD_RPC_CLI_APPLY_BATCH_SENDER_H_

#include <functional>
#include <vector>

#include "absl/status/status.h"
#include "rpc/cli/manifest/apply_plan.h"
#include "rpc/cli/manifest/vm_batches.h"
#include "rpc/client/placement_client.h"

namespace blixard::rpc {

// Asks the scheduler how constrained the VMs are.
std::vector<manifest::VmWave> OrderNewVms(const manifest::ApplyPlan& plan, PlacementClient& client);

// Thread-safe.
struct BatchSender {
  // Sends the request of a batch, and returns one result per VM. An error of the whole request,
  // such as a gang that does not fit, says nothing about a single VM.
  absl::StatusOr<std::vector<absl::Status>> Send(const inventory::Request& request) const;

  PlacementClient& client;
  bool dry_run = false;
};

// Returns one result per change of kNewVms. Calls `on_progress` once per VM, on one thread.
std::vector<absl::Status> CreateNewVms(const manifest::ApplyPlan& plan, PlacementClient& client,
                                       const std::function<void()>& on_progress);

// True if there are fewer than 100 VMs, and the scheduler says that each keeps all of its feasible
// nodes wherever the VMs before it are placed. False if in doubt, and after any error.
bool FitsInFileOrder(const manifest::PhasePlan& new_vms, PlacementClient& client);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_APPLY_BATCH_SENDER_H_
