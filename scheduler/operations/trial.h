// Placement steps that the operation planners share.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_TRIAL_H_
#define BLIXARD_SCHEDULER_OPERATIONS_TRIAL_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/types/span.h"
#include "scheduler/model/refusal.h"
#include "scheduler/operations/resident_vm.h"
#include "scheduler/planners/place.h"
#include "scheduler/search/engine.h"
#include "scheduler/state/node_parts.h"

namespace blixard::scheduler {

// Books all of `vms` or none, with the gang search. On failure the decisions are those in the given
// order, and the last one is not kPlaced.
std::vector<Decision> PlaceAll(Engine& engine, absl::Span<const VmToPlace> vms);

// Says why the search that has just returned `decision` found no node: the most common reason among
// the eligible nodes, or else among those that take VMs, or kCordoned if there are none.
BlockedVm ExplainSearch(Engine& engine, uint64_t vm, const Claim& claim, const Decision& decision);

// The same for the check of one node that has just returned `misfit`.
BlockedVm ExplainCheck(const Engine& engine, uint64_t vm, Misfit misfit);

// The same, but also names a pool or CPU feature.
BlockedVm ExplainCheck(Engine& engine, uint64_t vm, const Claim& claim, const NodeVerdict& verdict);
// For a VM that is not movable.
BlockedVm ExplainImmovable(const ResidentVm& vm);

// Adds a row to a bitmap for Claim::excluded_rows.
void Exclude(std::vector<uint64_t>& rows, size_t row);

// For the second end of a move, which books no pool amounts either.
inline Claim WithoutQuota(Claim claim) {
  claim.counts_for_tenant = claim.counts_for_pools = false;
  claim.may_use_failover_reserve = true;
  return claim;
}

// Whether the node has room for the demand on exactly these cells and GPUs.
bool FitsAsGiven(const Fleet& fleet, const Demand& demand, const Holding& holding);

// Whether the cells, GPUs and extended resources have room for the demand.
bool PartsFit(const NodeParts& parts, const Demand& demand);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_TRIAL_H_
