#include "tests/simulation/feed_checks.h"

#include <utility>

#include "raft/core/progress.h"
#include "raft/runtime/replica/peer_note.h"
#include "raft/runtime/replica/succession.h"

namespace blixard::raft {

LogIndex FeedChecks::MatchOf(ReplicaId peer) const {
  for (const PeerStatus& status : node_.GetStatus().peers) {
    if (status.id == peer) return status.match;
  }
  return LogIndex{0};
}

void FeedChecks::OnMessage(const Message& message) {
  if (IsPeerNote(message) && Succession::SaysCurrent(ReadPeerNote(message)))
    peers_[message.from].lags = false;
  if (message.type != MessageType::kAppendReply || !message.reject) return;
  if (message.wants_snapshot || message.rejected_index <= MatchOf(message.from))
    peers_[message.from].is_excused = true;
}

void FeedChecks::OnStarted(ReplicaId id, LogIndex snapshot) {
  Peer& peer = peers_[id];
  peer.snapshot = snapshot;
  peer.must_be_kept = history_->first() <= snapshot;
}

void FeedChecks::OnShortage() {
  for (auto& [id, peer] : peers_) peer.must_be_kept = false;
}

bool FeedChecks::OnSnapshot(const Message& snapshot) {
  if (history_ == nullptr) return true;
  const uint64_t membership = MembershipOf(snapshot.context);
  const Peer before = std::exchange(peers_[snapshot.to], {.term = snapshot.term,
                                                          .membership = membership,
                                                          .snapshot = snapshot.log.index,
                                                          .lags = true});
  if (before.is_excused || snapshot.wants_snapshot) return true;
  const LogIndex match = MatchOf(snapshot.to);
  if (match < before.snapshot) return true;  // that one has not arrived
  const bool lags = before.lags && before.term == snapshot.term && before.membership == membership;
  if (lags && before.must_be_kept) return false;
  return !(lags || prefers_log_) || match < history_->first();
}

}  // namespace blixard::raft
