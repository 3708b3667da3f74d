// What a replica does in one round, without threads or clock: the same on real time and in a
// simulation, which owns both.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_REPLICA_LOOP_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_REPLICA_LOOP_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "raft/core/configuration.h"
#include "raft/core/raw_node.h"
#include "raft/runtime/leadership_listener.h"
#include "raft/runtime/planner.h"
#include "raft/runtime/reads/read_queue.h"
#include "raft/runtime/replica/append_task.h"
#include "raft/runtime/replica/apply_task.h"
#include "raft/runtime/replica/inbox.h"
#include "raft/runtime/replica/log_bytes.h"
#include "raft/runtime/replica/member_warnings.h"
#include "raft/runtime/replica/membership_requests.h"
#include "raft/runtime/replica/origin_check.h"
#include "raft/runtime/replica/plan_task.h"
#include "raft/runtime/replica/proposal_forwarder.h"
#include "raft/runtime/replica/proposal_pipeline.h"
#include "raft/runtime/replica/removal_detector.h"
#include "raft/runtime/replica/stall_detector.h"
#include "raft/runtime/replica/succession.h"
#include "raft/runtime/replica_config.h"
#include "raft/runtime/replica_status.h"
#include "raft/runtime/snapshots/database_copy.h"
#include "raft/runtime/snapshots/lagging_peers.h"
#include "raft/runtime/snapshots/opened_snapshot.h"
#include "raft/runtime/snapshots/snapshot_retries.h"
#include "raft/runtime/snapshots/snapshot_task.h"
#include "raft/runtime/stage_latencies.h"
#include "raft/runtime/transport.h"
#include "raft/storage/snapshot_store.h"

namespace blixard::raft {

// Not owned; they outlive the loop.
struct ReplicaLoopParts {
  Transport& transport;
  Planner& planner;
  StageLatencies& latencies;
  LeadershipListener* leadership = nullptr;  // null = nobody asks
  // Null: none are taken. Else somebody executes snapshot_tasks(); the loop only asks what
  // there is.
  SnapshotStore* snapshots = nullptr;
  // Calls Transport::SetMembers where that may wait; null: the loop does it itself.
  std::function<void(const Configuration&)> tell_members = nullptr;
  // Called after the node may have changed its leader, and before the listener is.
  std::function<void()> publish = nullptr;
  Succession::Options succession = {};
  LogHistory* history = nullptr;  // null: no peer is fed from the disk
  // Asks for a Round when a feed has got its transfer slot, from any thread; null: at the next
  // tick.
  std::function<void()> wake = nullptr;
  ProposalForwarder::Propose propose = nullptr;  // required with forwards_proposals
};

// A proposal's way on the leader:
//   inbox -> ProposalPipeline -> entry -> peers                  inside Round
//                                  \----> appends() -> LogWriter    wherever the owner runs it
//                           (quorum) ---> applies() -> Applier      the same; answers it
//
// The owner executes appends() in order, several at once if it likes, and applies() in order,
// and returns each through Inbox::Batch::appended and ::applied; what became of
// snapshot_tasks() comes back as ::snapshot_events. The node runs with async_storage_writes. Used
// by one thread at a time.
class ReplicaLoop {
 public:
  ReplicaLoop(const ReplicaConfig& config, std::unique_ptr<RawNode> node,
              const ReplicaLoopParts& parts);

  // Takes what arrived (the vectors of `batch` come back empty, with their capacity) and `ticks`
  // that went by, and does everything that follows from them. Where leases are on, all ticks up to
  // the arrival of the batch must have been told, if only as `missed_ticks`, which time nothing out
  // (RawNode::ClockIsAt), or its reads may be answered by a lease that is over. An error means that
  // the disk of the log or of the snapshots failed, that a snapshot could not be restored, or that
  // this replica has a rival (OriginCheck). It is final: later calls refuse what they are given and
  // return it again.
  absl::Status Round(Inbox::Batch& batch, uint64_t ticks, uint64_t missed_ticks = 0);

  // Submitted since the owner last moved them out.
  AppendTasks& appends() { return appends_; }
  ApplyTasks& applies() { return applies_; }
  SnapshotTasks& snapshot_tasks() { return snapshot_tasks_; }

  // The replica has no membership, and takes only a snapshot that a leader sends in that knowledge
  // (RawNode::HandleSnapshot). On an empty disk, a founder finds that out when it hears a leader.
  bool is_blank() const {
    return node_->configuration().IsEmpty() && config_.max_new_voter_lag != kAnyLag;
  }

  // The owner may reject the messages of any other origin, unless this is kNoIdentity.
  GroupIdentity required_origin() const {
    return origins_.is_restored() ? kNoIdentity : node_->origin();
  }

  // With async_planning: the planner task to execute, or null. Inbox::Batch::planned returns it.
  PlanTask* TakePlanTask();
  // Asks a plan in flight to return early, before the owner waits for it and calls EndAll.
  void CancelPlan() { pipeline_.DiscardPlannedState(); }

  // The loop tracks its own tasks here. The owner adds what only it knows.
  StallDetector& stalls() { return stalls_; }
  Succession& succession() { return succession_; }
  void SetAwaitsAllFounders(bool awaits) { node_->SetAwaitsAllFounders(awaits); }

  // None of an earlier time is still open, so that these may be executed on the spot without
  // overtaking any.
  bool appends_are_alone() const { return open_appends_ == appends_.size(); }
  bool applies_are_alone() const { return open_applies_ == applies_.size(); }

