// The first member of an affinity group fixes the domain of all others. Gangs and counts use these
// functions to try only the domains that may be large enough.
#ifndef BLIXARD_SCHEDULER_PLANNERS_AFFINITY_DOMAINS_H_
#define BLIXARD_SCHEDULER_PLANNERS_AFFINITY_DOMAINS_H_

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "scheduler/index/node_set.h"
#include "scheduler/state/groups.h"
#include "scheduler/state/ledger.h"

namespace blixard::scheduler {

// A required affinity rule of the claim that has no member yet; of several, the one with the most
// domains.
std::optional<GroupTable::RuleView> FindOpenAffinity(const Ledger& ledger, const Claim& claim);

// Upper bounds on what one domain can take.
struct DomainBound {
  uint64_t copies = 0;             // of the demand
  std::array<uint64_t, 3> free{};  // on the nodes that can take a copy, in the order of kDimensions
};

// The bounds by domain number, counting only `nodes`. O(nodes).
std::vector<DomainBound> ComputeDomainBounds(const Ledger& ledger, const GroupTable::RuleView& rule,
                                             const NodeSet& nodes, const Claim& claim);

// Adds a domain's nodes to a bitmap that covers all rows.
void AddDomainRows(const GroupTable::RuleView& rule, uint32_t domain, std::vector<uint64_t>& rows);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_PLANNERS_AFFINITY_DOMAINS_H_
