// How a replica starts and ends on a SharedRuntime. Every round is then a turn that the inbox
// lends, to a protocol worker or to the thread that brought the work.
#include <mutex>

#include "raft/runtime/replica/replica_duty.h"
#include "raft/runtime/replica/running_replica.h"

namespace blixard::raft {

void RunningReplica::StartShared() {
  log_account_.emplace(shared_->log_budget);
  apply_lane_.RunSlowTasksOn(shared_->restores, [](const std::unique_ptr<ApplyTask>& task) {
    // A group's beginning has no data.
    return task->restore.has_value() && task->restore->last.index > LogIndex{0};
  });
  // Ending waits for the other stages, which a protocol worker must not do.
  failure_job_.emplace(&shared_->background, [this] { FinishShared(); });
  protocol_job_.emplace(&shared_->protocol, [this] {
    if (inbox_.TakeTurn(lent_batch_)) RunTurn(/*max_rounds=*/1);
  });
  inbox_.SetTaker(*protocol_job_);
}

void RunningReplica::StartTicking() {
  shared_->ticker.Add(absl::ToChronoNanoseconds(config_.tick), inbox_);
}

// An idle round costs mostly cache misses, so routine heartbeats and their replies share that of
// the next tick. Each is then up to a tick late, for which the election timeout must leave room.
bool RunningReplica::WaitsForTick(const Message& message) const {
  constexpr uint32_t kSpareTicks = 6;
  const bool is_heartbeat =
      message.type == MessageType::kHeartbeat || message.type == MessageType::kHeartbeatReply;
  return shared_ != nullptr && is_heartbeat && !message.urgent &&
         config_.election_ticks >= 2 * config_.heartbeat_ticks + kSpareTicks;
}

void RunningReplica::FinishShared() {
  std::call_once(finished_, [this] {
    shared_->ticker.Remove(absl::ToChronoNanoseconds(config_.tick), inbox_);
    inbox_.Stop();
    protocol_job_->Stop();
    inbox_.AwaitTurn();
    log_account_.reset();
    const ReplicaDuty duty(this, ReplicaDuty::Kind::kProtocol);
    Finish();
  });
}

}  // namespace blixard::raft
