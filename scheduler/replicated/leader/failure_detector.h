// Answers two questions about each node with an agent, in the leader's memory.
//
// Is it heard? After a lease without a heartbeat it is unheard, whatever any client does.
//
// Could the cluster have heard it? Only that time counts as its silence. A refusal of the node
// itself shows that it is alive, and restarts its silence. While a replica may be refusing any
// node, the detector is in doubt: all silences stand still, and continue afterwards.
//
// An agent learns of a shorter lease only from its next heartbeat, which is up to a quarter of the
// former length away. Until it certainly has, its lease starts half of the former length later.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LEADER_FAILURE_DETECTOR_H_
#define BLIXARD_SCHEDULER_REPLICATED_LEADER_FAILURE_DETECTOR_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "raft/core/types.h"
#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::scheduler {

// Not thread-safe.
class FailureDetector {
 public:
  using Time = std::chrono::steady_clock::time_point;
  using Duration = Time::duration;

  // Replicas report more often than this, so a report also holds for this long.
  static constexpr std::chrono::milliseconds kReportTimeout{1500};

  struct Agent {
    NodeId node = kNoNode;
    uint64_t incarnation = 0;
  };
  struct Doubt {
    std::string reason{};
    Time since{};
    Time last{};
  };
  struct Verdict {
    bool is_unheard = false;  // at most one of these two is set
    bool is_silent = false;
    const Doubt* refusal = nullptr;  // only with one of them; valid until the next call
    int64_t certificate_expiry = 0;
  };

  // A host with the identity of a node's host, and another boot ID.
  enum class Boot : uint8_t { kReboot, kUndecided, kClone };

  Duration length() const { return length_; }
  // Gives every node a full lease, because `length` is new or this replica was not listening.
  void GrantLeases(Duration length, Time now);
  // `length` is the greatest that an earlier leader or the response to its join may have told the
  // agent. That is of no effect once enough of its heartbeats have arrived here.
  void InheritLease(const Agent& agent, Duration length, Time now);
  // Whether the agent may be running, and waiting for the interval of a longer lease.
  bool MayUseLongerLease(const Agent& agent, Time now) const;
  void ForgetNodes();  // when this replica does not lead

  // `relay` is the replica that received it, if another; call OnReport first. The response must
  // state `length` or less.
  void OnHeartbeat(const Agent& agent, Duration length, raft::ReplicaId relay,
                   int64_t certificate_expiry, Time now);
  void OnRefusal(const Agent& agent, absl::string_view reason, Time now);
  void OnAnonymousRefusal(absl::string_view reason, Time now);
  // Once a replica has not reported for kReportTimeout, the nodes that it served get a full lease,
  // in which their agents can find another replica.
  void OnReport(raft::ReplicaId replica, Time now);
  // The members that have just answered and should be reporting. One that answers twice without a
  // report in between causes doubt, until it reports or stops answering.
  void OnAnswers(absl::Span<const raft::ReplicaId> members);
  // Such a host tries to join. It is a clone if the agent keeps being heard after its first
  // attempt, and has rebooted once the agent has not been heard for half a lease, or a whole one in
  // doubt. A lease counts as two minutes at most.
  Boot OnOtherBoot(const Agent& agent, uint64_t boot_id, Time now);
  void Tick(Time now);  // call it more often than kReportTimeout

  Verdict Evaluate(NodeId node, const stored::NodeRecord& record, Time now);
  // Whether the cluster could have heard the agent for longer than `time`, and is not in doubt.
  bool IsSilentFor(const Agent& agent, Duration time, Time now) const;
  // Null unless the detector is in doubt about every node.
  const Doubt* FindDoubt(Time now) const { return Holds(doubt_, now) ? &*doubt_ : nullptr; }
  // Whether it has listened for too short a time to know that an earlier doubt has ended.
  bool IsWarmingUp(Time now) const { return now - granted_.real <= length_ / 2; }
  // Errors: kAborted if a heartbeat is due and may have been refused, or MayUseLongerLease.
  absl::StatusOr<std::optional<Time>> FindLastHeartbeat(const Agent& agent, Time now) const;
  // Whether this leader has listened for more than a heartbeat interval, and heard none.
  bool IsHeartbeatOverdue(const Agent& agent, Time now) const;

 private:
  // The start of a lease, on the real clock and on the one that stands still in doubt.
  struct Start {
    Time real{};
    Time listening{};
  };
  // What the agent has been told of the lease's length.
  struct Grant {
    Duration length{0};       // the greatest that it may be using
    Start at{};               // when it last may have begun an interval
    Duration latest{0};       // in the last response
    uint64_t heartbeats = 0;  // of the lease, before the first response with `latest`
  };
  struct Lease {
    uint64_t incarnation = 0;
    Start start{};
    Grant grant{};
    std::optional<Time> heard_at{};
    raft::ReplicaId relay = raft::kNoReplica;
    int64_t certificate_expiry = 0;
    std::optional<Doubt> refusal{};  // since the last heartbeat
    uint64_t heartbeats = 0;         // a burst counts as one
    Time counted_at{};
    std::map<uint64_t, uint64_t> other_boots{};  // `heartbeats` at the first attempt of each
  };

  Start StartAt(Time now) const;
  Start StartOf(const Lease& lease, Duration max_delay = Duration::max()) const;
  Lease& LeaseOf(const Agent& agent, Time now);
  const Lease* FindLease(const Agent& agent) const;
  bool Holds(const std::optional<Doubt>& doubt, Time now) const;
  void Renew(std::optional<Doubt>& doubt, absl::string_view reason, Time now) const;
  void Pause(absl::string_view reason, Time now);
  void ExtendLeasesOfLostRelays(Time now);

  Duration length_{0};
  Start granted_;  // no lease starts earlier
  absl::flat_hash_map<NodeId, Lease> leases_;
  std::map<raft::ReplicaId, Time> reports_;            // the latest of each
  std::map<raft::ReplicaId, int> unreported_answers_;  // consecutive
  std::optional<Doubt> anonymous_refusal_;
  std::optional<Doubt> doubt_;  // that, or a member that does not report
  Time reason_seen_at_;         // of doubt_
  Time paused_until_;
  Duration paused_{0};  // in total, up to then
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_LEADER_FAILURE_DETECTOR_H_
