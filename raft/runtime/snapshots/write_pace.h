// How fast something that has no hurry may write, so that what has is not kept waiting.
#ifndef BLIXARD_RAFT_RUNTIME_SNAPSHOTS_WRITE_PACE_H_
#define BLIXARD_RAFT_RUNTIME_SNAPSHOTS_WRITE_PACE_H_

#include <algorithm>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <mutex>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace blixard::raft {

class WritePace {
 public:
  virtual ~WritePace() = default;
  // Returns how many of the `wanted` bytes (above 0) may be written now, at least 1; may block
  // until then. An error: stop writing.
  virtual absl::StatusOr<size_t> Take(size_t wanted) = 0;
  // That error, for work that writes nothing.
  virtual absl::Status CheckRunning() { return absl::OkStatus(); }
};

// So many bytes a tick. Thread-safe: one takes, another one's clock ticks.
class TickedWritePace : public WritePace {
 public:
  // A StateView cannot be suspended, and a shared worker must not wait. With kBorrow, Take grants
  // the bytes of later ticks, and the caller delays its next snapshot while is_in_debt.
  enum class Mode : uint8_t { kWait, kBorrow };

  explicit TickedWritePace(uint64_t bytes_per_tick, Mode mode = Mode::kWait)
      : bytes_per_tick_(bytes_per_tick), mode_(mode), left_(bytes_per_tick) {}

  absl::StatusOr<size_t> Take(size_t wanted) override {
    std::unique_lock lock(mutex_);
    if (mode_ == Mode::kBorrow && left_ == 0) {
      left_ = bytes_per_tick_;
      ++borrowed_ticks_;
    }
    refilled_.wait(lock, [this] { return left_ > 0 || stopped_; });
    if (stopped_) return Stopped();
    const uint64_t taken = std::min<uint64_t>(wanted, left_);
    left_ -= taken;
    return taken;
  }

  absl::Status CheckRunning() override {
    const std::lock_guard lock(mutex_);
    return stopped_ ? Stopped() : absl::OkStatus();
  }

  void Tick() {
    std::lock_guard lock(mutex_);
    if (borrowed_ticks_ > 0) {
      --borrowed_ticks_;
      return;
    }
    if (left_ == 0) refilled_.notify_one();
    left_ = bytes_per_tick_;
  }

  bool is_in_debt() {
    std::lock_guard lock(mutex_);
    return borrowed_ticks_ > 0 && !stopped_;
  }

  // Every Take fails from now on.
  void Stop() {
    std::lock_guard lock(mutex_);
    stopped_ = true;
    refilled_.notify_all();
  }

 private:
  static absl::Status Stopped() { return absl::CancelledError("the replica stops"); }

  const uint64_t bytes_per_tick_;
  const Mode mode_;
  std::mutex mutex_;
  std::condition_variable refilled_;
  uint64_t left_;                // guarded by mutex_
  uint64_t borrowed_ticks_ = 0;  // guarded by mutex_
  bool stopped_ = false;         // guarded by mutex_
};

// As fast as it goes: where somebody else owns time.
class UnlimitedWritePace : public WritePace {
 public:
  absl::StatusOr<size_t> Take(size_t wanted) override { return wanted; }
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_SNAPSHOTS_WRITE_PACE_H_
