// What the loop has others store and apply, and what becomes of it.

#include <utility>

#include "raft/runtime/replica/replica_loop.h"

namespace blixard::raft {
namespace {

// Tasks circulate between the loop and its owner.
template <class Task>
std::unique_ptr<Task> TakeSpare(std::vector<std::unique_ptr<Task>>& spare) {
  if (spare.empty()) return std::make_unique<Task>();
  std::unique_ptr<Task> task = std::move(spare.back());
  spare.pop_back();
  return task;
}

}  // namespace

absl::Status ReplicaLoop::Complete(Inbox::Batch& batch) {
  absl::Status failure = failure_;
  for (std::unique_ptr<AppendTask>& task : batch.appended) {
    if (!task->is_abandoned) failure.Update(task->status);
    if (failure.ok() && !task->is_abandoned) CompleteAppend(*task);
    task->Reset();
    --open_appends_;
    stalls_.Finish(StallDetector::Work::kWrite);
    spare_appends_.push_back(std::move(task));
  }
  for (std::unique_ptr<ApplyTask>& task : batch.applied) {
    failure.Update(task->status);
    if (failure.ok() && !task->is_abandoned) CompleteApply(*task);
    task->Reset();
    --open_applies_;
    stalls_.Finish(StallDetector::Work::kApply);
    spare_applies_.push_back(std::move(task));
  }
  if (std::exchange(batch.planned, false)) {
    pipeline_.OnTaskDone();
    stalls_.Finish(StallDetector::Work::kPlan);
  }
  batch.appended.clear();
  batch.applied.clear();
  return failure;
}

// The state machine is restored before the node learns that the snapshot is in, so before anything
// behind it is applied.
void ReplicaLoop::CompleteAppend(AppendTask& task) {
  if (!task.entries.empty()) {
    succession_.OnWrite(task.stored_ns - task.submitted_ns);
    pipeline_.OnWrite(task.stored_ns - task.submitted_ns);
  }
  if (task.snapshot.has_value()) SubmitRestore(*std::move(task.snapshot));
  if (task.done.sequence != 0) node_->Completed(task.done);
}

void ReplicaLoop::CompleteApply(ApplyTask& task) {
  unapplied_bytes_ -= task.payload_bytes;
  applied_ = task.applied;
  pipeline_.OnApplied(task.state_machine_ns);
  for (ApplyItem& item : task.items) {
    if (item.batch) pipeline_.ReuseBatch(std::move(item.batch));
    if (item.entry.type != EntryType::kConfiguration) continue;
    const Configuration now = node_->ApplyConfigurationChange(item.entry);
    tell_members_(now);
  }
  // Changes of later tasks are not in force yet: what is in force belongs to this view.
  if (task.view != nullptr) {
    SnapshotMeta meta = {.last = task.applied,
                         .configuration = node_->configuration(),
                         .is_checkpoint = task.is_checkpoint};
    if (config_.checkpoints && !task.is_checkpoint) {
      copy_.Write(std::move(meta), std::move(task.view));
    } else {
      snapshot_tasks_.push_back({.kind = SnapshotTask::Kind::kWrite,
                                 .meta = std::move(meta),
                                 .view = std::move(task.view)});
    }
  }
  if (task.done.sequence != 0) node_->Completed(task.done);
  if (task.restore.has_value()) {
    if (task.restore->last.index > LogIndex{0}) --open_restores_;
    tell_members_(node_->configuration());
  }
  reads_.AnswerUpTo(applied_.index);
}

void ReplicaLoop::SubmitAppend(const ReadyAppend& append) {
  AppendTask& task = NewAppend();
  if (append.snapshot.has_value()) task.snapshot = TakeOpened(append.snapshot->last);
  task.hard_state = append.hard_state;
  task.founding_mark = append.founding_mark;
  task.entries.assign(append.entries.begin(), append.entries.end());
  task.must_sync = append.must_sync;
  task.done = append.done;
  for (Message& promise : append.messages) {
    if (task.promise_count == task.promises.size()) task.promises.emplace_back();
    std::swap(task.promises[task.promise_count++], promise);  // capacity circulates as well
  }
}

void ReplicaLoop::SubmitApply(const ReadyApply& apply) {
  ApplyTask& task = NewApply();
  task.done = apply.done;
  for (const Entry& entry : apply.committed) {
    memory::Pooled<ProposalBatch> batch = pipeline_.TakeBatchOf(entry.id());
    if (batch) {
      latencies_.Record(Stage::kQuorum,
                        {.begin_ns = batch->proposed_ns, .end_ns = task.submitted_ns});
    }
    task.payload_bytes += entry.payload.size();
    log_bytes_.Add(entry.index, EntryBytes(entry));
    task.items.push_back({.entry = entry, .batch = std::move(batch)});
  }
  unapplied_bytes_ += task.payload_bytes;
  submitted_ = apply.committed.back().id();
  if (SnapshotIsDue()) SubmitSnapshot(task);
}

void ReplicaLoop::SubmitRestore(OpenedSnapshot&& snapshot) {
  ++snapshot_counters_.received;
  submitted_ = snapshot.last;
  log_bytes_.DropThrough(submitted_.index);
  snapshot_asked_at_ = submitted_.index;
  snapshot_asked_bytes_ = log_bytes_.total();
  NewApply().restore = std::move(snapshot);
}

PlanTask* ReplicaLoop::TakePlanTask() {
  PlanTask* const task = pipeline_.TakeTask();
  if (task != nullptr) stalls_.Begin(StallDetector::Work::kPlan);
  return task;
}

// A planner reads the applied state and relies on it changing only by its own plans.
void ReplicaLoop::HoldOrReleaseApplies() {
  const bool hold = pipeline_.blocks_applies();
  if (!hold && held_applies_.empty()) return;
  for (std::unique_ptr<ApplyTask>& task : applies_) held_applies_.push_back(std::move(task));
  applies_.clear();
  if (!hold) applies_.swap(held_applies_);
}

void ReplicaLoop::EndHeldApplies() {
  for (const std::unique_ptr<ApplyTask>& task : held_applies_) task->Abandon();
  held_applies_.clear();
}

AppendTask& ReplicaLoop::NewAppend() {
  appends_.push_back(TakeSpare(spare_appends_));
  ++open_appends_;
  stalls_.Begin(StallDetector::Work::kWrite);
  appends_.back()->submitted_ns = latencies_.NowNanoseconds();
  return *appends_.back();
}

ApplyTask& ReplicaLoop::NewApply() {
  applies_.push_back(TakeSpare(spare_applies_));
  ++open_applies_;
  stalls_.Begin(StallDetector::Work::kApply);
  applies_.back()->submitted_ns = latencies_.NowNanoseconds();
  return *applies_.back();
}

}  // namespace blixard::raft
