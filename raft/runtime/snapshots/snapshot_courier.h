// The thread that carries snapshots between replicas.
#ifndef BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_COURIER_H_
#define BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_COURIER_H_

#include <atomic>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "raft/runtime/replica/worker_pool.h"
#include "raft/runtime/snapshots/snapshot_exchange.h"
#include "raft/runtime/snapshots/snapshot_task.h"

namespace blixard::raft {

// Runs a SnapshotExchange. Thread-safe. Sleeps without a timer: ticks come from outside, and wake
// it only while a transfer is under way.
class SnapshotCourier {
 public:
  // `tell` takes what ended, on the courier's thread. `pool` is as for Job.
  SnapshotCourier(const SnapshotExchange::Options& options, SnapshotStore& store,
                  Transport& transport, std::function<void(SnapshotEvents&)> tell,
                  WorkerPool* pool = nullptr);
  ~SnapshotCourier() { Stop(); }  // a waiting transfer could otherwise wake a destroyed job

  SnapshotCourier(const SnapshotCourier&) = delete;
  SnapshotCourier& operator=(const SnapshotCourier&) = delete;

  void Send(SnapshotTask task);
  // A peer's frame; dropped when kMaxFrames wait: its sender repeats it.
  void Receive(absl::string_view frame);
  // As for SnapshotExchange. It applies to the frames that are received afterwards.
  void set_is_blank(bool is_blank) { is_blank_.store(is_blank, std::memory_order_relaxed); }
  void Tick();
  void CancelSends();  // those requested so far
  // Abandons the transfers.
  void Stop();

 private:
  static constexpr size_t kMaxFrames = 64;

  void Step();

  std::optional<SnapshotExchange> exchange_;  // the courier's thread only
  const std::function<void(SnapshotEvents&)> tell_;

  std::mutex mutex_;

  // All guarded by mutex_.
  SnapshotTasks snapshot_tasks_;
  std::vector<std::string> frames_;

  bool cancels_ = false;  // guarded by mutex_
  std::atomic<bool> is_blank_ = false;
  std::atomic<bool> ticked_ = false;
  std::atomic<bool> active_ = false;
  Job job_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_COURIER_H_
