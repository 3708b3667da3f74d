// Counts how many VMs of one size fit on a node.
#ifndef BLIXARD_SCHEDULER_SCORE_COPIES_H_
#define BLIXARD_SCHEDULER_SCORE_COPIES_H_

#include <cstdint>

#include "scheduler/model/demand.h"
#include "scheduler/state/fleet.h"
#include "scheduler/state/node_parts.h"

namespace blixard::scheduler {

// The most copies of `demand` that the free capacity holds, given the best choice of NUMA cells and
// GPUs.
uint32_t CountCopies(const Demand& demand, const NodeRoom& room, const NodeParts& parts);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SCORE_COPIES_H_
