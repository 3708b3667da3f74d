#include "raft/runtime/snapshots/snapshot_retries.h"

#include <algorithm>

namespace blixard::raft {

void SnapshotRetries::OnTransferBegin(ReplicaId peer, LogIndex snapshot) {
  CatchUp& catch_up = catch_ups_[peer];
  catch_up.is_outrun |= catch_up.goal.has_value() && snapshot > catch_up.snapshot;
  catch_up.snapshot = snapshot;
}

void SnapshotRetries::OnProgress(ReplicaId peer) {
  const auto failure = failures_.find(peer);
  if (failure != failures_.end()) failure->second.error.reset();
}

bool SnapshotRetries::OnTransferEnd(ReplicaId peer, const absl::Status& result,
                                    LogIndex last_index) {
  if (result.ok()) {
    if (catch_ups_.contains(peer)) catch_ups_[peer].goal = last_index;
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
  // A peer that falls silent has another reason to need the next snapshot.
  std::erase_if(catch_ups_, [&](const auto& entry) {
    const auto peer = std::ranges::find(peers, entry.first, &PeerStatus::id);
    const std::optional<LogIndex>& goal = entry.second.goal;
    return peer == peers.end() || !peer->recent_active ||
           (peer->state == ProgressState::kReplicate && peer->match >= goal.value_or(LogIndex{0}));
  });
  std::vector<ReplicaId> due;
  for (auto& [peer, failure] : failures_) {
    if (failure.ticks_left > 0 && --failure.ticks_left == 0) due.push_back(peer);
  }
  return due;
}

std::map<ReplicaId, std::string> SnapshotRetries::Errors() const {
  std::map<ReplicaId, std::string> errors;
  for (const auto& [peer, catch_up] : catch_ups_) {
    if (!catch_up.is_outrun) continue;
    errors[peer] =
        "the entries after the snapshot were compacted before the replica got them; free disk "
        "space on the leader, let it keep more of the log, or write less until the replica has "
        "caught up";
  }
  for (const auto& [peer, failure] : failures_) {
    if (failure.error.has_value()) errors[peer] = *failure.error;
  }
  return errors;
}

}  // namespace blixard::raft
