// The Raft protocol as a machine without surroundings: one replica of one group (Ongaro,
// Ousterhout: "In Search of an Understandable Consensus Algorithm", the paper; Ongaro's
// dissertation, the thesis).
//
// The owner feeds it ticks, proposals and messages, and executes what Ready() hands back:
//
//   if (node.HasReady()) {
//     const ReadyBatch& ready = node.Ready();
//     Send(ready.messages);
//     Store(ready.append);
//     Send(ready.append.messages);
//     Apply(ready.apply.committed);  // configuration entries: ApplyConfigurationChange
//     Answer(ready.reads);
//     node.Advance();
//   }
//
// Storing and applying may also be done elsewhere while the machine goes on; see
// RawNodeConfig::async_storage_writes and Completed.
//
// Pure: no clock, thread, lock, file, socket or random device; the same calls give the same
// answers. Not thread-safe. Nothing here calls back. A broken invariant stops the process (CHECK):
// a replica that is wrong must not go on. Messages are taken in as genuine: the transport must only
// let members of the cluster in, and DecodeMessage verifies payloads.
//
// Membership changes take effect when they are applied. That is safe because a leader proposes one
// at a time (thesis 4.1), not before something of its own term is committed (raft-dev 2015), and a
// replica does not campaign with a committed change it has not applied (etcd-io/raft #234), and
// takes all changes in its log but the last for committed. So who holds a change campaigns in the
// configuration before it or in that after it, whose majorities meet; and who does not hold it
// loses to the majority that committed it.
//
// A change is done when it is confirmed: an empty entry behind it, by which whoever holds it knows
// after a power cut that the change is committed, is committed by the new voters. From then on any
// majority of them does without all others, be they destroyed. See confirmed_change().
//
// A leader that is no voter any more stops once that is confirmed, and goes on to vote and to tell
// what is committed: until then those who do not know it yet need both.
//
// In steady state no call allocates, except that the log takes a chunk per kLogChunkEntries
// entries, and that only until Compact gives chunks back.
#ifndef BLIXARD_RAFT_CORE_RAW_NODE_H_
#define BLIXARD_RAFT_CORE_RAW_NODE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "memory_optimization/buffer_pool.h"
#include "memory_optimization/split_mix.h"
#include "raft/core/configuration.h"
#include "raft/core/configuration_change.h"
#include "raft/core/entry.h"
#include "raft/core/leader.h"
#include "raft/core/message.h"
#include "raft/core/node_status.h"
#include "raft/core/pending_reads.h"
#include "raft/core/quorum.h"
#include "raft/core/raft_log.h"
#include "raft/core/raw_node_config.h"
#include "raft/core/ready_batch.h"
#include "raft/core/replica_state.h"
#include "raft/core/snapshot_meta.h"
#include "raft/core/types.h"

namespace blixard::raft {

// What storage and the state machine recovered.
struct RestoredLog {
  HardState hard_state;
  // The newest snapshot. With `last` {0, 0}, the configuration the group begins with, the same on
  // every first member. An empty configuration: this replica is not a member yet, or its disk was
  // lost. It takes part in no election until a leader has sent it a snapshot.
  SnapshotMeta snapshot;
  std::vector<Entry> entries;                 // from snapshot.last.index + 1, without a gap
  LogIndex applied;                           // the state machine has everything up to here
  GroupIdentity founding_mark = kNoIdentity;  // the last ReadyAppend::founding_mark
};

class RawNode {
 public:
  // A follower without a leader. Errors: what RawNodeConfig::Validate says; kFailedPrecondition
  // when the state machine is behind the snapshot or ahead of the log, or when the log is of a
  // level above RawNodeConfig::newest_level. CHECKs that the rest is what a replica can have
  // written.
  static absl::StatusOr<std::unique_ptr<RawNode>> Create(const RawNodeConfig& config,
                                                         RestoredLog restored);

  RawNode(const RawNode&) = delete;
  RawNode& operator=(const RawNode&) = delete;

  // One tick of the owner's clock went by: may start an election, send heartbeats, step down.
  void Tick();

  // By the owner's clock `ticks` ticks have passed since this node was made, though Tick may have
  // been called for fewer: its owner was held up and does not make up for all of it. Moves the
  // clock that leases are measured by and nothing else; less than it knows already changes nothing.
  // An owner that leaves out ticks, or is late with them, calls this before every LeaseRead, with a
  // time read after the reads it asks for have arrived: being held up from then on does no harm.
  void ClockIsAt(uint64_t ticks);

