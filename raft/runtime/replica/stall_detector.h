// Judges liveness by the age of the oldest unfinished work.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_STALL_DETECTOR_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_STALL_DETECTOR_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/time/time.h"
#include "raft/runtime/replica/fifo.h"

namespace blixard::raft {

// Counts the ticks that the replica processed, so a paused process does not wake up stalled.
// Deterministic. Not thread-safe.
class StallDetector {
 public:
  static constexpr absl::Duration kStuckAfter = absl::Seconds(10);

  enum class Work : uint8_t { kWrite, kPlan, kApply, kDiskCheck };
  struct Options {
    absl::Duration timeout;  // may be infinite
    absl::Duration tick;
  };

  explicit StallDetector(const Options& options);

  void Tick() { ++now_; }

  // Work of one kind finishes in the order in which it began.
  void Begin(Work work) { QueueOf(work).begun_at.push_back(now_); }
  void Finish(Work work) { QueueOf(work).begun_at.pop_front(); }
  // Restarts the age of all unfinished work of this kind, which waits for a known reason.
  void ResetAge(Work work) { QueueOf(work).reset_at = now_; }

  bool stalled() const { return FindOldest().age_ticks > timeout_ticks_; }
  // Whether a log write or an apply has been unfinished for kStuckAfter, whatever the timeout.
  bool is_stuck() const {
    return std::max(AgeOf(Work::kWrite), AgeOf(Work::kApply)) > stuck_ticks_;
  }
  // For example "a log write has not finished for 12s". Empty unless stalled.
  std::string Describe() const;

 private:
  static constexpr size_t kKinds = 4;
  struct Queue {
    Fifo<uint64_t> begun_at;
    uint64_t reset_at = 0;
  };
  struct Oldest {
    size_t kind = 0;
    uint64_t age_ticks = 0;
  };

  Queue& QueueOf(Work work) { return queues_[static_cast<size_t>(work)]; }
  uint64_t AgeOf(Work work) const {
    const Queue& queue = queues_[static_cast<size_t>(work)];
    return queue.begun_at.empty() ? 0 : now_ - std::max(queue.begun_at.front(), queue.reset_at);
  }
  Oldest FindOldest() const;

  const absl::Duration tick_;
  const uint64_t timeout_ticks_;
  const uint64_t stuck_ticks_ = kStuckAfter / tick_;
  uint64_t now_ = 0;
  std::array<Queue, kKinds> queues_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_STALL_DETECTOR_H_