  // What Round can do something with.
  Inbox::Wants wants() const {
    return {.proposals = pipeline_.wants_proposals(),
            .reads = reads_.wants_reads(),
            .min_proposals = pipeline_.min_proposals()};
  }
  // As ProposalPipeline::gathers_until_ns, for Inbox::HoldProposals while applies() are executed.
  uint64_t gathers_until_ns() const { return pipeline_.gathers_until_ns(); }
  bool has_reads() const { return reads_.size() > 0; }

  // Ends everything that was taken and is not in applies(): proposals that did not enter the log
  // and reads are refused, the others are unknown; a term that is planned for ends, and leadership
  // is told to be over. No Round may follow.
  void EndAll();

  // The bytes of applied entries in memory, and a bound on them that overrides the configuration.
  uint64_t held_log_bytes() const { return log_bytes_.held(); }
  void LimitLog(uint64_t bytes) { log_limit_ = bytes; }

  const RawNode& node() const { return *node_; }
  // What the state machine has applied, as far as it was returned.
  LogIndex applied() const { return applied_.index; }
  ReplicaStatus Status() const;  // allocates

 private:
  // One that the state machine reads and one that waits for it, each with an open file.
  static constexpr size_t kMaxRestores = 2;
  static constexpr uint32_t kMaxSnapshotBackoffElections = 4;  // in election timeouts

  // replica_loop.cc
  void Accept(Inbox::Batch& batch, uint64_t ticks);
  void Refuse(Inbox::Batch& batch);
  void Step(Message& message);
  void StepNote(const Message& message);
  void Execute(ReplicaRequest& request);
  void UpdateFitness();
  void StartReads();
  void ProcessReady();
  void Send(absl::Span<Message> messages);
  void AnswerReads(absl::Span<const ReadAnswer> answers);
  void TellLeadership();
  void Tell(const LeadershipEvent& now);

  // replica_loop_tasks.cc
  absl::Status Complete(Inbox::Batch& batch);
  void CompleteAppend(AppendTask& task);
  void CompleteApply(ApplyTask& task);
  void SubmitAppend(const ReadyAppend& append);
  void SubmitApply(const ReadyApply& apply);
  void SubmitRestore(OpenedSnapshot&& snapshot);
  void HoldOrReleaseApplies();
  void EndHeldApplies();
  AppendTask& NewAppend();
  ApplyTask& NewApply();

  // replica_loop_snapshots.cc
  bool SnapshotIsDue() const;
  bool SnapshotIsLost() const;
  void StepSnapshot(Message& message);
  void StepOpenedSnapshot(Message& message, OpenedSnapshot opened);
  bool StandsForDurable(Message& message) const;
  OpenedSnapshot TakeOpened(const EntryId& last);
  absl::Status CheckSnapshots(const SnapshotEvents& events) const;
  void SubmitSnapshot(ApplyTask& task);
  void SubmitCopyIfDue();
  void Handle(SnapshotEvent& event);
  void OnDelivered(const SnapshotEvent& event);
  void OnWritten(const SnapshotEvent& event);
  void OnNotWritten(const SnapshotEvent& event);
  void RetrySnapshots();
  void AdoptSnapshot();
  void CompactLog();

  const ReplicaConfig config_;
  const std::unique_ptr<RawNode> node_;
  Transport& transport_;
  const std::function<void(const Configuration&)> tell_members_;
  StageLatencies& latencies_;
  LeadershipListener* const leadership_;
  SnapshotStore* const snapshots_;
  ProposalForwarder forwarder_;
  ProposalPipeline pipeline_;
  ReadQueue reads_;
  MembershipRequests membership_;
  StallDetector stalls_;
  Succession succession_;
  RemovalDetector removal_{*node_, transport_};
  MemberWarnings warnings_{config_, *node_};
  OriginCheck origins_{*node_, transport_};
  const std::function<void()> publish_;
  SnapshotRetries snapshot_retries_{kMaxSnapshotBackoffElections * config_.election_ticks};

  absl::Status failure_;      // of Round; final
  uint64_t clock_ticks_ = 0;  // went by, missed ones included
  SnapshotCounters snapshot_counters_;
  EntryId applied_;
  uint64_t unapplied_bytes_ = 0;  // payloads submitted and not completed
  LeadershipEvent told_;
  bool has_told_removal_ = false;

  // Snapshots. What was submitted for apply, in bytes; how much of it the last snapshot covers.
  LogBytes log_bytes_;
  uint64_t log_limit_ =
      UINT64_MAX;               // half for entries after the snapshot, and half for those before
  EntryId submitted_;           // the last entry submitted for apply
  LogIndex snapshot_asked_at_;  // and with it
  uint64_t snapshot_asked_bytes_ = 0;
  bool snapshot_under_way_ = false;
  bool retries_snapshot_ = false;                      // the last one found no free descriptor
  const LogIndex replay_end_ = node_->commit_index();  // no earlier than the database's last entry
  bool opening_snapshot_ = false;                      // a SnapshotTask::Kind::kOpen is in flight
  uint32_t ticks_since_compaction_ = 0;
  EntryId compacted_;         // up to here the log on disk was given up
  OpenedSnapshot opened_;     // for the install that the node wants next
  size_t open_restores_ = 0;  // submitted to be installed, and not in the state machine yet

  AppendTasks appends_, spare_appends_;
  ApplyTasks applies_, spare_applies_;
  ApplyTasks held_applies_;  // while ProposalPipeline::blocks_applies
  SnapshotTasks snapshot_tasks_;
  LaggingPeers lagging_;
  DatabaseCopy copy_{*node_, succession_, lagging_, snapshot_tasks_};
  size_t open_appends_ = 0;  // submitted and not completed
  size_t open_applies_ = 0;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_REPLICA_LOOP_H_