  // Starts an election now, as if the election timeout had passed. Nothing on a leader, on a
  // replica that is no voter, that LostData, that has not applied a committed membership change,
  // or, with leases, that hears from a leader.
  void Campaign();

  // Appends a command and returns its place in the log. It is committed once it comes back in
  // ReadyApply::committed with the same id, and lost for good once another entry does at its index.
  // Takes the payload, which must not change any more, and its checksum.
  // Errors: kFailedPrecondition unless leader; kUnavailable during a leadership transfer or a
  // founding; kInvalidArgument for a payload that is empty or larger than max_entry_bytes or
  // max_uncommitted_bytes; kResourceExhausted when it is larger than UncommittedBytesLeft().
  absl::StatusOr<EntryId> Propose(memory::Buffer payload);

  // Payload bytes that Propose takes now: a leader accepts any payload of 1 to this many bytes and
  // no more than max_entry_bytes. 0 unless leader, and during a leadership transfer.
  size_t UncommittedBytesLeft() const;

  // Appends a change of membership. It takes effect where and when its entry is applied.
  // Errors: kFailedPrecondition unless leader, for a new voter beyond max_new_voter_lag, and for
  // any added voter that has lost data; kUnavailable (later it may pass) while another change is
  // not confirmed, before the leader's own empty entry is committed (raft-dev 2015, "bug in
  // single-server membership changes") and during a leadership transfer; what Apply and
  // CheckChangesSomething say of it and the present configuration.
  absl::StatusOr<EntryId> ProposeConfigurationChange(const ConfigurationChange& change);

  // The owner applies `entry`, of type kConfiguration: every such entry of ReadyApply::committed,
  // in log order, before it says that it is applied (CHECKed). Returns the configuration from here
  // on. A change that cannot be applied changes nothing, on every replica alike.
  Configuration ApplyConfigurationChange(const Entry& entry);

  // Takes in what a peer sent. `message.entries` is emptied and keeps its capacity. A message that
  // is out of date is dropped and OK. Senders need not be members: a replica that lags behind may
  // not know a new one yet. Errors (nothing has changed then, and `message` is untouched):
  // kInvalidArgument for another cluster, another group's identity, another receiver, a sender that
  // is nobody or this replica, or content that no replica sends; kDataLoss for a snapshot whose
  // configuration cannot be read; kFailedPrecondition for one of a level that this program does not
  // know.
  absl::Status Step(Message& message);

  bool HasReady() const;

  // Everything to do since the last batch. CHECKs that the last one was closed by Advance. Tick,
  // Step and Propose may be called in between; what they cause is in the next batch.
  const ReadyBatch& Ready();

  // Closes the batch. In synchronous mode: it is stored as ReadyAppend asks, and applied.
  void Advance();

  // Asynchronous mode: the append, the apply, was executed, and every one before (CHECKed).
  void Completed(AppendDone done);
  void Completed(ApplyDone done);

  // Asks from which index on the state machine shows everything that was committed before now; the
  // answer is in ReadyBatch::reads, once per token, and never waits for ever: a leader refuses at
  // step-down, a follower when its leader changes or keeps silent for an election timeout.
  // Errors: kUnavailable when no leader is known, kResourceExhausted beyond max_pending_reads.
  absl::StatusOr<ReadToken> ReadIndex();

  // The read index by this leader's clock alone, without a message (thesis 6.4.1): the present
  // commit index while its lease lasts. Nothing unless leases are enabled, before a commit in the
  // leader's term, and for the rest of a term in which a leadership transfer was tried: whoever was
  // asked to campaign ignores the stickiness on which the lease rests (etcd #12704).
  std::optional<LogIndex> LeaseRead() const;

  // Has `to` campaign as soon as it has the whole log. On a follower the leader is asked to. The
  // outcome shows in SoftState; without one in an election timeout the leader takes proposals
  // again. To itself: ends a transfer. Errors: kUnavailable when no leader is known;
  // kInvalidArgument when `to` is no voter.
  absl::Status TransferLeader(ReplicaId to);

  // The owner knows that the leader is gone: others may be voted for without waiting for the
  // election timeout. Nothing on a leader, and nothing with leases.
  void ForgetLeader();

