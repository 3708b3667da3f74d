// Chooses the domain in which an affinity group starts.
#ifndef BLIXARD_SCHEDULER_SEARCH_ROOMIEST_DOMAIN_H_
#define BLIXARD_SCHEDULER_SEARCH_ROOMIEST_DOMAIN_H_

#include <cstdint>

#include "scheduler/filter/constraint.h"
#include "scheduler/index/node_set.h"
#include "scheduler/state/groups.h"

namespace blixard::scheduler {

// Returns the domain of `rule` with the most room per affinity group, counting the new one. Room is
// the number of VMs like the requested one that fit on `eligible` nodes. Returns
// NodePartition::kNoDomain if it finds no room. The rule must have a label.
//
// The domains' totals give an estimate, which ignores how the capacity is split over nodes and NUMA
// cells. The few best domains are then counted node by node.
uint32_t FindRoomiestDomain(const FilterContext& context, const GroupTable::RuleView& rule,
                            const NodeSet& eligible);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SEARCH_ROOMIEST_DOMAIN_H_
