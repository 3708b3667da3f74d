// Runs the phases of a plan of apply, and reports the result of each change.
#ifndef BLIXARD_RPC_CLI_APPLY_APPLY_PHASES_H_
#define BLIXARD_RPC_CLI_APPLY_APPLY_PHASES_H_

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "rpc/cli/manifest/apply_plan.h"
#include "rpc/client/placement_client.h"

namespace blixard::rpc {

struct ApplyReport {
  v1::ImportReport summary{};          // without its details
  std::vector<std::string> details{};  // serialized, to save memory
};

// Consumes the phases of `plan`. A dry run reports the plan's refusals and doubts instead. After a
// conflict, `replan` plans the same manifest again: a change that is no longer needed counts as
// unchanged. Nothing of the new plan is sent, since the user has not seen it.
ApplyReport RunPhases(manifest::ApplyPlan& plan, const manifest::ApplyOptions& options,
                      PlacementClient& client,
                      absl::FunctionRef<absl::StatusOr<manifest::ApplyPlan>()> replan);

// Adds to the refusals and doubts of each phase. Each dry run sees the cluster as it is, so a
// change that depends on another one gets a doubt. Afterwards `plan` must not be executed. Fails
// only if the cluster does not respond.
absl::Status PredictRefusals(manifest::ApplyPlan& plan, PlacementClient& client);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_APPLY_APPLY_PHASES_H_
