#include "raft/runtime/snapshots/log_feed.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "raft/storage/descriptor_shortage.h"

namespace blixard::raft {

// Every release answers an empty append after index 0 with its commit index. The logs agree up to
// there, so nothing has to be probed.
LogFeed::LogFeed(const Parts& parts, const Message& snapshot, LogIndex match, LogIndex floor)
    : parts_(parts),
      first_match_(match),
      floor_(floor),
      end_(snapshot.log.index),
      ask_(snapshot),
      match_(match) {
  ask_.type = MessageType::kAppend;
  ask_.log = {};
  ask_.payload = {};
  ask_.wants_snapshot = false;
  Ask();
}

void LogFeed::Ask() {
  parts_.transport.Send(ask_);
  parts_.transport.Flush();
}

bool LogFeed::IsOwn(const Message& message) const {
  return state_ < State::kStale && message.term == ask_.term && message.context == ask_.context;
}

void LogFeed::OnReply(const Message& reply) {
  if (!IsOwn(reply)) return;
  if (reply.reject) return OnRefusal(reply);
  if (reply.log.index > match_) idle_ticks_ = 0;
  match_ = std::max(match_, reply.log.index);
  LOG_IF(INFO, state_ == State::kAsking && match_ >= floor_)
      << "feeding replica " << ask_.to << " of cluster " << ask_.cluster
      << " from the log on disk, after index " << match_;
  state_ = match_ >= floor_ ? State::kSending : State::kFailed;
}

// The core ignores refusals during a snapshot, so the feed applies the rule of Progress: a peer has
// lost data if it denies what it had acknowledged before the session. A blank peer denies even
// index 0. A denial of later entries may have been overtaken, and the next session will tell.
void LogFeed::OnRefusal(const Message& reply) {
  if (reply.rejected_index <= match_) {
    state_ = reply.rejected_index <= first_match_ ? State::kFailed : State::kStale;
  } else if (!is_reading_ && reply.rejected_index == ask_.log.index) {
    // Of the refusals that follow a loss, only this one counts, so a window is repeated once.
    ask_.log = {};
    window_bytes_ = 0;
    ticket_.reset();
  }
}

void LogFeed::OnSent(const SnapshotEvent& event) {
  if (!IsOwn(event.message)) return;
  is_reading_ = false;
  ask_.log = event.message.log;
  if (event.status.ok()) return;
  waits_for_tick_ = absl::IsResourceExhausted(event.status) || IsDescriptorShortage(event.status);
  if (waits_for_tick_) return;
  LOG_IF(WARNING, !absl::IsNotFound(event.status))
      << "cannot feed replica " << ask_.to << " of cluster " << ask_.cluster
      << " from the log on disk: " << event.status.message();
  state_ = State::kFailed;
}

// A follower that is restoring, or whose state machine lags, drops appends silently.
void LogFeed::Tick() {
  constexpr uint32_t kSlotElections = 20;  // then a follower whose disk hangs gives up its slot
  waits_for_tick_ = false;
  const bool waits_for_slot = ticket_.has_value() && !ticket_->is_granted();
  if (is_reading_ || waits_for_slot || ++idle_ticks_ == 1) return;
  if (idle_ticks_ > kSlotElections * parts_.config.election_ticks) ticket_.reset();
  Ask();
}

void LogFeed::Advance(LogIndex base) {
  if (state_ != State::kSending || is_reading_ || match_ < ask_.log.index) return;
  const bool has_sent = std::exchange(ask_.log, {}).index > LogIndex{0};
  const bool is_done = match_ >= std::min(base, end_);
  // A slot is given up after each window, so that a peer which never catches up holds up no other.
  if (has_sent || is_done) ticket_.reset();
  TransferSlots* const slots = parts_.transport.transfer_slots();
  // All feeds to one process share its send queue.
  const size_t sharers = slots == nullptr ? 1 : TransferSlots::kPerPeer;
  if (has_sent) {
    window_bytes_ = std::min(2 * std::max(window_bytes_, parts_.config.max_append_bytes),
                             parts_.config.max_inflight_bytes / sharers);
  }
  if (is_done || waits_for_tick_) return;
  if (slots != nullptr && !ticket_.has_value()) ticket_.emplace(*slots, ask_.to, parts_.on_slot);
  if (ticket_.has_value() && ticket_->is_cancelled()) state_ = State::kStale;
  if (ticket_.has_value() && !ticket_->is_granted()) return;
  is_reading_ = true;
  idle_ticks_ = 0;
  SnapshotTask task = {.kind = SnapshotTask::Kind::kFeed,
                       .message = ask_,
                       .window_bytes = window_bytes_,
                       .append_bytes = parts_.config.max_append_bytes};
  task.message.log.index = match_;
  // Taken in this term, so all that the task reads is committed, however late it runs.
  task.message.commit = base;
  parts_.tasks.push_back(std::move(task));
}

SnapshotEvent SendFromLog(SnapshotTask& task, const LogHistory& log, Transport& transport) {
  Message& append = task.message;
  SnapshotEvent event = {.kind = SnapshotEvent::Kind::kFed, .message = append};
  event.message.log = {};
  std::vector<Entry> entries;
  size_t next = 0;  // of `entries`
  size_t sent = 0;
  do {
    if (next == entries.size()) {
      entries.clear();
      next = 0;
      const absl::StatusOr<Term> term = log.Read(append.log.index, append.commit, entries);
      event.status = term.status();
      if (!term.ok()) break;
      append.log.term = *term;
    }
    size_t bytes = 0;
    do {
      bytes += EntryBytes(entries[next]);
      append.entries.push_back(std::move(entries[next++]));
    } while (next < entries.size() && bytes + EntryBytes(entries[next]) <= task.append_bytes);
    transport.Send(append);
    transport.Flush();
    sent += bytes;
    event.message.log = append.log = append.entries.back().id();
    append.entries.clear();
  } while (sent + task.append_bytes <= task.window_bytes && append.log.index < append.commit);
  return event;
}

}  // namespace blixard::raft
