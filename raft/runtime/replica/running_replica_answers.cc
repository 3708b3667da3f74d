// What a replica tells of itself. Nobody waits here for somebody who may wait for him: whoever runs
// a protocol is answered at once, and before a replica waits for its threads it answers them.
#include <future>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "raft/runtime/replica/replica_duty.h"
#include "raft/runtime/replica/running_replica.h"

namespace blixard::raft {

ReplicaStatus RunningReplica::Status() {
  if (ReplicaDuty::IsProtocolOf(this)) return CurrentStatus();
  if (ReplicaDuty::IsProtocolOf(nullptr)) return LatestStatus();
  const auto answer = std::make_shared<std::promise<ReplicaStatus>>();
  AskStatus([answer](const ReplicaStatus& status) { answer->set_value(status); });
  return answer->get_future().get();
}

void RunningReplica::AskStatus(std::function<void(const ReplicaStatus&)> told) {
  std::unique_lock lock(status_mutex_);
  if (running_) {
    status_askers_.push_back(std::move(told));
    inbox_.Wake();
    return;
  }
  const ReplicaStatus last = status_;
  lock.unlock();
  told(last);
}

// Two replicas whose listeners ask each other would wait for ever. The question is left behind, so
// that the next answer is younger.
ReplicaStatus RunningReplica::LatestStatus() {
  AskStatus([](const ReplicaStatus&) {});
  const std::lock_guard lock(status_mutex_);
  ReplicaStatus status = status_;
  status.is_current = !running_;
  return status;
}

void RunningReplica::AnswerStatus() {
  {
    const std::lock_guard lock(status_mutex_);
    if (status_askers_.empty()) return;
  }
  TellStatus(Goes::kOn);
}

void RunningReplica::TellStatus(Goes goes) {
  const ReplicaStatus now = CurrentStatus();
  std::vector<std::function<void(const ReplicaStatus&)>> askers;
  {
    const std::lock_guard lock(status_mutex_);
    status_ = now;
    running_ = goes == Goes::kOn;
    askers.swap(status_askers_);
  }
  for (const auto& told : askers) told(now);
}

ReplicaStatus RunningReplica::CurrentStatus() const {
  ReplicaStatus status = loop_.Status();
  status.storage = storage_.stats();
  status.kept_log_bytes = kept_log_.bytes();
  status.space = disk_.space();
  status.applied = applier_.applied();
  status.counters.entries_applied = applier_.entries_applied();
  status.counters.wal_syncs = status.storage.syncs;
  status.counters.wal_bytes = status.storage.bytes;
  status.counters.proposals_refused = refused_.load(std::memory_order_relaxed);
  status.counters.reads_refused += reads_refused_.load(std::memory_order_relaxed);
  status.counters.messages_dropped_queue_full = dropped_queue_full_.load(std::memory_order_relaxed);
  status.counters.messages_dropped_no_memory = dropped_no_memory_.load(std::memory_order_relaxed);
  for (size_t stage = 0; stage < kStages; ++stage) {
    status.latencies[stage] = latencies_.Snapshot(static_cast<Stage>(stage)).Summary();
  }
  status.failure = failure_;
  status.is_stopped = stopping_.load();
  return status;
}

}  // namespace blixard::raft
