// Spaces out the copies of a database that fail, so that they take at most a tenth of the time.
#ifndef BLIXARD_RAFT_RUNTIME_SNAPSHOTS_COPY_BACKOFF_H_
#define BLIXARD_RAFT_RUNTIME_SNAPSHOTS_COPY_BACKOFF_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/status/status.h"

namespace blixard::raft {

// All times are ticks. Not thread-safe.
class CopyBackoff {
 public:
  static constexpr uint64_t kFactor = 10;

  // The leader begins and ends its attempt to write a copy.
  void OnBegin(uint64_t now) { begun_ = now; }
  void OnEnd(uint64_t now, const absl::Status& result) {
    write_ticks_ = now - std::exchange(begun_, std::nullopt).value_or(now) + 1;
    if (!result.ok()) OnFailure(now, 0, result);
  }
  // A receiver has refused the copy, after a transfer of `transfer_ticks`.
  void OnFailure(uint64_t now, uint64_t transfer_ticks, const absl::Status& error) {
    until_ = std::max(until_, now + (kFactor * (write_ticks_ + transfer_ticks)));
    error_ = error;
  }

  // The latest failure, while no copy may begin.
  absl::Status Check(uint64_t now) const { return now < until_ ? error_ : absl::OkStatus(); }

 private:
  std::optional<uint64_t> begun_;
  uint64_t write_ticks_ = 0;  // of the last attempt
  uint64_t until_ = 0;
  absl::Status error_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_SNAPSHOTS_COPY_BACKOFF_H_
