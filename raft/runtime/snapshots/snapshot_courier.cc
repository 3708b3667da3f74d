#include "raft/runtime/snapshots/snapshot_courier.h"

#include <utility>

namespace blixard::raft {

SnapshotCourier::SnapshotCourier(const SnapshotExchange::Options& options, SnapshotStore& store,
                                 Transport& transport, std::function<void(SnapshotEvents&)> tell,
                                 WorkerPool* pool)
    : exchange_(std::in_place, options, store, transport, [this] { job_.Wake(); }),
      tell_(std::move(tell)),
      job_(pool, [this] { Step(); }) {}

void SnapshotCourier::Send(SnapshotTask task) {
  std::lock_guard lock(mutex_);
  snapshot_tasks_.push_back(std::move(task));
  job_.Wake();
}

void SnapshotCourier::Receive(absl::string_view frame) {
  std::lock_guard lock(mutex_);
  if (frames_.size() >= kMaxFrames) return;
  frames_.emplace_back(frame);
  job_.Wake();
}

// An idle courier keeps one tick, so that the next transfer has a byte budget at once and does not
// hold its slot waiting for one.
void SnapshotCourier::Tick() {
  ticked_.store(true, std::memory_order_relaxed);
  if (active_) job_.Wake();
}

void SnapshotCourier::CancelSends() {
  std::lock_guard lock(mutex_);
  snapshot_tasks_.clear();
  cancels_ = true;
  job_.Wake();
}

void SnapshotCourier::Stop() {
  job_.Stop();
  exchange_.reset();
}

void SnapshotCourier::Step() {
  std::unique_lock lock(mutex_);
  SnapshotTasks tasks = std::exchange(snapshot_tasks_, {});
  std::vector<std::string> frames = std::exchange(frames_, {});
  const bool ticked = ticked_.exchange(false);
  const bool cancels = std::exchange(cancels_, false);
  lock.unlock();
  if (cancels) exchange_->CancelSends();
  SnapshotEvents events;
  for (SnapshotTask& task : tasks) exchange_->Send(task, events);
  exchange_->set_is_blank(is_blank_.load(std::memory_order_relaxed));
  for (const std::string& frame : frames) exchange_->Receive(frame);
  if (ticked) exchange_->Tick();
  exchange_->Work(events);
  if (!events.empty()) tell_(events);
  active_ = exchange_->is_active();
}

}  // namespace blixard::raft
