#include "raft/core/ready_queue.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

namespace blixard::raft {

void ReadyQueue::Install(SnapshotMeta snapshot) {
  TruncateFrom(LogIndex{1});
  to_install_ = std::move(snapshot);
}

void ReadyQueue::TruncateFrom(LogIndex from) {
  for (size_t i = 0; i < appends_.size(); ++i) {
    appends_[i].last = std::min(appends_[i].last, from - 1);
  }
}

const ReadyBatch& ReadyQueue::Open(RaftLog& log, SoftState soft_state, Term term, ReplicaId vote) {
  CHECK(!is_open_) << "the last batch was not closed by Advance";
  is_open_ = true;
  if (soft_state != handed_soft_state_) batch_.soft_state = handed_soft_state_ = soft_state;
  if (!now_.empty()) {
    now_.Swap(now_open_);
    batch_.messages = now_open_.messages();
  }
  if (!answers_.empty()) {
    answers_.swap(answers_open_);
    batch_.reads = answers_open_;
  }
  if (HasAppend(log, term, vote)) FillAppend(log, term, vote);
  if (HasApply(log)) FillApply(log);
  return batch_;
}

void ReadyQueue::FillAppend(RaftLog& log, Term term, ReplicaId vote) {
  ReadyAppend& append = batch_.append;
  if (!after_persist_.empty()) {
    after_persist_.Swap(after_persist_open_);
    append.messages = after_persist_open_.messages();
  }
  if (log.HasUnstable()) append.entries = log.TakeUnstable(entries_open_);
  if (to_install_.has_value()) append.snapshot = std::exchange(to_install_, std::nullopt);
  if (mark_to_store_.has_value())
    append.founding_mark = std::exchange(mark_to_store_, std::nullopt);

  HardState& handed = handed_hard_state_;
  const HardState before = handed;
  // Field by field: a copy of the whole would load what was just stored in parts, and wait for it.
  handed.term = term;
  handed.vote = vote;
  handed.commit = StoredCommit(log);
  CHECK(handed.term >= before.term) << "term " << handed.term << " after " << before.term;
  CHECK(handed.commit >= before.commit) << handed.commit << " after " << before.commit;
  const bool promises = handed.term != before.term || handed.vote != before.vote;
  if (promises || handed.commit != before.commit || append.snapshot.has_value()) {
    HardState& given = append.hard_state.emplace();
    given.term = handed.term;
    given.vote = handed.vote;
    given.commit = handed.commit;
  }
  append.must_sync = promises || append.founding_mark.has_value() || append.snapshot.has_value() ||
                     !append.entries.empty();
  append.done = {.sequence = ++append_sequence_};
  OpenAppend& open = appends_.emplace_back();
  open.sequence = append_sequence_;
  open.last = log.last_index();
  open.term = handed.term;
  open.vote = handed.vote;
}

void ReadyQueue::FillApply(RaftLog& log) {
  const size_t room = max_applying_bytes_ - applying_bytes_;
  const RaftLog::Taken taken = log.TakeCommitted(std::min(max_page_bytes_, room), committed_open_);
  OpenApply& open = applies_.emplace_back();
  open.sequence = ++apply_sequence_;
  open.last = log.handed_out_index();
  open.bytes = taken.bytes;
  open.configuration = taken.configuration;
  applying_bytes_ += taken.bytes;
  batch_.apply.committed = taken.entries;
  batch_.apply.done.sequence = apply_sequence_;
}

// Field by field: assigning an empty batch would first build one, the room of a snapshot included,
// at every batch.
void ReadyQueue::ClearBatch() {
  batch_.soft_state.reset();
  batch_.messages = {};
  batch_.append.snapshot.reset();
  batch_.append.hard_state.reset();
  batch_.append.founding_mark.reset();
  batch_.append.entries = {};
  batch_.append.must_sync = false;
  batch_.append.messages = {};
  batch_.append.done = {};
  batch_.apply = {};
  batch_.reads = {};
}

ReadyQueue::Closed ReadyQueue::Close(RaftLog& log) {
  CHECK(is_open_) << "Advance without Ready";
  is_open_ = false;
  const Closed closed{.append = batch_.append.HasWork(), .apply = batch_.apply.HasWork()};
  ClearBatch();
  log.EndViews();
  now_open_.Clear();
  after_persist_open_.Clear();
  entries_open_.clear();
  committed_open_.clear();
  answers_open_.clear();
  return closed;
}

}  // namespace blixard::raft
