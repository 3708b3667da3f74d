// Rolling maintenance: takes nodes through a drain, the operator's work and their return.
//
//   QUEUED -> DRAINING -> EMPTY -> AWAITING_CONFIRMATION or RUNNING_COMMAND -> RETURNING ->
//   RESUMING
//
// This controller makes the steps that follow from the state. The others need the world outside,
// and arrive as events (maintenance_requests.h). Until a node is handed over, stopping returns it
// to service. Afterwards nothing is known of its host, so it stays cordoned unless its agent is
// heard.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_MAINTENANCE_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_MAINTENANCE_H_

#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// Marks a node whose host runs a replica of this cluster. The value is the replica's ID.
inline constexpr absl::string_view kReplicaLabel = "blixard/replica";

void AdvanceMaintenance(Editor& editor, uint64_t id);

// kFailedPrecondition if the node's host may be about to go down. It must then be neither
// uncordoned nor removed.
absl::Status CheckNotMaintained(const Editor& editor, NodeId node);
// While this is set, the node's silence is no failure.
void SetInMaintenance(Editor& editor, NodeId node, bool is_in_maintenance);

inline bool MayHandOver(const stored::Operation& operation) {
  return operation.state() == stored::Operation::RUNNING && operation.last_error().empty() &&
         !operation.maintenance().is_paused();
}

// Whether the node that the operation selected under this ID has not been removed.
inline bool StillExists(const Fleet& fleet, const stored::Maintenance& maintenance, NodeId node) {
  return fleet.Contains(node) &&
         fleet.registration(node) <= RegistrationId{maintenance.last_registration()};
}

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_MAINTENANCE_H_