  // Reports whether the owner's log or state machine is stuck. A stalled replica does not campaign,
  // and a stalled leader steps down and asks the most up-to-date voter to campaign. The only voter
  // of a group is exempt, so repeat the call while the stall lasts: the membership may change.
  void SetStalled(bool stalled);

  // While this is set and the log is empty, an election needs the pre-vote of every voter, because
  // an absent voter may hold the data of a group whose other voters have lost their disks.
  void SetAwaitsAllFounders(bool awaits) { awaits_all_founders_ = awaits; }
  // The voters that did not support the last such pre-vote, in ascending order. Empty unless this
  // replica still waits for them. Valid until the next call that changes the node.
  absl::Span<const ReplicaId> awaited_founders() const;

  // The transport lost messages to `peer` or its connection: probe before sending ahead again.
  // Nothing unless leader; unknown peers are ignored.
  void ReportUnreachable(ReplicaId peer);

  // What became of the snapshot that a kSnapshot message to `peer` stands for. Must be called for
  // each, or nothing else is sent to that peer until it says itself that it has it.
  void ReportSnapshot(ReplicaId peer, bool delivered);

  // This leader can feed a member only once its owner has taken a snapshot of what is applied now,
  // and given it to SetSnapshot: that member was a voter, lost its disk, and was removed and added
  // anew under its id behind the present one. Only with max_new_voter_lag.
  bool WantsNewerSnapshot() const;

  // This replica has a newer durable snapshot of its state machine; peers that are too far behind
  // are sent it. CHECKs that it is not older than the last one nor ahead of what was applied, and
  // that its term and configuration are those of the log there, as far as that is known.
  void SetSnapshot(SnapshotMeta snapshot);

  // Drops entries up to `through` from memory; CHECKs that they are applied, covered by the
  // snapshot and not in an open batch. Peers that still need them will be sent the snapshot.
  void Compact(LogIndex through);

  ReplicaId id() const { return state_.config.id; }
  Role role() const { return role_; }
  Term term() const { return state_.term; }
  ReplicaId leader() const { return leader_; }  // kNoReplica = not known
  LogIndex commit_index() const { return state_.log.commit_index(); }
  LogIndex last_index() const { return state_.log.last_index(); }
  LogIndex applied_index() const { return state_.applied; }
  const Configuration& configuration() const { return state_.configuration; }
  // Only with priority 0: a candidate has lacked this replica's entries, and no other replica has
  // led since. It then campaigns, and its owner should transfer the leadership once it has won.
  bool blocks_election() const { return blocks_election_; }
  GroupIdentity identity() const { return state_.identity(); }  // of the group, once it is known
  // The identity, or until then the founding mark once that is final. Step rejects other origins.
  GroupIdentity origin() const { return state_.origin(); }
  // On a leader: whether `peer` is another voter that responds and is being sent the newest
  // entries.
  bool IsReplicatingVoter(ReplicaId peer) const {
    return leadership_.has_value() && leadership_->IsReplicatingVoter(peer);
  }
  // The newest change of membership that this replica has led through: a majority of the voters it
  // made has stored that it is committed, so nobody else is needed any more, even after a power cut
  // of all. It stays known when this leader was removed by it. On a leader NodeStatus's
  // configuration_index means that nothing is under way; else no change is proposed.
  LogIndex confirmed_change() const { return state_.confirmed_change; }
  // This leader confirms what an earlier one changed, or raises the level of its group: nobody
  // asked for that, it ends by itself, and until then no change is taken.
  bool IsConfirming() const { return leadership_.has_value() && leadership_->IsConfirming(); }
  const SnapshotMeta& snapshot() const { return state_.snapshot; }
  const RawNodeConfig& config() const { return state_.config; }

  // The leader has found that this replica no longer has what it acknowledged: its log ends before.
  // It neither votes nor campaigns in this life, for it may have forgotten a vote, and tells every
  // leader; nothing it acknowledges counts. It takes in the log again, unless it has nothing at all
  // and max_new_voter_lag is set: then it is given nothing, and stays so in later lives, too. It
  // should be removed and added again as a learner.
  //
  // So does who comes with nothing to a group that was raised, for then every voter had stored
  // something. It may have been started on a wrong disk: with its own it is what it was.
  bool LostData() const { return lost_data_; }

  // Allocates; for people and metrics, not for every message.
  NodeStatus GetStatus() const;

  // To look at, by whoever checks invariants over several replicas.
  const RaftLog& log() const { return state_.log; }

