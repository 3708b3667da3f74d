// The requests that start and steer a rolling maintenance (maintenance.h).
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_MAINTENANCE_REQUESTS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_MAINTENANCE_REQUESTS_H_

#include "absl/strings/string_view.h"
#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// Changes no node until the event CHECKED.
Result StartMaintenance(Editor& editor, const stored::LifecycleRequest::StartMaintenance& request,
                        stored::Eviction fallback);

// Refuses an event that does not fit the node's phase, so none takes effect twice.
Result ApplyMaintenanceEvent(Editor& editor, absl::string_view node,
                             const stored::LifecycleRequest::MaintenanceEvent& event);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_MAINTENANCE_REQUESTS_H_
