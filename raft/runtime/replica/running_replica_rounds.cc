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

// A busy follower wakes its apply thread at most this often.
constexpr auto kFollowerApplyInterval = std::chrono::milliseconds(2);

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

size_t PayloadBytes(const AppendTasks& tasks) {
  size_t bytes = 0;
  for (const std::unique_ptr<AppendTask>& task : tasks) bytes += PayloadBytes(task->entries);
  return bytes;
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

void RunningReplica::CarryOutAfterApply() {
  if (inbox_.TryTake(lent_batch_, config_.max_queued_proposals))
    RunTurn(kMaxLentRounds, Runner::kApplyThread);
}

void RunningReplica::RunTurn(int max_rounds, Runner runner) {
  const ReplicaDuty duty(this, ReplicaDuty::Kind::kProtocol,
                         shared_ != nullptr ? &shared_->spare_protocol_threads : nullptr);
  int rounds = 0;
  do {
    RunRound(lent_batch_, runner);
    if (shared_ != nullptr && failure_.ok()) failure_ = TendAfterTick();
    background_.WakeIfWanted();
    AnswerStatus();
    if (!failure_.ok()) failure_job_ ? failure_job_->Wake() : inbox_.Wake();  // either ends it
    if (runner == Runner::kApplyThread && apply_lane_.has_queued()) rounds = max_rounds;
  } while (inbox_.TakeMore(loop_.wants(), failure_.ok() && ++rounds < max_rounds, lent_batch_));
}

// The clock is read after the batch was taken: a lease that holds at that moment answers its reads
// rightly, however long this thread is held up afterwards.
void RunningReplica::RunRound(Inbox::Batch& batch, Runner runner) {
  const TickCounter::Passed passed = ticks_.CountUntil(Clock::now());
  const bool stops = prepares_to_stop_.load();
  if (stops) loop_.succession().PrepareToStop();
  loop_.SetAwaitsAllFounders(AwaitsAllFounders());
  failure_ = loop_.Round(batch, passed.ticks, passed.missed);
  delays_applies_ = MayDelayApplies();
  while (failure_.ok() && Dispatch(batch, runner)) failure_ = loop_.Round(batch, 0);
  Publish();
  if (stops && !loop_.succession().is_handing_over()) is_ready_to_stop_.store(true);
}

void RunningReplica::Publish() {
  if (leader() == config_.id && loop_.node().leader() != config_.id && courier_ != nullptr)
    courier_->CancelSends();
  // Before the leader, without which no frame is received.
  if (courier_ != nullptr) courier_->set_is_blank(loop_.is_blank());
  PublishAwaitedFounders(loop_.node().awaited_founders());
  leader_.store(static_cast<uint64_t>(loop_.node().leader()), std::memory_order_release);
  origin_.store(static_cast<uint64_t>(loop_.required_origin()), std::memory_order_relaxed);
}

// Executes what the loop submitted, or has it executed. True when `batch` holds completions.
bool RunningReplica::Dispatch(Inbox::Batch& batch, Runner runner) {
  DispatchPlan();
  AppendTasks& appends = loop_.appends();
  if (!appends.empty()) {
    const auto write = [this](AppendTasks& tasks) {
      return !log_is_given_up_ && writer_.Write(tasks) == LogWriter::Outcome::kDone;
    };
    if (MayWriteInline(runner) && storage_lane_.TryRunHere(appends, write)) {
      batch.appended.swap(appends);
    } else {
      storage_lane_.Submit(appends);
    }
  }
  if (!loop_.applies().empty()) DispatchApplies(batch);
  if (!delays_applies_ && std::exchange(has_delayed_applies_, false)) {
    apply_lane_.Wake();
    apply_lane_woken_at_ = Clock::now();
  }
  DispatchSnapshots();
  return !batch.appended.empty() || !batch.applied.empty();
}

bool RunningReplica::MayWriteInline(Runner runner) {
  if (config_.async_tasks || inbox_.busy()) return false;
  if (!loop_.appends_are_alone() || !writer_.is_quick()) return false;
  if (runner == Runner::kApplyThread && apply_lane_.has_queued()) return false;
  if (loop_.node().role() != Role::kLeader) return true;
  // A leader's sockets do not take more than kMaxLentBytes at once, and the rest needs the
  // transport's thread.
  const size_t bytes = PayloadBytes(loop_.appends());
  const bool holds_up_others = runner == Runner::kOther || !loop_.applies().empty();
  return bytes <= kMaxLentBytes || (!holds_up_others && bytes <= config_.max_append_bytes);
}

// A follower that has just got entries is yet to hear of their commit, so another round follows
// within a heartbeat interval. Unless a read waits, its large applies can share that one's wake-up.
bool RunningReplica::MayDelayApplies() {
  const RawNode& node = loop_.node();
  if (config_.async_tasks || node.role() != Role::kFollower || loop_.has_reads()) return false;
  if (PayloadBytes(loop_.appends()) == 0 || node.commit_index() == node.last_index()) return false;
  return Clock::now() < apply_lane_woken_at_ + kFollowerApplyInterval;
}

void RunningReplica::DispatchApplies(Inbox::Batch& batch) {
  ApplyTasks& applies = loop_.applies();
  const auto apply = [this](ApplyTasks& tasks) {
    for (std::unique_ptr<ApplyTask>& task : tasks) applier_.Run(*task);
    return true;
  };
  // While other work waits, the lane's thread applies in parallel with it.
  const bool is_quick = IsQuick(applies, config_.inline_applies && !inbox_.busy());
  if (is_quick) delays_applies_ = false;
  if (!config_.async_tasks && is_quick && loop_.applies_are_alone() &&
      apply_lane_.TryRunHere(applies, apply)) {
    return batch.applied.swap(applies);
  }
  if (loop_.gathers_until_ns() != 0) inbox_.HoldProposals(loop_.gathers_until_ns());
  apply_lane_.Enqueue(applies);
  has_delayed_applies_ = true;
}

void RunningReplica::DispatchPlan() {
  PlanTask* const task = loop_.TakePlanTask();
  if (task == nullptr) return;
  plans_.push_back(task);
  plan_lane_->Submit(plans_);
}

void RunningReplica::DispatchSnapshots() {
  SnapshotTasks& tasks = loop_.snapshot_tasks();
  for (SnapshotTask& task : tasks) {
    if (task.is_for_exchange()) {
      courier_->Send(std::move(task));
    } else {
      (task.kind == SnapshotTask::Kind::kCopy ? copy_lane_ : saver_lane_)->Submit(std::move(task));
    }
  }
  tasks.clear();
}

}  // namespace blixard::raft