 private:
  // What is known of a term. It begins anew with each.
  struct TermState {
    ReplicaId vote = kNoReplica;
    ReplicaId leader = kNoReplica;  // whoever was seen to lead; outlives a step-down
    LogIndex verified;              // follower: the log up to here equals that of the leader
    uint64_t session = 0;           // follower: the newest that the leader sent something in
  };

  // Of one voter, in this replica's campaign.
  struct VoterBallot {
    ReplicaId voter;
    Ballot ballot = Ballot::kMissing;
  };

  RawNode(const RawNodeConfig& config, RestoredLog restored);

  // raw_node.cc
  uint64_t PromiseOfEarlierLife() const;
  absl::Status NotLeading() const;
  absl::Status CheckAddress(const Message& message) const;
  bool HasNothing() const;
  void BecomeBlank();
  void StepOlderTerm(const Message& message);
  void StepSameTerm(Message& message);
  Message& SendNow(MessageType type, ReplicaId to) {
    return state_.Send(state_.ready.now(), type, to);
  }
  Message& SendAfterPersist(MessageType type, ReplicaId to) {
    return state_.Send(state_.ready.after_persist(), type, to);
  }

  // founding.cc
  absl::Status CheckOrigin(const Message& message) const;
  void TakeLeadersMark(const Message& message);

  // ready.cc
  SoftState CurrentSoftState() const { return {.leader = leader_, .role = role_}; }
  void OnAppendCompleted();
  void OnApplyCompleted();

  // election.cc
  bool HasUnappliedChange() const;
  bool MustYield() const;
  bool MayCampaign() const;
  bool AwaitsFounders() const;
  void StartElection();
  void BecomeFollower(Term term, ReplicaId leader);
  void StepDownIfDue();
  void BecomePreCandidate();
  enum class Campaigning : uint8_t { kByTimeout, kByTransfer };
  void BecomeCandidate(Campaigning how);
  void BecomeLeader();
  void ResetElectionTimer();
  void AskForVotes(MessageType type, Term term, Campaigning how);
  void ResetBallots();
  // Null if it was no voter when this campaign began.
  VoterBallot* FindBallot(ReplicaId voter);
  void CountBallot(ReplicaId from, Ballot ballot);
  bool HasPromised() const;
  bool IgnoresCandidates() const;
  bool GrantsVote(const Message& request) const;
  void HandleVoteRequest(const Message& request);
  EntryId CommittedId() const;
  void LearnCommit(const EntryId& committed);
  void HandleVoteReply(const Message& reply);

  // follower.cc
  void TickFollower();
  void FollowLeaderOfTerm(ReplicaId leader);
  void HandleAppend(Message& append);
  void RejectAppend(const Message& append);
  void HearOfLoss(const Message& message);
  void AcceptAppend(const Message& append, LogIndex match);
  bool IsFull() const;
  void StoreEntries(std::vector<Entry>& entries);
  bool VouchesFor(LogIndex commit) const;
  void HandleHeartbeat(const Message& heartbeat);

  // snapshot.cc
  void HandleSnapshot(const Message& message, Configuration configuration);
  void Install(SnapshotMeta snapshot);

  // reads.cc
  void RefuseForwardedReads(uint64_t asked_by);
  void RefuseRead(const Message& request);
  void HandleReadIndex(const Message& request);
  void HandleReadIndexReply(const Message& reply);

  // transfer.cc
  void HandleTimeoutNow(const Message& message);
  void CampaignIfAsked();

  ReplicaState state_;
  TermState in_term_;
  Role role_ = Role::kFollower;
  std::optional<Leader> leadership_;  // while role_ is kLeader
  std::vector<VoterBallot> ballots_;  // ascending by voter
  ReplicaId leader_ = kNoReplica;
  bool lost_data_ = false;
  bool stalled_ = false;
  bool blocks_election_ = false;
  bool awaits_all_founders_ = false;
  std::vector<ReplicaId> awaited_founders_;
  uint64_t campaigns_ = 0;

  memory::SplitMix random_;
  uint32_t election_elapsed_ticks_ = 0;
  uint32_t election_timeout_ticks_ = 0;
  uint64_t promised_until_ = 0;  // tick; leases rely on this replica electing nobody before it
  uint64_t asked_to_campaign_until_ = 0;  // tick; a kTimeoutNow that waits for a promotion

  ForwardedReads forwarded_reads_;
  uint64_t next_token_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_CORE_RAW_NODE_H_
