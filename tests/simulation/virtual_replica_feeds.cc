// The parts of a VirtualReplica that watch its feeds and its kept log.
#include "tests/simulation/virtual_replica.h"

namespace blixard::raft {

// As the runtime's background thread does.
void VirtualReplica::TrimKeptLog() {
  if (kept_log_->bytes() > 0) coverage_.Hit(Rare::kLogKept);
  // A snapshot may have made room for itself since the last tick.
  constexpr uint64_t kAmpleReserves = 64;
  const LogSpace space = storage_->space();
  if (space.free_bytes < kAmpleReserves * space.wanted_bytes) feed_checks_->OnShortage();
  if (config_.max_catch_up_bytes.has_value()) feed_checks_->OnShortage();
  while (kept_log_->TrimStep()) coverage_.Hit(Rare::kKeptLogTrimmed);
}

void VirtualReplica::CheckSnapshotSend(const SnapshotTask& task) {
  checks_.Require(feed_checks_->OnSnapshot(task.message),
                  "a peer is sent a snapshot although the log on disk should serve it", id(),
                  task.message.log.index);
}

void VirtualReplica::NoteFed(const SnapshotEvent& event) {
  if (event.status.ok()) coverage_.Hit(Rare::kFedFromLog);
  if (!event.status.ok() && !absl::IsNotFound(event.status))
    feed_checks_->OnReadError(event.message.to);
}

}  // namespace blixard::raft
