// Plans blixardctl apply and diff, without I/O.
#ifndef BLIXARD_RPC_CLI_MANIFEST_APPLY_PLAN_H_
#define BLIXARD_RPC_CLI_MANIFEST_APPLY_PLAN_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "rpc/cli/manifest/live_objects.h"
#include "rpc/cli/manifest/manifest_reader.h"
#include "rpc/cli/manifest/packed.h"
#include "rpc/inventory/plan/plan.h"
#include "rpc/proto/output.pb.h"

namespace blixard::rpc::manifest {

struct ApplyOptions {
  std::string tenant{};  // if set, the default for VMs, and the owner of all that is touched
  bool prune = false;
  bool take_over = false;
  bool dry_run = false;
  bool lists_fields = false;  // fills in the location and fields of each Detail
};

// A phase starts only if the earlier ones have succeeded. So no VM is placed by rules that could
// not be changed, and none that may have disks is deleted while its replacement is missing. For
// this rule, the two phases that write VMs count as one, and so do the two that follow them.
enum Phase : uint8_t {
  kPruneUnplacedVms,  // before a change places them, and they get an ID that the user has not seen
  kSettings,
  kDefinitions,
  kPools,
  kVmUpdates,
  kNewVms,
  kPrunePendingVms,
  kPruneVms,
  kPruneNodes,
  kPhaseCount
};

using Detail = v1::ImportReport::Detail;

// E.g. "VM shop/web".
std::string SubjectOf(const Detail& object);

// A VM that was pending when it was read. It gets a new version when it is placed, which an earlier
// change of the same plan can cause.
struct PendingVm {
  // Whether the placed VM `now` differs from `seen` only as the plan wants.
  bool Matches(const v1::Vm& now) const;

  Packed<v1::Vm> seen{};
  Packed<v1::Vm> wanted{};
};

struct PhasePlan {
  inventory::Request FirstRequest(size_t change) const {
    return std::move(requests[change].Unpack().front());
  }

  inventory::Plan plan{};  // only `unchanged`, and the changes without their requests
  // These have one element per change.
  std::vector<PackedRequests> requests{};
  std::vector<Detail> details{};         // only the action and its object
  std::vector<Packed<Detail>> fields{};  // the location and fields, with ApplyOptions::lists_fields
  std::map<size_t, PendingVm> pending{};  // by the position of the change
  // For a dry run, by the position of the change.
  std::map<size_t, absl::Status> refusals{};
  std::map<size_t, std::string> doubts{};  // why it may fail all the same
};

// An update for which a VM may need more from its node or its quota.
struct VmGrowth {
  size_t change = 0;
  std::string node{};
  v1::ExplainVmRequest query{};
};

struct ApplyPlan {
  std::array<PhasePlan, kPhaseCount> phases{};
  inventory::Warnings warnings{};
  inventory::Warnings cautions{};  // for standard error, before any prompt or change
  // Writes that only record this manifest as the author of a safeguard. They count as no change.
  inventory::Plan adoptions{};
  std::vector<std::string> vetoes{};  // if there are any, apply must change nothing
  std::map<std::string, std::vector<std::string>> starting_vms{};  // names, by tenant
  std::vector<v1::GetVmRequest> constrained_vms{};  // those whose required selectors change
  std::set<std::string> strict_groups{};  // the names of those with a required (anti-)affinity rule

  // For a dry run, which sees the cluster without the earlier changes.
  bool is_tenant_role = false;
  std::vector<VmGrowth> growths{};
  std::set<std::string> changed_groups{};  // names
  // A change that may let a refused request succeed, by the tenant that it helps; "" is all.
  std::map<std::string, std::string> enablers{};
};

// `files` must have passed CheckManifest. Adds the errors that depend on the cluster to it, and the
// plan is valid only if there are none. kInvalidArgument: the manifest does not suit the options.
absl::StatusOr<ApplyPlan> PlanApply(ManifestReader& files, const LiveObjects& live,
                                    const ApplyOptions& options);

}  // namespace blixard::rpc::manifest

#endif  // BLIXARD_RPC_CLI_MANIFEST_APPLY_PLAN_H_
