// What the protocol machine wants done, from the moment it knows until its owner has done it.
#ifndef BLIXARD_RAFT_CORE_READY_QUEUE_H_
#define BLIXARD_RAFT_CORE_READY_QUEUE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "raft/core/entry.h"
#include "raft/core/fixed_ring.h"
#include "raft/core/node_status.h"
#include "raft/core/outbox.h"
#include "raft/core/raft_log.h"
#include "raft/core/raw_node_config.h"
#include "raft/core/ready_batch.h"
#include "raft/core/snapshot_meta.h"
#include "raft/core/types.h"

namespace blixard::raft {

// Appends and applies that may be open at once in asynchronous mode; further ones wait.
inline constexpr size_t kMaxOpenAppends = 16;
inline constexpr size_t kMaxOpenApplies = 16;

// Work is gathered, handed out as one batch (Open, Close), and completed in that order. The log is
// that of the replica, the same in every call. Not thread-safe. In steady state nothing allocates.
class ReadyQueue {
 public:
  // `stored` is what storage has.
  ReadyQueue(const RawNodeConfig& config, const HardState& stored)
      : max_applying_bytes_(config.max_applying_bytes),
        max_page_bytes_(config.max_committed_bytes_per_ready),
        handed_hard_state_(stored) {}

  // For messages that may leave at once, and for those that promise something: what they promise
  // is stored first.
  Outbox& now() { return now_; }
  Outbox& after_persist() { return after_persist_; }

  void Answer(const ReadAnswer& answer) { answers_.push_back(answer); }

  void StoreFoundingMark(GroupIdentity mark) { mark_to_store_ = mark; }
  // The log was replaced by `snapshot`.
  void Install(SnapshotMeta snapshot);

  // The log was cut: `from` and what follows it is gone. What is being written may be overwritten
  // before it is done: its completion says nothing about what takes its place, even should that be
  // the same entry once more (etcd raft's ABA).
  void TruncateFrom(LogIndex from);

  // Whether a batch would hold anything. `term` and `vote` are what storage must know.
  bool HasWork(const RaftLog& log, SoftState soft_state, Term term, ReplicaId vote) const {
    return soft_state != handed_soft_state_ || !now_.empty() || !answers_.empty() ||
           HasAppend(log, term, vote) || HasApply(log);
  }

  // Everything gathered since the last batch, which must be closed (CHECKed).
  const ReadyBatch& Open(RaftLog& log, SoftState soft_state, Term term, ReplicaId vote);

  // The open batch; empty between Close and Open.
  const ReadyBatch& batch() const { return batch_; }

  // What the closed batch asked for.
  struct Closed {
    bool append = false;
    bool apply = false;
  };
  // CHECKs that a batch is open.
  Closed Close(RaftLog& log);

  // An append that is not completed.
  struct OpenAppend {
    uint64_t sequence = 0;
    LogIndex last;  // what it makes stable; lowered by truncation
    Term term;
    ReplicaId vote = kNoReplica;
  };
  struct OpenApply {
    uint64_t sequence = 0;
    LogIndex last;
    size_t bytes = 0;
    LogIndex configuration;  // last entry of that type in it; 0 if there is none
  };
  // The oldest; CHECKs that there is one.
  const OpenAppend& oldest_append() { return appends_.front(); }
  const OpenApply& oldest_apply() { return applies_.front(); }
  void DropOldestAppend() { appends_.drop_front(); }
  void DropOldestApply() {
    applying_bytes_ -= applies_.front().bytes;
    applies_.drop_front();
  }

 private:
  // The stored commit index only saves work after a restart. It stays within what is durable
  // already, because a torn write may keep the hard state and lose the entries that were written
  // with it.
  static LogIndex StoredCommit(const RaftLog& log) {
    return std::min(log.commit_index(), log.stable_index());
  }
  bool HasAppend(const RaftLog& log, Term term, ReplicaId vote) const {
    if (appends_.full()) return false;
    return to_install_.has_value() || mark_to_store_.has_value() || log.HasUnstable() ||
           !after_persist_.empty() || StoredCommit(log) != handed_hard_state_.commit ||
           term != handed_hard_state_.term || vote != handed_hard_state_.vote;
  }
  bool HasApply(const RaftLog& log) const {
    return !applies_.full() && applying_bytes_ < max_applying_bytes_ && log.HasCommitted();
  }
  void FillAppend(RaftLog& log, Term term, ReplicaId vote);
  void FillApply(RaftLog& log);
  inline void ClearBatch();  // for use there alone

  const size_t max_applying_bytes_;
  const size_t max_page_bytes_;

  // Each gathers in the first and stands in the open batch as the second.
  Outbox now_, now_open_;
  Outbox after_persist_, after_persist_open_;
  std::vector<ReadAnswer> answers_, answers_open_;
  std::optional<SnapshotMeta> to_install_;
  std::optional<GroupIdentity> mark_to_store_;

  std::vector<Entry> entries_open_;    // those that do not stand side by side in the log
  std::vector<Entry> committed_open_;  // the same
  FixedRing<OpenAppend, kMaxOpenAppends> appends_;
  FixedRing<OpenApply, kMaxOpenApplies> applies_;
  uint64_t append_sequence_ = 0;
  uint64_t apply_sequence_ = 0;
  size_t applying_bytes_ = 0;
  HardState handed_hard_state_;  // last given to storage
  SoftState handed_soft_state_;
  bool is_open_ = false;
  ReadyBatch batch_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_CORE_READY_QUEUE_H_
