// How much of the log lies behind an index, in bytes, without a number per entry.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_LOG_BYTES_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_LOG_BYTES_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "raft/core/types.h"

namespace blixard::raft {

// Remembers one mark per `mark_bytes`; answers are exact to that. Not thread-safe. The table is as
// long as the bytes it covers divided by `mark_bytes`: whoever uses it calls DropThrough.
class LogBytes {
 public:
  explicit LogBytes(uint64_t mark_bytes) : mark_bytes_(mark_bytes) {}

  // The entry at `index` weighs `bytes`. Indexes ascend.
  void Add(LogIndex index, uint64_t bytes);

  // The index through which to drop so that at most `bytes` are held: 0 if all of them fit, else
  // the lowest mark that is enough, or the latest index if none is.
  LogIndex FirstWithin(uint64_t bytes) const;

  // Forgets what is known of `index` and before.
  void DropThrough(LogIndex index);

  uint64_t total() const { return total_; }  // ever added
  // What has not been dropped. It may be too high by `mark_bytes`.
  uint64_t held() const { return total_ - dropped_; }

 private:
  struct Mark {
    LogIndex index;
    uint64_t total = 0;  // up to and with this entry
  };

  const uint64_t mark_bytes_;
  uint64_t total_ = 0;
  uint64_t dropped_ = 0;
  LogIndex last_;
  std::vector<Mark> marks_;  // ascending
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_LOG_BYTES_H_
