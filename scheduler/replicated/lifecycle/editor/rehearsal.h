// Keeps a rehearsal away from the disks of the cluster that it has copied.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_REHEARSAL_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_REHEARSAL_H_

#include <string>

#include "scheduler/replicated/store/lifecycle_table.h"
#include "scheduler/replicated/store/ownership.h"

namespace blixard::scheduler::lifecycle {

// Why the node must not start a restored VM or release its disks: no program there is known to
// check their mark. Continues the node's name. Empty if it may, and outside a rehearsal.
std::string FindRehearsalHazard(const LifecycleTable& table, const Claimant& claimant,
                                const std::string& template_name);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_REHEARSAL_H_
