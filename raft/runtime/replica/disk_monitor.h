// Checks that the data directories still exist, and how much space is free.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_DISK_MONITOR_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_DISK_MONITOR_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <vector>

#include "absl/status/status.h"
#include "raft/runtime/replica/stall_detector.h"
#include "raft/runtime/replica/task_lane.h"
#include "raft/storage/log_storage.h"
#include "raft/storage/snapshot_store.h"

namespace blixard::raft {

// Both checks are system calls that block when the file system hangs. In kBackground mode they run
// on a thread of their own, and callers get the latest results.
class DiskMonitor {
 public:
  enum class Mode : uint8_t { kInline, kBackground };

  // `snapshots` may be null. Both stores outlive the monitor. With a shared `pool`, checks are
  // rarer: every
  // tenth tick while the log is written or space is low, and otherwise every 200th.
  DiskMonitor(const LogStorage& log, const SnapshotStore* snapshots, Mode mode,
              WorkerPool* pool = nullptr);

  // Starts a check unless one is in flight, and tracks it in `stalls`. Returns the error of
  // CheckPlace, in kBackground mode that of an earlier check. One caller at a time.
  absl::Status Tick(StallDetector& stalls);
  // Waits for the check in flight. No Tick may follow.
  void Stop();

  // Thread-safe. CheckPlace accesses the disk in both modes.
  absl::Status CheckPlace() const;
  bool space_is_low() const { return space_is_low_.load(std::memory_order_relaxed); }
  LogSpace space() const;
  // The free bytes, or 0 below twice the reserve. For the caller of Tick.
  uint64_t ComputeSpareBytes();

 private:
  using CheckNumbers = std::vector<uint64_t>;

  bool IsDue();
  void CheckInBackground();

  const LogStorage& log_;
  const SnapshotStore* const snapshots_;
  const bool is_shared_;
  uint64_t ticks_;
  uint64_t syncs_ = 0;  // of the log, at the last check
  std::atomic<bool> space_is_low_{false};

  mutable std::mutex mutex_;
  LogSpace space_;  // guarded by mutex_

  std::atomic<bool> checking_{false};
  absl::Status place_;  // belongs to the lane while checking_
  LogSpace reading_;    // likewise
  uint64_t checks_ = 0;
  bool is_tracked_ = false;  // a check is in the StallDetector
  CheckNumbers to_submit_;
  std::unique_ptr<TaskLane<uint64_t>> lane_;  // null in kInline mode
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_DISK_MONITOR_H_
