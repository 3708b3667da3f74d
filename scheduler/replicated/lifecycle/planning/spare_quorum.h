// The part of spare.h that protects the quorum of this cluster's replicas. It needs no editor,
// because the leader asks it outside of commands.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_SPARE_QUORUM_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_SPARE_QUORUM_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "scheduler/replicated/store/lifecycle_table.h"
#include "scheduler/state/fleet.h"

namespace blixard::scheduler::lifecycle {

// Marks a node whose host runs a replica of this cluster. The value is the replica's ID.
inline constexpr absl::string_view kReplicaLabel = "blixard/replica";

inline std::optional<absl::string_view> ReplicaOn(const Fleet& fleet, NodeId node) {
  return fleet.attributes(Fleet::RowOf(node)).FindLabel(kReplicaLabel);
}

struct ReplicaHealth {
  std::string id{};  // as in the label
  bool is_reachable = true;
  bool is_up_to_date = true;
  bool is_voter = true;
  std::string not_ready{};       // why it cannot be relied on although it acknowledges entries
  bool has_broken_link = false;  // to another voter that the leader reaches
};
// As the leader sees them, and with the leader first. Empty if it cannot tell.
using Replicas = std::vector<ReplicaHealth>;

struct HostWait {
  std::string reason{};     // empty: there is no need to wait
  bool is_passing = false;  // it normally ends by itself
};

// Says why powering the host off would cost the quorum, or nothing. A lost voter costs nothing.
// O(nodes) for the host of a replica.
std::string CheckQuorumToFence(const Fleet& fleet, const LifecycleTable& table,
                               const Replicas& replicas, NodeId node);

// A hand-over is not urgent, so it needs every voter. The first part follows from the state, and
// says which other replica's host may go down at any moment.
std::string CheckOtherReplicaHosts(const Fleet& fleet, const LifecycleTable& table, NodeId node);
HostWait CheckQuorumToHandOver(const Replicas& replicas, absl::string_view id);

// E.g. "replica 2 is behind". Empty if it is healthy, or no voter.
std::string FindReplicaProblem(const Replicas& replicas, absl::string_view id);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_SPARE_QUORUM_H_
