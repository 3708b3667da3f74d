// The LogHistory of a Wal: finds entries in its segments, and owns the segments that the log has
// given up while a peer still needs them.
#ifndef BLIXARD_RAFT_STORAGE_SEGMENT_HISTORY_H_
#define BLIXARD_RAFT_STORAGE_SEGMENT_HISTORY_H_

#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "raft/core/entry.h"
#include "raft/core/types.h"
#include "raft/storage/file.h"
#include "raft/storage/log_storage.h"
#include "raft/storage/wal_frame.h"
#include "raft/storage/wal_options.h"

namespace blixard::raft {

// A kept segment is renamed to `*.unfinished`, which every release removes unread at its start. A
// reader holds nothing up: frames name their segment, so it finds none in a file that was recycled
// meanwhile.
class SegmentHistory final : public LogHistory {
 public:
  // Both outlive it.
  SegmentHistory(FileSystem& files, const WalOptions& options) : files_(files), options_(options) {}

  // These three are for the log's thread. Add takes every frame as it is written or replayed.
  void Add(const FrameHeader& frame);
  // Keeps Add from allocating within one more segment of this size.
  void Reserve(uint64_t segment_bytes);
  // The log gives up its oldest segment. Returns whether the history has taken the file over.
  bool Keep(uint64_t sequence);

  // Whether ReleaseOldest would delete a file that no peer needs. An atomic load.
  bool has_unneeded() const { return has_unneeded_.load(std::memory_order_relaxed); }

  LogIndex first() const override;
  absl::StatusOr<Term> Read(LogIndex after, LogIndex through,
                            std::vector<Entry>& entries) const override;
  void KeepAfter(std::optional<LogIndex> index) override;
  uint64_t kept_bytes() const override { return kept_bytes_.load(std::memory_order_relaxed); }
  bool ReleaseOldest() override;

 private:
  static constexpr uint64_t kRunBytes = 256 << 10;

  // Consecutive entries of one term in one segment. Those from the next run's first index on were
  // overwritten. The last entry of an installed snapshot is a run without bytes.
  struct Run {
    EntryId first;
    uint64_t sequence = 0;
    uint64_t offset = 0;
    uint64_t max_bytes = 0;
  };
  using Runs = std::vector<Run>;

  struct KeptSegment {
    uint64_t sequence = 0;
    uint64_t bytes = 0;
  };

  std::string KeptPath(uint64_t sequence) const;
  absl::StatusOr<std::string> ReadBytes(const Run& run) const;
  absl::Status Decode(const Run& run, LogIndex after, LogIndex through,
                      std::vector<Entry>& entries) const;
  // For these, mutex_ is held.
  Runs::const_iterator FindRunAfter(LogIndex index) const;
  bool IsIndexed(uint64_t sequence) const;
  void ForgetUnneeded();
  void ForgetThrough(uint64_t sequence);

  FileSystem& files_;
  const WalOptions& options_;
  Run open_;       // the newest run, for the log's thread
  LogIndex last_;  // of that run

  mutable std::mutex mutex_;  // never held during a file operation
  // All guarded by mutex_.
  Runs runs_;                      // ascending
  std::vector<KeptSegment> kept_;  // ascending
  std::optional<LogIndex> needed_;
  uint64_t given_up_ = 0;  // the newest segment that the log has given up

  std::atomic<uint64_t> kept_bytes_ = 0;
  std::atomic<bool> has_unneeded_ = false;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_STORAGE_SEGMENT_HISTORY_H_
