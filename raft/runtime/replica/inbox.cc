#include "raft/runtime/replica/inbox.h"

#include <glog/logging.h>

#include <iterator>
#include <utility>

#include "raft/runtime/replica/monotonic_clock.h"

namespace blixard::raft {
namespace {

template <class Tasks>
void MoveToEnd(Tasks& from, Tasks& to) {
  if (to.empty()) {
    to.swap(from);
    return;
  }
  to.insert(to.end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
  from.clear();
}

}  // namespace

Inbox::Push Inbox::PushProposal(memory::Pooled<RaftProposal>& proposal, Waking waking) {
  std::unique_lock lock(mutex_);
  if (waiting_.stop) return Push::kStopped;
  if (waiting_.proposals.size() >= bounds_.proposals) return Push::kFull;
  waiting_.proposals.push_back(std::move(proposal));
  if (waiting_.proposals.back()->queued_ns >= held_until_ns_ || IsHalfFull()) held_until_ns_ = 0;
  outside_.store(true, std::memory_order_relaxed);
  if (waking == Waking::kTaker && HasProposals(taker_wants_)) WakeTaker(lock);
  return Push::kTaken;
}

Inbox::Push Inbox::PushRead(const ReadRequest& read, Waking waking) {
  std::unique_lock lock(mutex_);
  if (waiting_.stop) return Push::kStopped;
  if (waiting_.reads.size() >= bounds_.reads) return Push::kFull;
  waiting_.reads.push_back(read);
  outside_.store(true, std::memory_order_relaxed);
  if (waking == Waking::kTaker && taker_wants_.reads) WakeTaker(lock);
  return Push::kTaken;
}

Inbox::Push Inbox::PushRequest(ReplicaRequest& request) {
  std::unique_lock lock(mutex_);
  if (waiting_.stop) return Push::kStopped;
  if (waiting_.requests.size() >= bounds_.requests) return Push::kFull;
  waiting_.requests.push_back(std::move(request));
  WakeTaker(lock);
  return Push::kTaken;
}

bool Inbox::PushMessage(memory::Pooled<Message> message) {
  std::unique_lock lock(mutex_);
  if (HasNoRoomForMessages()) return false;
  waiting_.messages.push_back(std::move(message));
  outside_.store(true, std::memory_order_relaxed);
  WakeTaker(lock);
  return true;
}

bool Inbox::PushMessageQuietly(memory::Pooled<Message> message) {
  std::unique_lock lock(mutex_);
  if (HasNoRoomForMessages()) return false;
  waiting_.messages.push_back(std::move(message));
  outside_.store(true, std::memory_order_relaxed);
  if (waiting_.messages.size() > kFewToLend) WakeTaker(lock);
  return true;
}

bool Inbox::HasNoRoomForMessages() const { return waiting_.messages.size() >= bounds_.messages; }

void Inbox::PushUnreachable(ReplicaId peer) {
  std::unique_lock lock(mutex_);
  if (waiting_.unreachable.size() >= bounds_.messages) return;
  waiting_.unreachable.push_back(peer);
  WakeTaker(lock);
}

void Inbox::PushAppended(AppendTasks& tasks, Waking waking) {
  std::unique_lock lock(mutex_);
  MoveToEnd(tasks, waiting_.appended);
  if (waking == Waking::kTaker) WakeTaker(lock);
}

void Inbox::PushApplied(ApplyTasks& tasks, Waking waking) {
  std::unique_lock lock(mutex_);
  MoveToEnd(tasks, waiting_.applied);
  held_until_ns_ = 0;
  if (waking == Waking::kTaker) WakeTaker(lock);
}

void Inbox::PushPlanned(Waking waking) {
  std::unique_lock lock(mutex_);
  waiting_.planned = true;
  if (waking == Waking::kTaker) WakeTaker(lock);
}

void Inbox::PushSnapshotEvents(SnapshotEvents& events) {
  std::unique_lock lock(mutex_);
  MoveToEnd(events, waiting_.snapshot_events);
  WakeTaker(lock);
}

void Inbox::HoldProposals(uint64_t until_ns) {
  const std::lock_guard lock(mutex_);
  if (!IsHalfFull()) held_until_ns_ = until_ns;
}

void Inbox::Wake() {
  std::unique_lock lock(mutex_);
  woken_ = true;
  WakeTaker(lock);
}

void Inbox::Stop() {
  std::unique_lock lock(mutex_);
  waiting_.stop = true;
  WakeTaker(lock);
}

// One call per wait, and outside the lock, which the taker needs at once.
void Inbox::WakeTaker(std::unique_lock<std::mutex>& lock) {
  const bool waits = std::exchange(taker_waits_, false);
  lock.unlock();
  if (waits) arrived_.notify_one();
  if (waits && job_ != nullptr) job_->Wake();
}

bool Inbox::HasProposals(Wants wants) const {
  if (!wants.proposals || held_until_ns_ != 0 || waiting_.proposals.empty()) return false;
  return waiting_.proposals.size() >= wants.min_proposals || IsHalfFull();
}

bool Inbox::HasWork(Wants wants) const {
  return waiting_.stop || woken_ || waiting_.planned || !waiting_.messages.empty() ||
         !waiting_.unreachable.empty() || !waiting_.requests.empty() ||
         !waiting_.appended.empty() || !waiting_.applied.empty() ||
         !waiting_.snapshot_events.empty() || HasProposals(wants) ||
         (wants.reads && !waiting_.reads.empty());
}

void Inbox::Take(std::chrono::steady_clock::time_point deadline, Wants wants, Batch& batch) {
  CHECK(batch.messages.empty() && batch.unreachable.empty() && batch.requests.empty());
  CHECK(batch.appended.empty() && batch.applied.empty() && batch.snapshot_events.empty());
  CHECK(!wants.proposals || batch.proposals.empty());
  CHECK(!wants.reads || batch.reads.empty());
  std::unique_lock lock(mutex_);
  taker_waits_ = true;
  taker_wants_ = wants;
  arrived_.wait_until(lock, deadline, [this] { return !lent_ && HasWork(taker_wants_); });
  deadline_passed_ = lent_;
  arrived_.wait(lock, [this] { return !lent_; });
  deadline_passed_ = false;
  taker_waits_ = false;
  Fill(batch);
}

bool Inbox::HasFew(size_t max_proposals) const {
  return waiting_.messages.size() <= kFewToLend && waiting_.reads.size() <= kFewToLend &&
         (held_until_ns_ != 0 || waiting_.proposals.size() <= max_proposals);
}

void Inbox::Fill(Batch& batch) {
  woken_ = false;
  if (held_until_ns_ != 0 && (waiting_.stop || MonotonicClock().NowNanoseconds() >= held_until_ns_))
    held_until_ns_ = 0;
  batch.messages.swap(waiting_.messages);
  batch.unreachable.swap(waiting_.unreachable);
  batch.requests.swap(waiting_.requests);
  batch.appended.swap(waiting_.appended);
  batch.applied.swap(waiting_.applied);
  batch.snapshot_events.swap(waiting_.snapshot_events);
  if (taker_wants_.proposals && held_until_ns_ == 0) batch.proposals.swap(waiting_.proposals);
  if (taker_wants_.reads) batch.reads.swap(waiting_.reads);
  batch.planned = std::exchange(waiting_.planned, false);
  batch.stop = waiting_.stop;
  outside_.store(false, std::memory_order_relaxed);
}

bool Inbox::TryTake(Batch& batch, size_t max_proposals) {
  std::unique_lock lock(mutex_);
  // The one who is at work, or woken, looks into the inbox again before it waits.
  if (!taker_waits_ || !HasWork(taker_wants_)) return false;
  if (waiting_.stop || !HasFew(max_proposals)) {
    WakeTaker(lock);
    return false;
  }
  taker_waits_ = false;
  lent_ = true;
  Fill(batch);
  return true;
}

void Inbox::SetTaker(Job& job) {
  const std::lock_guard lock(mutex_);
  job_ = &job;
  taker_waits_ = true;
}

bool Inbox::TakeTurn(Batch& batch) {
  const std::lock_guard lock(mutex_);
  if (lent_ || waiting_.stop) return false;
  taker_waits_ = false;
  lent_ = true;
  Fill(batch);
  return true;
}

void Inbox::AwaitTurn() {
  std::unique_lock lock(mutex_);
  arrived_.wait(lock, [this] { return !lent_; });
}

bool Inbox::TakeMore(Wants wants, bool stay, Batch& batch) {
  std::unique_lock lock(mutex_);
  CHECK(lent_) << "TakeMore without TryTake";
  taker_wants_ = wants;
  const bool more = HasWork(wants);
  if (stay && more && !waiting_.stop && HasFew(kFewToLend)) {
    Fill(batch);
    return true;
  }
  lent_ = false;
  taker_waits_ = true;
  if (more || deadline_passed_) WakeTaker(lock);
  return false;
}

}  // namespace blixard::raft
