// Compares two versions of an object for the change feed.
#ifndef BLIXARD_SCHEDULER_REPLICATED_STORE_CHANGE_DETAILS_H_
#define BLIXARD_SCHEDULER_REPLICATED_STORE_CHANGE_DETAILS_H_

#include "scheduler/model/node_spec.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/store/change_feed.h"

namespace blixard::scheduler {

StateChange::Details DiffNodes(const NodeSpec& before, const NodeSpec& after);
StateChange::Details DiffNeeds(const VmNeeds& before, const VmNeeds& after);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_STORE_CHANGE_DETAILS_H_
