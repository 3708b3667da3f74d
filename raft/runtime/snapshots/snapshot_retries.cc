#include "raft/runtime/snapshots/snapshot_retries.h"

#include <algorithm>

namespace blixard::raft {

bool SnapshotRetries::OnTransferEnd(ReplicaId peer, const absl::Status& result) {
  if (result.ok()) {
    failures_.erase(peer);
    return true;
  }
  Failure& failure = failures_[peer];
  failure.error = std::string(result.message());
  failure.ticks_left = failure.next_delay_ticks;
  failure.next_delay_ticks = std::min(std::max(1U, 2 * failure.next_delay_ticks), max_delay_ticks_);
  return failure.ticks_left == 0;
}

std::vector<ReplicaId> SnapshotRetries::Tick(absl::Span<const PeerStatus> peers) {
  std::erase_if(failures_, [&](const auto& failure) {
    return std::none_of(peers.begin(), peers.end(), [&](const PeerStatus& peer) {
      return peer.id == failure.first && peer.state != ProgressState::kReplicate;
    });
  });
  std::vector<ReplicaId> due;
  for (auto& [peer, failure] : failures_) {
    if (failure.ticks_left > 0 && --failure.ticks_left == 0) due.push_back(peer);
  }
  return due;
}

std::map<ReplicaId, std::string> SnapshotRetries::Errors() const {
  std::map<ReplicaId, std::string> errors;
  for (const auto& [peer, failure] : failures_) errors[peer] = failure.error;
  return errors;
}

}  // namespace blixard::raft
