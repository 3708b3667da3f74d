// Transfers leadership when another voter should lead: because this replica has no disk space, has
// a slow disk, is stuck, cannot copy its state, is stopping or is a tie-breaker, on request, or to
// spread the leaders of many groups over their processes.
//
// A leader reviews its state once per election timeout. If it has a reason, it polls the voters for
// their Fitness, and chooses when all have answered or it stops waiting for the rest.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_SUCCESSION_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_SUCCESSION_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "raft/core/raw_node.h"
#include "raft/runtime/replica/leader_counts.h"
#include "raft/runtime/replica/peer_note.h"
#include "raft/runtime/replica/successor.h"
#include "raft/runtime/replica/voter_backoff.h"
#include "raft/runtime/replica_config.h"
#include "raft/runtime/replica_request.h"
#include "raft/runtime/transport.h"

namespace blixard::raft {

// For RawNodeConfig. A tie-breaker reports 0 in polls, so that older leaders too prefer other
// voters.
inline uint32_t ElectionPriorityOf(const ReplicaConfig& config) {
  return config.tie_breaker ? 1 : config.priority;
}

// Deterministic. Not thread-safe. A poll does not allocate unless the group has grown.
class Succession {
 public:
  // After handing over because of a slow disk or a failed copy, a replica does not do so again for
  // this long, and takes no leadership for balance. So two such replicas do not pass it back and
  // forth.
  static constexpr absl::Duration kCooldown = absl::Minutes(10);
  // A tie-breaker avoids a voter for this many election timeouts at first, and for kCooldown at
  // most.
  static constexpr uint64_t kFirstBackoffElections = 10;

  struct Options {
    std::function<uint64_t()> spare_bytes = nullptr;  // of the disk, as in Fitness; null: unlimited
    LeaderCounts* counts = nullptr;  // of the process; null: it has only this group
    bool balances = false;           // needs `counts`
  };

  // `node`, `transport` and the counts outlive it.
  Succession(const ReplicaConfig& config, RawNode& node, Transport& transport, Options options);

  void Tick();
  void OnNote(const PeerNote& note);
  void OnWrite(uint64_t duration_ns) {
    write_sum_ns_ += duration_ns;
    ++writes_;
  }
  // Call it whenever the node's term, role or leader has changed.
  void OnLeadershipChange();
  // Also set while the log waits for a file descriptor.
  void set_lacks_space(bool lacks_space) { lacks_space_ = lacks_space; }
  // Also set while the state machine restores a snapshot.
  void set_stalled(bool is_stalled) { is_stalled_ = is_stalled; }
  // A stuck leader transfers leadership, but only to a voter that has applied the log.
  void set_stuck(bool is_stuck) { is_stuck_ = is_stuck; }
  // A peer waits for a snapshot that this leader cannot write. A successor needs `needed_bytes` of
  // free disk space.
  void OnCopyFailed(uint64_t needed_bytes = 0);

  // Asks a peer whether it has applied the log, unless it does not even have it. SaysCurrent is
  // true of an answer that says so.
  void AskWhetherCurrent(const PeerStatus& peer);
  static bool SaysCurrent(const PeerNote& note);

  // Executes a ReplicaRequest::Kind::kTransfer. One without a target waits for a poll, which the
  // next request cuts short. If no voter reports that it is fit, the longest log decides.
  void Transfer(ReplicaRequest request);
  // Hands over now, and refuses leadership from now on.
  void PrepareToStop();
  // Whether a poll or a transfer is in progress.
  bool is_handing_over() const {
    return reason_ != TransferReason::kNone ||
           (successor_ != kNoReplica && (leads() || node_.leader() == kNoReplica));
  }
  // Ends a waiting request, and withdraws the replica from the counts. No other call may follow.
  void End();

 private:
  bool leads() const { return node_.role() == Role::kLeader; }
  Fitness Describe() const;
  void Review();
  bool IsBalanceDue();
  bool IsPollOverdue() const;
  bool IsFeedingNewMember() const;
  void Poll(TransferReason reason);
  void Ask(ReplicaId peer, uint64_t poll);
  void Decide();
  void LogTransfer(TransferReason reason) const;
  absl::Status TransferAsRequested();
  absl::Status TransferTo(ReplicaId successor);
  void EndRequest(const absl::Status& status);
  ReplicaId FindSilentVoter() const;
  bool HasBeenSlowForLong(ReplicaId faster);
  void SetSuccessor(ReplicaId successor);
  void SetCounted(bool is_counted);

  RawNode& node_;
  Transport& transport_;
  const Options options_;
  const uint64_t slow_disk_ticks_;
  const uint64_t cooldown_ticks_;
  std::optional<VoterBackoff> tie_breaker_;  // set if this replica is one, or has priority 0
  uint64_t now_ = 0;                         // in ticks, like the other times

  bool lacks_space_ = false;
  uint32_t reviews_without_space_ = 0;
  bool is_stalled_ = false;
  bool is_stuck_ = false;
  bool is_stopping_ = false;

  uint64_t write_sum_ns_ = 0;  // since the last review
  uint64_t writes_ = 0;
  uint64_t write_ns_ = 0;  // the last mean
  uint64_t reviews_without_write_ = 0;
  std::optional<uint64_t> slow_since_;
  uint64_t cooldown_until_ = 0;

  uint64_t members_digest_ = 0;  // at the last review
  uint64_t unchanged_reviews_ = 0;

  TransferReason reason_ = TransferReason::kNone;  // of the poll in progress
  std::optional<ReplicaRequest> request_;          // that waits for it
  uint64_t copy_bytes_ = 0;                        // that a voter needs, for kCannotCopy
  uint64_t polled_at_ = 0;
  size_t asked_ = 0;
  std::vector<Fitness> answers_;
  std::vector<ReplicaId> ever_answered_;
  std::array<LogIndex, 2> recent_commits_{};  // samples, the older one first

  ReplicaId successor_ = kNoReplica;
  uint64_t transfer_until_ = 0;
  bool is_counted_ = false;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_SUCCESSION_H_
