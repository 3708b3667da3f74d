// Proposals from the inbox to their entries: the leader's part of the way that needs no disk.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_PROPOSAL_PIPELINE_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_PROPOSAL_PIPELINE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "memory_optimization/buffer_pool.h"
#include "memory_optimization/object_pool.h"
#include "raft/core/raw_node.h"
#include "raft/runtime/planner.h"
#include "raft/runtime/raft_proposal.h"
#include "raft/runtime/replica/fifo.h"
#include "raft/runtime/replica/plan_task.h"
#include "raft/runtime/replica/proposal_batch.h"
#include "raft/runtime/replica_config.h"
#include "raft/runtime/stage_latencies.h"

namespace blixard::raft {

// backlog -> Plan -> one entry -> pending until its entry is committed, or lost.
// Thread-free. Every proposal that was taken ends exactly once: refused, unknown, or with the batch
// that TakeBatchOf gave away. Its parts are not owned and outlive it.
class ProposalPipeline {
 public:
  ProposalPipeline(const ReplicaConfig& config, RawNode& node, Planner& planner,
                   StageLatencies& latencies);

  // Whether it can do something with proposals: plan them, or refuse them because another leads.
  bool wants_proposals() const;
  // How many more it needs before it would do so.
  size_t min_proposals() const { return IsGathering() ? newest_wave_ - waiting() : 1; }
  // Unless it is 0, proposals are about to be answered, and their callers' next ones are worth
  // waiting for until this time. As of the latest Run.
  uint64_t gathers_until_ns() const { return gathers_until_ns_; }

  // Takes proposals; `proposals` comes back empty, with its capacity.
  void Take(std::vector<memory::Pooled<RaftProposal>>& proposals);

  // How far the state machine is: `applied` decides when planning may begin, the bytes that wait
  // for it when planning pauses.
  struct ApplyState {
    LogIndex applied;
    uint64_t waiting_bytes = 0;
  };
  // Follows the node's role, then plans and proposes what there is room for. Call it after every
  // change of the node, and before HandedOut entries are looked up.
  void Run(const ApplyState& state);

  // The proposals of a committed entry; empty if they were not proposed here, or were ended.
  memory::Pooled<ProposalBatch> TakeBatchOf(EntryId entry);
  // Takes such a batch back after its proposals have ended.
  void ReuseBatch(memory::Pooled<ProposalBatch> batch);
  // Tell how long the latest write of entries took, and the state machine for the latest task.
  void OnWrite(uint64_t write_ns) { write_ns_ = write_ns; }
  void OnApplied(uint64_t state_machine_ns) { state_machine_ns_ = state_machine_ns; }

  // With async_planning: the task that Run has started, once; otherwise null. The caller has it
  // executed and then calls OnTaskDone. At most one task is in flight.
  PlanTask* TakeTask();
  void OnTaskDone();
  // The planner is still working for a term that is over, and must not see later entries applied.
  bool blocks_applies() const;
  // Marks the planned state as invalid, and cancels a plan in flight.
  void DiscardPlannedState();

  // Refuses what was not proposed and ends what was with "unknown"; the planner's term ends.
  // No task may be executing, and nothing may follow.
  void EndAll();

  uint64_t proposals() const { return proposals_; }  // planned into entries
  uint64_t entries() const { return entries_; }

 private:
  enum class TaskState : uint8_t { kIdle, kStarted, kInFlight, kDone };
  // Of the planner, once its current task has finished.
  enum class PlannedState : uint8_t { kNone, kValid, kDiscarded };

  void FollowLeadership();
  void EndTerm();
  void EndPending();
  bool has_plan() const {
    return task_state_ != TaskState::kIdle && task_.kind == PlanTask::Kind::kPlan;
  }
  bool IsOvertaken() const;
  bool StartNextTask(const ApplyState& state);
  void StartPlan();
  void StartTask(PlanTask::Kind kind);
  void FinishTask();
  size_t waiting() const { return backlog_.size() - backlog_done_; }
  uint64_t ComputeGatherDeadline(const ApplyState& state);
  bool IsGathering() const;
  bool HasRoomForAnEntry(const ApplyState& state);
  void ProposeEntry();
  memory::Buffer TakePayload(ProposalBatch& batch);
  void RefuseBacklog();

  const ReplicaConfig& config_;
  RawNode& node_;
  Planner& planner_;
  StageLatencies& latencies_;

  std::optional<Term> led_term_;  // the term this replica leads
  LogIndex caught_up_at_;         // BeginTerm waits until this entry is applied
  PlannedState planned_ = PlannedState::kNone;

  memory::ObjectPool<ProposalBatch> batches_;
  std::vector<memory::Pooled<RaftProposal>> backlog_;  // taken from the inbox
  size_t backlog_done_ = 0;                            // of it, already proposed
  Fifo<memory::Pooled<ProposalBatch>> pending_;        // proposed, not yet committed; by index
  memory::Pooled<ProposalBatch> next_batch_;           // for the entry planned next
  // Several threads take turns in the loop. Returned to the pool, batches would drift into one
  // thread's cache while another builds new ones, for thousands of proposals.
  std::vector<memory::Pooled<ProposalBatch>> spare_batches_;

  // A wave is the proposals that have gathered together. It may need several entries.
  size_t newest_wave_ = 0;
  size_t unplanned_of_wave_ = 0;
  uint64_t commit_ns_ = 0;  // that the latest entry took
  uint64_t write_ns_ = 0;
  uint64_t distance_ns_ = 0;  // moving average of the difference between those two
  uint64_t committed_at_ns_ = 0;
  uint64_t state_machine_ns_ = 0;
  uint64_t gathers_until_ns_ = 0;

  PlanTask task_;
  TaskState task_state_ = TaskState::kIdle;
  uint64_t plan_begun_ns_ = 0;
  // Already refused, but kept alive because the plan in flight reads their requests.
  std::vector<memory::Pooled<RaftProposal>> refused_;

  uint64_t proposals_ = 0;
  uint64_t entries_ = 0;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_PROPOSAL_PIPELINE_H_
