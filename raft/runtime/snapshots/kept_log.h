// Bounds the disk space of the log that a leader keeps for its peers (lagging_peers.h).
#ifndef BLIXARD_RAFT_RUNTIME_SNAPSHOTS_KEPT_LOG_H_
#define BLIXARD_RAFT_RUNTIME_SNAPSHOTS_KEPT_LOG_H_

#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <vector>

#include "raft/storage/log_storage.h"

namespace blixard::raft {

// The kept logs of a budget together stay within its limit, and within half of the spare disk. That
// is their own space and the free space, less twice the reserve. Beyond either bound, the largest
// loses its oldest file. Thread-safe.
class KeptLog {
 public:
  // Of one replica, or of all groups of a process. It outlives their Close.
  class Budget {
   public:
    static constexpr uint64_t kDefaultBytes = uint64_t{4} << 30;

    // Without a limit: kDefaultBytes or the largest copy, whichever is more.
    explicit Budget(std::optional<uint64_t> limit) : limit_(limit) {}

   private:
    friend class KeptLog;

    const std::optional<uint64_t> limit_;
    std::atomic<uint64_t> default_limit_ = kDefaultBytes;
    std::atomic<uint64_t> bytes_ = 0;  // the sum of the logs' counted_bytes_
    std::mutex mutex_;                 // held during file operations
    std::vector<KeptLog*> logs_;       // those with counted bytes; guarded by mutex_
  };

  // `limit` is ReplicaConfig::max_catch_up_bytes. If it is set, it also applies within `shared`.
  KeptLog(LogStorage& storage, std::optional<uint64_t> limit, Budget* shared = nullptr);

  KeptLog(const KeptLog&) = delete;
  KeptLog& operator=(const KeptLog&) = delete;

  // Null if the storage cannot be read back, or a limit is 0.
  LogHistory* history() const { return history_; }
  uint64_t bytes() const { return history_ == nullptr ? 0 : history_->kept_bytes(); }
  // Whether TrimStep should be called now and then, since others fill the disk too.
  bool wants_trim() const { return bytes() > 0 || counted_bytes_ > 0; }
  // A snapshot of at least this size has been written or measured.
  void OnCopy(uint64_t bytes);

  // The rest may wait for the disk. This deletes one file if a bound is exceeded, and says so.
  bool TrimStep() { return ReleaseOne(0); }
  // Deletes files until the bounds would hold after `bytes` more are written to this log's disk.
  // Bytes that SnapshotWriter::CheckRoomForAll would refuse even then, with these `reserves`, cost
  // no peer its log.
  void MakeRoom(uint64_t bytes, uint64_t reserves = 1);
  // Deletes all files, and leaves the budget. Required with a shared one. The storage must not be
  // written any more.
  void Close();

 private:
  bool ReleaseOne(uint64_t incoming_bytes);
  // For these, the budget's mutex is held.
  KeptLog* FindVictim(uint64_t incoming_bytes);
  bool ExceedsBudget(uint64_t incoming_bytes);
  void Count();

  const LogStorage& storage_;
  Budget own_budget_;
  Budget& budget_;
  LogHistory* const history_;
  std::atomic<uint64_t> counted_bytes_ = 0;
  LogSpace space_;  // reused; guarded by the budget's mutex
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_SNAPSHOTS_KEPT_LOG_H_
