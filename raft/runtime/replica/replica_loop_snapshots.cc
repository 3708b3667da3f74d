// When a snapshot is taken, and what the log may forget afterwards.
#include <glog/logging.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "memory_optimization/buffer_pool.h"
#include "raft/core/configuration_codec.h"
#include "raft/runtime/replica/replica_loop.h"
#include "raft/storage/descriptor_shortage.h"

namespace blixard::raft {

bool ReplicaLoop::SnapshotIsDue() const {
  if (snapshots_ == nullptr || snapshot_under_way_) return false;
  return submitted_.index - snapshot_asked_at_ >= config_.snapshot_entries ||
         log_bytes_.total() - snapshot_asked_bytes_ >=
             std::min(config_.snapshot_bytes, log_limit_ / 2);
}

// The store has marked the node's snapshot unreadable, and has none that could replace it.
bool ReplicaLoop::SnapshotIsLost() const {
  return !snapshots_->HasThrough(node_->snapshot().last.index);
}

// A leader's word of a snapshot is taken for the newest one that is durable here. That may be a
// later one, which an earlier leader brought and whose word was lost: the exchange then sends
// nothing, as there is nothing to send, and waiting for exactly what this leader has would last for
// ever. Snapshots hold only what is committed, so the leader has all of it.
bool ReplicaLoop::StandsForDurable(Message& message) const {
  if (snapshots_ == nullptr) return false;
  const std::optional<SnapshotMeta> newest = snapshots_->newest();
  if (!newest.has_value() || newest->last.index < message.log.index) return false;
  if (newest->last == message.log) return true;
  if (newest->last.term > message.term) return false;  // the word of a leader of long ago
  absl::StatusOr<memory::Buffer> payload =
      memory::BufferPool::Default().AcquireCopy(Encode(newest->configuration));
  if (!payload.ok()) return false;  // as if it had been lost
  message.log = newest->last;
  message.payload = *std::move(payload);
  return true;
}

// Dropped, as if it had been lost, when the leader has to say it again: its data are not here, not
// any more, or enough others are on their way into the state machine.
void ReplicaLoop::StepSnapshot(Message& message) {
  if (open_restores_ >= kMaxRestores || !StandsForDurable(message)) return;
  if (!config_.async_tasks) {
    StepOpenedSnapshot(message, {.last = message.log, .data = OpenData(*snapshots_, message.log)});
  } else if (!std::exchange(opening_snapshot_, true)) {
    snapshot_tasks_.push_back({.kind = SnapshotTask::Kind::kOpen, .message = std::move(message)});
  }
}

void ReplicaLoop::StepOpenedSnapshot(Message& message, OpenedSnapshot opened) {
  const absl::Status& error = opened.data.status();
  LOG_IF(WARNING, IsDescriptorShortage(error)) << "cannot install a snapshot yet: " << error;
  if (absl::IsNotFound(error) || IsDescriptorShortage(error)) return;  // the leader repeats it
  const EntryId before = node_->snapshot().last;
  const absl::Status taken = node_->Step(message);
  LOG_IF(WARNING, !taken.ok()) << "dropped a snapshot: " << taken;
  if (node_->snapshot().last == before) return;
  opened.level = node_->snapshot().configuration.feature_level;
  opened_ = std::move(opened);
}

OpenedSnapshot ReplicaLoop::TakeOpened(const EntryId& last) {
  if (last.index == LogIndex{0}) return {};  // the group's beginning
  CHECK(opened_.last == last) << "a snapshot is installed that nobody opened: " << last.index;
  ++open_restores_;
  return std::exchange(opened_, {});
}

void ReplicaLoop::SubmitSnapshot(ApplyTask& task) {
  task.freeze = true;
  task.is_checkpoint = config_.checkpoints;
  snapshot_under_way_ = true;
  retries_snapshot_ = false;
  snapshot_asked_at_ = submitted_.index;
  snapshot_asked_bytes_ = log_bytes_.total();
}

// During the replay, the database is ahead of the sessions and of the snapshot's index.
void ReplicaLoop::SubmitCopyIfDue() {
  if (!copy_.is_due() || submitted_.index < replay_end_) return;
  NewApply().freeze = true;
  copy_.Begin(submitted_.index);
}

// A full disk, a shortage of descriptors, or a state machine that cannot write its view puts
// snapshots off. Any other error of their disk stays in the store, and no snapshot would ever be
// written or received again.
absl::Status ReplicaLoop::CheckSnapshots(const SnapshotEvents& events) const {
  for (const SnapshotEvent& event : events) {
    if (event.kind == SnapshotEvent::Kind::kNotSynced) return event.status;
    if (event.kind != SnapshotEvent::Kind::kNotWritten &&
        event.kind != SnapshotEvent::Kind::kCopied)
      continue;
    const absl::Status store = snapshots_->status();
    if (!store.ok()) {
      return absl::Status(store.code(), absl::StrCat("snapshots: ", store.message()));
    }
  }
  return absl::OkStatus();
}

void ReplicaLoop::Handle(SnapshotEvent& event) {
  switch (event.kind) {
    case SnapshotEvent::Kind::kWritten:
      snapshot_under_way_ = false;
      OnWritten(event);
      if (SnapshotIsDue())
        SubmitSnapshot(NewApply());  // by now perhaps nothing is applied any more
      return;
    case SnapshotEvent::Kind::kNotWritten:
      return OnNotWritten(event);
    case SnapshotEvent::Kind::kFullWanted:
      return copy_.OnWanted(event.message);
    case SnapshotEvent::Kind::kCopied:
      if (!event.status.ok() && !absl::IsCancelled(event.status)) ++snapshot_counters_.failed;
      return copy_.OnCopied(event);
    case SnapshotEvent::Kind::kDeleted:
      return;
    case SnapshotEvent::Kind::kNotSynced:
      return;  // CheckSnapshots has ended the round
    case SnapshotEvent::Kind::kStarted:
      return lagging_.OnStarted(event);
    case SnapshotEvent::Kind::kProgressed:
      return snapshot_retries_.OnProgress(event.peer);
    case SnapshotEvent::Kind::kDelivered:
      return OnDelivered(event);
    case SnapshotEvent::Kind::kFed:
      return lagging_.OnSent(event);
    case SnapshotEvent::Kind::kOpened:
      opening_snapshot_ = false;
      if (open_restores_ < kMaxRestores) StepOpenedSnapshot(event.message, std::move(event.opened));
      return;
    case SnapshotEvent::Kind::kReceived: {
      const absl::Status taken = node_->Step(event.message);
      LOG_IF(WARNING, !taken.ok()) << "dropped a snapshot: " << taken;
      return;
    }
  }
}

void ReplicaLoop::OnDelivered(const SnapshotEvent& event) {
  const bool is_delivered = event.status.ok();
  LOG_IF(WARNING, !is_delivered) << "snapshot for replica " << event.peer << ": " << event.status;
  ++(is_delivered ? snapshot_counters_.sent : snapshot_counters_.not_sent);
  copy_.OnTransferEnd(event);
  if (snapshot_retries_.OnTransferEnd(event.peer, event.status, node_->last_index()) &&
      (!is_delivered || lagging_.OnDelivered(event.peer)))
    node_->ReportSnapshot(event.peer, is_delivered);
}

// It may be gone from the store again, or was never written, because of later ones that a leader
// brought.
void ReplicaLoop::OnWritten(const SnapshotEvent& event) {
  // A tick may have adopted it already, or a leader's was installed.
  if (event.meta.last.index > node_->snapshot().last.index) CompactLog();
  if (event.is_new && node_->snapshot().last == event.meta.last) ++snapshot_counters_.taken;
}

void ReplicaLoop::OnNotWritten(const SnapshotEvent& event) {
  ++snapshot_counters_.failed;
  snapshot_under_way_ = false;  // the next one is due after as many entries again
  retries_snapshot_ = IsDescriptorShortage(event.status) && event.meta.last.index > LogIndex{0};
  LOG(WARNING) << "cannot take a snapshot at index " << event.meta.last.index << ": "
               << event.status;
  if (event.view_failed && node_->WantsNewerSnapshot()) succession_.OnCopyFailed();
  // A peer is waiting for a snapshot, and only another leader has one.
  if (!SnapshotIsLost() || !snapshot_retries_.has_failures()) return;
  succession_.Transfer(
      {.kind = ReplicaRequest::Kind::kTransfer, .done = [](const absl::Status& begun) {
         LOG_IF(WARNING, begun.ok())
             << "cannot replace the unreadable snapshot; transferring leadership";
       }});
}

void ReplicaLoop::RetrySnapshots() {
  if (snapshot_retries_.empty()) return;
  for (const ReplicaId peer : snapshot_retries_.Tick(node_->GetStatus().peers)) {
    node_->ReportSnapshot(peer, /*delivered=*/false);
  }
}

// The node's is the newest in the store of what is applied here, whoever took it: only what stands
// there can be sent to a peer. Later ones, which a leader brought and whose word was lost, have to
// wait: that what they hold is committed is not even known here.
//
// The log on disk reaches back further than the one in memory: should the newest snapshot turn out
// damaged, the one before it and the log make the state.
void ReplicaLoop::AdoptSnapshot() {
  // Asked first, so that it is none later than the other, whatever is received in between.
  const EntryId fallback = snapshots_->fallback().value_or(EntryId{});
  std::optional<SnapshotMeta> newest =
      snapshots_->NewestOf({.after = node_->snapshot().last.index, .through = applied_.index});
  if (!newest.has_value()) return;
  node_->SetSnapshot(*std::move(newest));
  if (fallback.index <= compacted_.index) return;
  compacted_ = fallback;
  lagging_.OnCompact(fallback.index);
  NewAppend().compact_through = fallback;
}

// Keeps in memory what peers still need, as far as it weighs no more than max_retained_bytes: a
// follower does the same, for it may lead next.
void ReplicaLoop::CompactLog() {
  ticks_since_compaction_ = 0;
  if (snapshots_ == nullptr) return;
  AdoptSnapshot();  // perhaps the one that was wanted
  const bool is_over_limit = log_limit_ != UINT64_MAX && SnapshotIsDue();
  const bool is_wanted =
      node_->WantsNewerSnapshot() || SnapshotIsLost() || is_over_limit || retries_snapshot_;
  if (is_wanted && !snapshot_under_way_) SubmitSnapshot(NewApply());
  const EntryId snapshot = node_->snapshot().last;
  const LogIndex first = node_->log().first_index();
  if (snapshot.index < first) return;
  LogIndex needed;
  if (node_->role() == Role::kLeader) {  // the status allocates
    needed = snapshot.index;
    for (const PeerStatus& peer : node_->GetStatus().peers) needed = std::min(needed, peer.match);
  }
  const LogIndex through =
      std::min(snapshot.index, std::max(needed, log_bytes_.FirstWithin(std::min(
                                                    config_.max_retained_bytes, log_limit_ / 2))));
  if (through < first) return;
  node_->Compact(through);
  log_bytes_.DropThrough(through);
}

}  // namespace blixard::raft
