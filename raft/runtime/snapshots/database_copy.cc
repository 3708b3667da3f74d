#include "raft/runtime/snapshots/database_copy.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

namespace blixard::raft {

void DatabaseCopy::OnWanted(const Message& snapshot) {
  peers_[snapshot.to] = {.snapshot = snapshot};
  Review();
}

// The checkpoints that follow would otherwise delete the entries that the peers need next.
void DatabaseCopy::Begin(LogIndex last) {
  CHECK(std::exchange(is_due_, false));
  is_cancelled_ = std::make_shared<std::atomic<bool>>(false);
  backoff_.OnBegin(now_);
  lagging_.KeepForCopy(last);
}

void DatabaseCopy::Write(SnapshotMeta meta, std::unique_ptr<StateView> view) {
  CHECK(is_writing());
  tasks_.push_back({.kind = SnapshotTask::Kind::kCopy,
                    .meta = std::move(meta),
                    .view = std::move(view),
                    .is_cancelled = is_cancelled_});
}

void DatabaseCopy::OnCopied(SnapshotEvent& event) {
  const bool was_cancelled = std::exchange(is_cancelled_, nullptr)->load();
  const absl::Status failure = was_cancelled ? absl::OkStatus() : event.status;
  LOG_IF(WARNING, !failure.ok()) << "cannot copy the database at index " << event.meta.last.index
                                 << ": " << failure;
  backoff_.OnEnd(now_, failure);
  successor_bytes_.reset();
  if (!failure.ok() && (event.view_failed || event.needed_bytes > 0))
    successor_bytes_ = event.needed_bytes;
  file_ = std::move(event.copy);
  if (file_ == nullptr) lagging_.KeepForCopy(std::nullopt);
  Review();
}

void DatabaseCopy::OnTransferEnd(const SnapshotEvent& event) {
  if (event.is_refused) backoff_.OnRefused(now_, event.message, event.status);
  if (event.is_copy_unreadable && file_ != nullptr) DeleteFile();
}

void DatabaseCopy::Tick() {
  ++now_;
  if (!peers_.empty()) Review();
}

void DatabaseCopy::Review() {
  const NodeStatus status = node_.GetStatus();
  ForgetServedPeers(status);
  if (is_writing()) {
    if (peers_.empty()) is_cancelled_->store(true);
    return;
  }
  if (file_ != nullptr) OfferFile(status);
  if (file_ == nullptr) RefuseDuringBackoff();
  is_due_ = file_ == nullptr && !peers_.empty();
}

// A peer whose transfer has broken stays, even while it is silent.
void DatabaseCopy::ForgetServedPeers(const NodeStatus& status) {
  for (auto next = peers_.begin(); next != peers_.end();) {
    const auto current = next++;
    Peer& peer = current->second;
    const auto progress = std::ranges::find(status.peers, current->first, &PeerStatus::id);
    const bool lags = peer.snapshot.term == status.term && progress != status.peers.end() &&
                      progress->state != ProgressState::kReplicate;
    if (lags) peer.match = progress->match;
    if (lags && (peer.is_blocked || peer.match < file_->meta().last.index)) continue;
    if (peer.is_blocked) Fail(peer, absl::AbortedError("the peer no longer needs this snapshot"));
    peers_.erase(current);
  }
}

// The core has checked that the peer may start from its own snapshot, or from any later one
// (Leader::NeedsNewerSnapshot). That holds for an older copy only if no change of members follows
// it. Otherwise a voter that was removed and added again with an empty disk would vote without its
// data.
void DatabaseCopy::OfferFile(const NodeStatus& status) {
  const LogIndex last = file_->meta().last.index;
  const bool is_current = status.configuration_index <= last && lagging_.HasLogAfter(last);
  bool serves_all = true;
  for (auto& [id, peer] : peers_) {
    if (!peer.is_blocked) continue;
    if (last >= peer.snapshot.log.index || (is_current && peer.match < last)) {
      tasks_.push_back(
          {.kind = SnapshotTask::Kind::kResume, .message = peer.snapshot, .copy = file_});
      peer.is_blocked = false;
      // The transfer says so too, but only after DeleteFile has released the log.
      lagging_.OnStarted({.meta = file_->meta(), .message = peer.snapshot});
    } else {
      serves_all = false;
    }
  }
  if (peers_.empty() || !is_current || !serves_all) DeleteFile();
}

// The transfer gives up its slot, and the error stays in the status.
void DatabaseCopy::RefuseDuringBackoff() {
  const size_t refused = std::erase_if(peers_, [this](const auto& entry) {
    const absl::Status failure = backoff_.Check(now_, entry.second.snapshot);
    if (!failure.ok()) Fail(entry.second, failure);
    return !failure.ok();
  });
  if (refused > 0 && successor_bytes_.has_value()) succession_.OnCopyFailed(*successor_bytes_);
}

void DatabaseCopy::Fail(const Peer& peer, const absl::Status& error) {
  tasks_.push_back(
      {.kind = SnapshotTask::Kind::kResume, .message = peer.snapshot, .status = error});
}

void DatabaseCopy::DeleteFile() {
  tasks_.push_back({.kind = SnapshotTask::Kind::kDelete, .copy = std::exchange(file_, nullptr)});
  std::erase_if(peers_, [](const auto& entry) { return !entry.second.is_blocked; });
  lagging_.KeepForCopy(std::nullopt);
}

}  // namespace blixard::raft
