// Rounds of a replica's protocol and the tasks they submit, in its own thread or in one that was
// lent.
#include <chrono>
#include <memory>
#include <utility>

#include "raft/runtime/replica/replica_duty.h"
#include "raft/runtime/replica/running_replica.h"

namespace blixard::raft {
namespace {

using Clock = std::chrono::steady_clock;

// Entries up to this many bytes are applied by whoever runs the protocol when nothing else waits.
constexpr size_t kAloneBytes = 4096;
constexpr size_t kAloneEntries = 4;

// What a thread of a transport may be kept with.
constexpr int kMaxLentRounds = 4;
constexpr size_t kMaxLentBytes = 64 << 10;  // of the entries of a message or a write

// For whom this thread gathers what it brings.
thread_local const RunningReplica* gathering_replica = nullptr;

size_t PayloadBytes(absl::Span<const Entry> entries) {
  size_t bytes = 0;
  for (const Entry& entry : entries) bytes += entry.payload.size();
  return bytes;
}

bool IsQuick(const ApplyTasks& tasks, bool at_any_size) {
  size_t bytes = 0;
  bool are_few = true;
  for (const std::unique_ptr<ApplyTask>& task : tasks) {
    if (task->restore.has_value() || task->freeze) return false;
    are_few &= task->items.size() <= kAloneEntries;
    bytes += task->payload_bytes;
  }
  return at_any_size || (are_few && bytes <= kAloneBytes);
}

// A leader's sockets do not take more than this at once, and the rest needs the transport's thread.
bool IsSmall(const AppendTasks& tasks) {
  size_t bytes = 0;
  for (const std::unique_ptr<AppendTask>& task : tasks) bytes += PayloadBytes(task->entries);
  return bytes <= kMaxLentBytes;
}

}  // namespace

void RunningReplica::Deliver(memory::Pooled<Message> message) {
  if (PayloadBytes(message->entries) > kMaxLentBytes) return Receive(std::move(message));
  if (inbox_.PushMessageQuietly(std::move(message))) return;
  dropped_queue_full_.fetch_add(1, std::memory_order_relaxed);
}

void RunningReplica::Gather() { gathering_replica = this; }

Inbox::Waking RunningReplica::WhomToWake() const {
  return gathering_replica == this ? Inbox::Waking::kNobody : Inbox::Waking::kTaker;
}

void RunningReplica::CarryOut() {
  gathering_replica = nullptr;
  if (inbox_.TryTake(lent_batch_)) RunTurn(kMaxLentRounds);
}

void RunningReplica::RunTurn(int max_rounds) {
  const ReplicaDuty duty(this, ReplicaDuty::Kind::kProtocol,
                         shared_ != nullptr ? &shared_->spare_protocol_threads : nullptr);
  int rounds = 0;
  do {
    RunRound(lent_batch_);
    if (shared_ != nullptr && failure_.ok()) failure_ = TendAfterTick();
    background_.WakeIfWanted();
    AnswerStatus();
    if (!failure_.ok()) failure_job_ ? failure_job_->Wake() : inbox_.Wake();  // either ends it
  } while (inbox_.TakeMore(loop_.wants(), failure_.ok() && ++rounds < max_rounds, lent_batch_));
}

// The clock is read after the batch was taken: a lease that holds at that moment answers its reads
// rightly, however long this thread is held up afterwards.
void RunningReplica::RunRound(Inbox::Batch& batch) {
  const TickCounter::Passed passed = ticks_.CountUntil(Clock::now());
  const bool stops = prepares_to_stop_.load();
  if (stops) loop_.succession().PrepareToStop();
  failure_ = loop_.Round(batch, passed.ticks, passed.missed);
  while (failure_.ok() && Dispatch(batch)) failure_ = loop_.Round(batch, 0);
  Publish();
  if (stops && !loop_.succession().is_handing_over()) is_ready_to_stop_.store(true);
}

void RunningReplica::Publish() {
  if (leader() == config_.id && loop_.node().leader() != config_.id && courier_ != nullptr)
    courier_->CancelSends();
  // Before the leader, without which no frame is received.
  if (courier_ != nullptr) courier_->set_is_blank(loop_.is_blank());
  leader_.store(static_cast<uint64_t>(loop_.node().leader()), std::memory_order_release);
  origin_.store(static_cast<uint64_t>(loop_.node().origin()), std::memory_order_relaxed);
}

// Executes what the loop submitted, or has it executed. True when `batch` holds completions.
bool RunningReplica::Dispatch(Inbox::Batch& batch) {
  DispatchPlan();
  const bool may_inline = !config_.async_tasks;
  AppendTasks& appends = loop_.appends();
  if (!appends.empty()) {
    const auto write = [this](AppendTasks& tasks) {
      return !log_is_given_up_ && writer_.Write(tasks) == LogWriter::Outcome::kDone;
    };
    const bool is_spared = !inbox_.busy() && loop_.appends_are_alone() && writer_.is_quick();
    const bool holds_up_sends = loop_.node().role() == Role::kLeader && !IsSmall(appends);
    if (may_inline && is_spared && !holds_up_sends && storage_lane_.TryRunHere(appends, write)) {
      batch.appended.swap(appends);
    } else {
      storage_lane_.Submit(appends);
    }
  }
  ApplyTasks& applies = loop_.applies();
  if (!applies.empty()) {
    const auto apply = [this](ApplyTasks& tasks) {
      for (std::unique_ptr<ApplyTask>& task : tasks) applier_.Run(*task);
      return true;
    };
    // While other work waits, the lane's thread applies in parallel with it.
    const bool at_any_size = config_.inline_applies && !inbox_.busy();
    if (may_inline && IsQuick(applies, at_any_size) && loop_.applies_are_alone() &&
        apply_lane_.TryRunHere(applies, apply)) {
      batch.applied.swap(applies);
    } else {
      apply_lane_.Submit(applies);
    }
  }
  DispatchSnapshots();
  return !batch.appended.empty() || !batch.applied.empty();
}

void RunningReplica::DispatchPlan() {
  PlanTask* const task = loop_.TakePlanTask();
  if (task == nullptr) return;
  plans_.push_back(task);
  plan_lane_->Submit(plans_);
}

void RunningReplica::DispatchSnapshots() {
  SnapshotTasks& tasks = loop_.snapshot_tasks();
  if (tasks.empty()) return;
  SnapshotTasks to_save;
  for (SnapshotTask& task : tasks) {
    if (task.is_for_exchange()) {
      courier_->Send(std::move(task));
    } else {
      to_save.push_back(std::move(task));
    }
  }
  tasks.clear();
  saver_lane_->Submit(to_save);
}

}  // namespace blixard::raft
