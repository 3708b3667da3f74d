// The settings of the cluster, the disruption budgets of groups and the limits of tenants.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_POLICIES_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_POLICIES_H_

#include "scheduler/replicated/lifecycle/editor.h"

namespace blixard::scheduler::lifecycle {

Result SetSettings(Editor& editor, const stored::Settings& changes);
Result SetPolicy(Editor& editor, const stored::Policy& changes);

// Checks the priority against the cap of the request's tenant.
Result CheckPriority(const Editor& editor, const stored::VmOptions& options);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_POLICIES_H_
