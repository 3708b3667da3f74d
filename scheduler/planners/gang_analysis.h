// What can be known about a gang without searching: bounds, symmetries and a good order.
#ifndef BLIXARD_SCHEDULER_PLANNERS_GANG_ANALYSIS_H_
#define BLIXARD_SCHEDULER_PLANNERS_GANG_ANALYSIS_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/types/span.h"
#include "scheduler/planners/place.h"
#include "scheduler/search/engine.h"
#include "scheduler/state/groups.h"
#include "scheduler/state/ledger.h"

namespace blixard::scheduler {

using GangMembers = absl::Span<const VmToPlace* const>;

// Whether the VMs can swap places in any arrangement.
bool AreInterchangeable(const VmToPlace& a, const VmToPlace& b);
bool HasRule(const Ledger& ledger, const Claim& claim, const GroupTable::RuleView& rule);

// Running VMs come first, then those with a given node, then the others by size. Ties keep their
// order in the array that all must point into.
enum class SizeOrder : uint8_t { kLargestFirst, kSmallestFirst };
void SortGang(std::vector<const VmToPlace*>& members, SizeOrder order);

// The least search whose failure proves that the members do not fit.
enum class Proof : uint8_t {
  kDomains,  // one greedy pass per affinity domain
  kNodes,    // every assignment of members to nodes
  kNone,     // the choice of cells or GPUs matters too, or the order within a spread rule
};
Proof FindProof(const Ledger& ledger, GangMembers members);

// False if the fleet has too little free capacity, or too few domains for an anti-affinity rule,
// even when `spare` members are left out. O(nodes).
bool MayFit(Engine& engine, GangMembers members, size_t spare);

// Adds to `rows` the domains of an affinity rule that are too small for its members, even when
// `spare` of them are left out. O(nodes).
void ExcludeSmallDomains(Engine& engine, const GroupTable::RuleView& rule, GangMembers members,
                         size_t spare, std::vector<uint64_t>& rows);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_PLANNERS_GANG_ANALYSIS_H_
