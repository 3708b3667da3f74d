#include "raft/runtime/snapshots/lagging_peers.h"

#include <glog/logging.h>

#include <algorithm>

namespace blixard::raft {

void LaggingPeers::FollowTerm() {
  const Term term = node_.role() == Role::kLeader ? node_.term() : Term{0};
  if (std::exchange(term_, term) != term) Clear();
}

void LaggingPeers::Clear() {
  peers_.clear();
  first_of_term_.reset();
  copy_.reset();
  if (std::exchange(keeps_log_, false)) history_->KeepAfter(std::nullopt);
}

bool LaggingPeers::Feed(const Message& snapshot) {
  FollowTerm();
  if (history_ == nullptr || snapshot.term != term_) return false;
  const std::vector<PeerStatus> statuses = node_.GetStatus().peers;
  const auto status = std::ranges::find(statuses, snapshot.to, &PeerStatus::id);
  if (status == statuses.end()) return false;
  const auto [entry, is_first] = peers_.try_emplace(snapshot.to);
  Peer& peer = entry->second;
  // Later, only the peer's own answer counts as blank: the core's word may be from before the copy.
  const bool may_feed = !is_first || (parts_.config.prefers_log && !snapshot.wants_snapshot);
  const std::optional<LogIndex> failed_at = std::exchange(peer.failed_at, std::nullopt);
  peer.feed.reset();
  peer.announcement.reset();
  peer.transfer_ticks = peer.patience_ticks = 0;
  if (may_feed && (!failed_at.has_value() || status->match > *failed_at)) {
    peer.feed.emplace(parts_, snapshot, status->match, peer.floor);
    return true;
  }
  LOG_IF(WARNING,
         failed_at >= peer.floor && status->match < history_->first() && !snapshot.wants_snapshot)
      << "replica " << snapshot.to << " of cluster " << snapshot.cluster
      << " needs a snapshot: the log after index " << status->match << " is not kept";
  peer.floor = snapshot.log.index;
  peer.announcement = snapshot;
  peer.has_started = false;
  return false;
}

void LaggingPeers::OnStarted(const SnapshotEvent& event) {
  const auto found = peers_.find(event.message.to);
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  if (!peer.announcement.has_value() || peer.announcement->context != event.message.context) return;
  peer.floor = event.meta.last.index;
  peer.announcement = event.message;
  peer.has_started = true;
  KeepLog();
}

// After a report, the core would ask for the next snapshot as soon as the log has passed this one,
// and a feed would find the peer where it was before. So only the peer's acknowledgement tells the
// core. Waiting for it as long as the transfer took at most doubles the cost of a second one.
bool LaggingPeers::OnDelivered(ReplicaId id) {
  constexpr uint64_t kMinElections = 4;
  const auto found = peers_.find(id);
  if (found == peers_.end()) return true;
  Peer& peer = found->second;
  if (peer.announcement.has_value())
    peer.patience_ticks = peer.transfer_ticks + (kMinElections * parts_.config.election_ticks);
  return false;
}

void LaggingPeers::OnReply(const Message& reply) {
  const auto peer = peers_.find(reply.from);
  if (peer != peers_.end() && peer->second.feed.has_value()) peer->second.feed->OnReply(reply);
}

void LaggingPeers::OnSent(const SnapshotEvent& event) {
  const auto peer = peers_.find(event.message.to);
  if (peer != peers_.end() && peer->second.feed.has_value()) peer->second.feed->OnSent(event);
}

void LaggingPeers::OnCurrent(ReplicaId id) {
  const auto peer = peers_.find(id);
  if (peer == peers_.end() || peer->second.feed || peer->second.announcement) return;
  peers_.erase(peer);
  KeepLog();
}

void LaggingPeers::Tick() {
  FollowTerm();
  if (peers_.empty() && !keeps_log_) return;
  const std::vector<PeerStatus> statuses = node_.GetStatus().peers;
  std::erase_if(peers_, [&](const auto& entry) {
    return !std::ranges::contains(statuses, entry.first, &PeerStatus::id);
  });
  for (const PeerStatus& status : statuses) {
    if (const auto peer = peers_.find(status.id); peer != peers_.end()) Tick(status, peer->second);
  }
  KeepLog();
}

void LaggingPeers::Tick(const PeerStatus& status, Peer& peer) {
  if (status.state != ProgressState::kSnapshot) {
    peer.feed.reset();
    peer.announcement.reset();
    if (status.state == ProgressState::kReplicate && status.recent_active)
      succession_.AskWhetherCurrent(status);
  } else if (peer.feed.has_value()) {
    status.recent_active ? peer.feed->Tick() : HandBack(status.id, peer);
  } else if (peer.announcement.has_value()) {
    Announce(status, peer);
  }
}

// The message may have been lost, or dropped by a follower that was busy with another snapshot.
void LaggingPeers::Announce(const PeerStatus& status, Peer& peer) {
  // The core still waits, because that was an older copy. A feed can follow now.
  if (status.match >= peer.announcement->log.index) return HandBack(status.id, peer);
  ++peer.transfer_ticks;
  if (peer.patience_ticks == 0 || !status.recent_active) return;
  if (--peer.patience_ticks == 0) return HandBack(status.id, peer);
  parts_.transport.Send(*peer.announcement);
  parts_.transport.Flush();
}

// The core decides again, since its snapshot and its knowledge of the peer may have changed.
void LaggingPeers::HandBack(ReplicaId id, Peer& peer) {
  if (peer.feed.has_value() && peer.feed->state() == LogFeed::State::kFailed)
    peer.failed_at = peer.feed->match();
  peer.feed.reset();
  peer.announcement.reset();
  node_.ReportSnapshot(id, /*delivered=*/false);
}

void LaggingPeers::Advance() {
  FollowTerm();
  for (auto& [id, peer] : peers_) {
    if (!peer.feed.has_value()) continue;
    peer.feed->Advance(node_.log().base().index);
    if (peer.feed->state() >= LogFeed::State::kStale) HandBack(id, peer);
  }
}

void LaggingPeers::OnCompact(LogIndex through) {
  compacted_ = through;
  KeepLog();
}

void LaggingPeers::KeepForCopy(std::optional<LogIndex> last) {
  FollowTerm();
  copy_ = last;
  KeepLog();
}

bool LaggingPeers::HasLogAfter(LogIndex index) const {
  return index >= node_.log().base().index || (history_ != nullptr && index >= history_->first());
}

// A peer whose entries are gone has reached a limit, and later ones are of no use to it.
void LaggingPeers::KeepLog() {
  FollowTerm();
  if (history_ == nullptr || term_ == Term{0}) return;
  const LogIndex first = history_->first();
  first_of_term_ = first_of_term_.value_or(first);
  std::optional<LogIndex> oldest;
  const auto keep_after = [&](LogIndex needed) {
    if (needed >= first && needed <= compacted_) oldest = std::min(oldest.value_or(needed), needed);
  };
  if (copy_.has_value()) keep_after(*copy_);
  if (!peers_.empty() || parts_.config.prefers_log) {
    for (const PeerStatus& status : node_.GetStatus().peers) keep_after(FindNeeded(status));
  }
  keeps_log_ = oldest.has_value();
  history_->KeepAfter(oldest);
}

LogIndex LaggingPeers::FindNeeded(const PeerStatus& status) const {
  const auto peer = peers_.find(status.id);
  if (peer == peers_.end() && !parts_.config.prefers_log) return LogIndex{UINT64_MAX};
  // A transfer that waits will send the copy, or one of the two snapshots of that time.
  if (peer != peers_.end() && peer->second.announcement && !peer->second.has_started)
    return std::max(peer->second.floor, compacted_);
  const LogIndex needed =
      std::max(status.match, peer == peers_.end() ? LogIndex{0} : peer->second.floor);
  // A new leader does not know where an absent peer's log ends.
  return needed > LogIndex{0} ? needed : *first_of_term_;
}

std::vector<ReplicaId> LaggingPeers::ListFed() const {
  std::vector<ReplicaId> fed;
  for (const auto& [id, peer] : peers_) {
    if (peer.feed.has_value() && peer.feed->state() == LogFeed::State::kSending) fed.push_back(id);
  }
  return fed;
}

}  // namespace blixard::raft
