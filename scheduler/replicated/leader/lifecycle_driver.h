// Tracks the nodes' leases in the leader's memory, and says when the controllers have work.
//
// It has no thread or clock. Its owner calls Poll about ten times a second on every replica, and
// proposes the result. An idle cluster proposes nothing.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LEADER_LIFECYCLE_DRIVER_H_
#define BLIXARD_SCHEDULER_REPLICATED_LEADER_LIFECYCLE_DRIVER_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "scheduler/replicated/leader/placement_planner.h"

namespace blixard::scheduler {

// Thread-safe.
class LifecycleDriver {
 public:
  using Time = raft::LogClock::TimePoint;

  // `planner` must outlive the driver.
  explicit LifecycleDriver(const PlacementPlanner& planner) : planner_(planner) {}

  // Renews a lease and returns its length. Only for the leader. Never waits for the planner.
  // Errors: kNotFound; kFailedPrecondition as lifecycle::CheckIncarnation.
  // `relay` is the replica that received it, if another; call OnRelay first.
  absl::StatusOr<std::chrono::seconds> Heartbeat(absl::string_view node, uint64_t incarnation,
                                                 Time now,
                                                 raft::ReplicaId relay = raft::kNoReplica);

  // A replica that relays heartbeats has called. Once it has not for kRelayTimeout, the nodes that
  // it served get a full lease, in which their agents can find another replica.
  static constexpr std::chrono::milliseconds kRelayTimeout{1500};
  void OnRelay(raft::ReplicaId relay, Time now);

  // Gives every node a full lease from `now`, because heartbeats may not have reached this replica.
  // A silent node stays silent, but is not fenced for two more leases.
  void ExtendLeases(Time now);

  // When the node's current agent last sent one to this leader, if ever. Errors: kNotFound;
  // kAborted for half a lease after ExtendLeases.
  absl::StatusOr<std::optional<Time>> FindLastHeartbeat(absl::string_view node);

  // Returns the body of a RequestOp::kLifecycle to propose, if there is work. Call it again only
  // after that proposal has ended. May wait for the planner.
  std::optional<std::string> Poll(Time now);

  // Returns a node on which to run the fence command: one that has been silent for two leases, and
  // in that time was not empty in maintenance, without a pause or a mass failure. The same node is
  // returned again after another lease.
  struct FenceTarget {
    std::string node{};
    uint64_t incarnation = 0;
  };
  std::optional<FenceTarget> NextToFence(Time now);

 private:
  struct Lease {
    uint64_t incarnation = 0;
    Time renewed{};
    bool is_heard = false;  // false: granted without a heartbeat
    raft::ReplicaId relay = raft::kNoReplica;
    Time granted_at{};  // when that replica was lost
    Time next_fence{};
    Time exempt_at{};  // when it was last seen paused, or empty in maintenance
  };

  bool IsFencingPaused(const ClusterState& state) const;
  void ExtendLeasesOfLostRelays(Time now);
  bool IsSilent(const stored::Record& node, Time now);

  const PlacementPlanner& planner_;
  std::mutex mutex_;
  // Guarded by mutex_.
  raft::Term term_;
  std::chrono::milliseconds length_{0};
  Time granted_at_;         // every lease runs from here at the earliest
  Time fencing_paused_at_;  // when a pause or a mass failure was last seen
  raft::LogTime log_time_;  // as of the last poll
  Time last_poll_;
  Time next_scan_;
  std::optional<Time> extended_at_;
  absl::flat_hash_map<NodeId, Lease> leases_;
  std::map<raft::ReplicaId, Time> relays_;  // when each last called
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_LEADER_LIFECYCLE_DRIVER_H_
