// Predicts which changes of a manifest the cluster would refuse, with the server's dry runs.
#ifndef BLIXARD_RPC_CLI_APPLY_APPLY_PREDICTION_H_
#define BLIXARD_RPC_CLI_APPLY_APPLY_PREDICTION_H_

#include "absl/status/status.h"
#include "rpc/cli/manifest/apply_plan.h"
#include "rpc/client/placement_client.h"

namespace blixard::rpc {

// Adds to the refusals and doubts of each phase. Each dry run sees the cluster as it is, so a
// change that depends on another one gets a doubt. Afterwards `plan` must not be executed. Fails
// only if the cluster does not respond.
absl::Status PredictRefusals(manifest::ApplyPlan& plan, PlacementClient& client);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_APPLY_APPLY_PREDICTION_H_
