#include "scheduler/replicated/store/checkpoint_ring.h"

#include <glog/logging.h>

namespace blixard::scheduler {

CheckpointRing::CheckpointRing(uint64_t interval) : interval_(interval) { CHECK_GT(interval, 0u); }

bool CheckpointRing::IsCheckpoint(Step step) const {
  return step.before.value / interval_ < step.index.value / interval_;
}

void CheckpointRing::Add(const Checkpoint& checkpoint, const std::optional<DigestParts>& parts) {
  CHECK(added_ == 0 || latest()->index < checkpoint.index);
  ring_[added_++ % kKept] = {checkpoint, parts};
}

std::optional<Checkpoint> CheckpointRing::latest() const {
  if (added_ == 0) return std::nullopt;
  return ring_[(added_ - 1) % kKept];
}

}  // namespace blixard::scheduler
