// What a leader knows and does (paper 5.3, 5.4.2, 8; thesis 3.10, 4, 6.4, 10.2.1).
#ifndef BLIXARD_RAFT_CORE_LEADER_H_
#define BLIXARD_RAFT_CORE_LEADER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "memory_optimization/buffer_pool.h"
#include "raft/core/configuration_change.h"
#include "raft/core/feature_level.h"
#include "raft/core/heartbeat_rounds.h"
#include "raft/core/message.h"
#include "raft/core/node_status.h"
#include "raft/core/pending_reads.h"
#include "raft/core/progress.h"
#include "raft/core/replica_state.h"
#include "raft/core/types.h"

namespace blixard::raft {

// One for each term that a replica leads: made when it is elected, destroyed when it steps down.
// What the calls promise to an owner is in raw_node.h. Not thread-safe.
class Leader {
 public:
  // Of `state.term`, which begins with an empty entry. `state` must outlive this. CHECKs that the
  // replica is a member.
  explicit Leader(ReplicaState& state);
  Leader(const Leader&) = delete;
  Leader& operator=(const Leader&) = delete;

  // leader.cc
  void Tick();
  // It hears no quorum, or is no voter any more and has handed over: it does nothing until its
  // owner destroys it.
  bool must_step_down() const { return must_step_down_; }
  void OnStored();            // the log is stable further than before
  void OnApplied();           // so is `state.applied`
  void OnNewConfiguration();  // `state.configuration` is another
  absl::StatusOr<EntryId> Propose(memory::Buffer&& payload);
  size_t UncommittedBytesLeft() const;
  void CommitTo(LogIndex index);     // as others know already
  void TransferTo(ReplicaId voter);  // itself: ends a transfer
  // Asks the most up-to-date other voter to campaign now. This leader must then step down.
  void HandOver();
  ReplicaId transferee() const { return transferee_; }
  size_t uncommitted_bytes() const { return uncommitted_bytes_; }
  std::vector<PeerStatus> PeerStatuses() const;
  bool IsReplicatingVoter(ReplicaId peer) const;

  // leader_appends.cc
  bool HasWork() const;  // appends, or a round for reads
  void SendWork() {
    StartReads();
    if (!IsAlone()) SendAppends();
  }
  void HandleAppendReply(const Message& reply);
  void HandleHeartbeatReply(const Message& reply);
  void ReportUnreachable(ReplicaId peer);

  // leader_snapshots.cc
  void ReportSnapshot(ReplicaId peer, bool delivered);
  bool WantsNewerSnapshot() const;

  // leader_changes.cc
  absl::StatusOr<EntryId> ProposeChange(const ConfigurationChange& change);
  bool IsConfirming() const;

  // leader_reads.cc
  bool HasRoomForReads() const { return !reads_.full(); }
  void AddRead(ReplicaId from, ReadToken token) { reads_.Add(from, token); }
  void RefuseReads();  // all that wait
  std::optional<LogIndex> LeaseRead() const;

 private:
  // One member, this replica included.
  struct Member {
    ReplicaId id;
    Progress progress;  // this replica's own: only `match` is used, and it is what is stable here
    uint64_t acked_round = 0;        // of heartbeats
    uint64_t acked_sent_at = 0;      // the tick at which that round was sent
    FeatureLevel newest_level = {};  // that it would be raised to, as it said last
    bool waits_for_newer_snapshot = false;
  };

  // leader.cc
  void FollowMembers(uint64_t active_until);
  // Null if nobody of that id is a member.
  Member* FindMember(ReplicaId id) {
    if (self_ != nullptr && id == self_->id) return self_;
    return const_cast<Member*>(std::as_const(*this).FindMember(id));
  }
  const Member* FindMember(ReplicaId id) const;
  bool IsAlone() const { return self_ != nullptr && members_.size() == 1; }
  Message& Send(MessageType type, ReplicaId to) {
    Message& message = state_.Send(state_.ready.now(), type, to);
    message.set_founding_mark(state_.founding_mark);  // also before it is final
    return message;
  }
  bool QuorumIsActive() const;
  void Append(Entry&& entry);
  void AppendEmpty();
  void AdvanceCommit();
  bool HasCommittedInTerm() const;
  absl::Status Transferring() const;
  void SendTimeoutNow(const Member& to);
  PeerStatus StatusOf(const Member& member) const;

  // leader_appends.cc
  bool NeedsSnapshot(const Progress& progress) const;
  bool WantsAppend(const Progress& progress) const;
  bool AnyoneWantsAppend() const;
  void SendAppends();
  void SendAppend(Member& peer);
  void SendHeartbeats();

  // leader_snapshots.cc
  bool WithholdsSnapshot(const Member& peer) const;
  bool NeedsNewerSnapshot(const Member& peer) const;
  bool HasLostData(const Member& peer) const;
  void SendSnapshot(Member& peer);

  // leader_changes.cc
  absl::Status CheckMayChange() const;
  absl::Status CheckVotersHaveData(const ConfigurationChange& change) const;
  absl::Status CheckNewVoters(const ConfigurationChange& change) const;
  absl::Status CheckNewVoter(ReplicaId id) const;
  EntryId AppendChange(const ConfigurationChange& change, memory::Buffer payload);
  void LeaveJointIfDue();
  void ConfirmChange();
  void FoundGroupIfNew();
  FeatureLevel LevelOfAll() const;
  void RaiseLevelIfDue();

  // leader_reads.cc
  bool CanStartReads() const;
  void StartReads();
  void AnswerReads();
  void AnswerRead(const WaitingRead& read, bool refused);

  ReplicaState& state_;
  std::vector<Member> members_;   // of the configuration, ascending by id
  Member* self_ = nullptr;        // in members_; null once this replica is none of them
  uint64_t memberships_ = 0;      // members met, one that comes back once more
  size_t uncommitted_bytes_ = 0;  // payloads above the commit index
  uint32_t heartbeat_elapsed_ticks_ = 0;
  uint64_t judged_from_;  // tick; before it nobody need have been heard
  bool must_step_down_ = false;

  LogIndex pending_change_;  // no change is proposed before this is applied
  LogIndex confirmation_;    // of what confirms the configuration; 0 = to be appended
  LogIndex raise_;           // the last that was proposed

  ReplicaId transferee_ = kNoReplica;
  uint32_t transfer_elapsed_ticks_ = 0;
  bool lease_is_broken_ = false;  // somebody was told to campaign

  HeartbeatRounds rounds_;
  LeaderReads reads_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_CORE_LEADER_H_
