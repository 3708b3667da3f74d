// Plans blixardctl apply and diff, without I/O.
#ifndef BLIXARD_RPC_CLI_MANIFEST_APPLY_PLAN_H_
#define BLIXARD_RPC_CLI_MANIFEST_APPLY_PLAN_H_

#include <array>
#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "rpc/cli/manifest/live_objects.h"
#include "rpc/cli/manifest/manifest_reader.h"
#include "rpc/inventory/plan/plan.h"

namespace blixard::rpc::manifest {

struct ApplyOptions {
  std::string tenant{};  // if set, the default for VMs, and the owner of all that is touched
  bool prune = false;
  bool dry_run = false;
};

// Each phase starts only if the earlier ones have succeeded. So no VM is placed by rules that
// could not be changed, and none is deleted while its replacement is missing.
enum Phase : uint8_t { kSettings, kDefinitions, kPools, kVms, kPruneVms, kPruneNodes, kPhaseCount };
using ApplyPlan = std::array<inventory::Plan, kPhaseCount>;

// Checks the whole manifest. Errors are kInvalidArgument, with the file and line, or
// kFailedPrecondition if a new VM may run already, which a dry run records in the plan instead.
absl::StatusOr<ApplyPlan> PlanApply(const ManifestReader& files, const LiveObjects& live,
                                    const ApplyOptions& options);

}  // namespace blixard::rpc::manifest

#endif  // BLIXARD_RPC_CLI_MANIFEST_APPLY_PLAN_H_
