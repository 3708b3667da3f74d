#include "scheduler/replicated/store/change_feed.h"

#include <glog/logging.h>

#include <algorithm>

namespace blixard::scheduler {

ChangeFeed::ChangeFeed(size_t kept) : kept_(kept) { CHECK_GT(kept, 0u); }

void ChangeFeed::Add(StateChange change) {
  if (pending_ > end_) {
    const StateChange& last = ring_[(pending_ - 1) % kept_];
    if (last.kind == change.kind && last.vm == change.vm && last.node == change.node) {
      constexpr StateChange::Details kCordon = StateChange::kCordoned | StateChange::kUncordoned;
      change.details |= (change.details & kCordon) != 0 ? last.details & ~kCordon : last.details;
      --pending_;
    }
  }
  ring_.Mutable(pending_++ % kept_) = change;
}

void ChangeFeed::EndEntry(raft::LogIndex index) {
  for (; end_ < pending_; ++end_) ring_.Mutable(end_ % kept_).index = index;
  if (end_ - first_ <= kept_) return;
  // The ring has come round: who was written over is known by who follows.
  first_ = end_ - kept_;
  begin_ = std::max(begin_, ring_[first_ % kept_].index);
}

void ChangeFeed::Restart(raft::LogIndex index) {
  first_ = end_ = pending_ = 0;
  begin_ = index;
}

uint64_t ChangeFeed::FindAfter(raft::LogIndex after) const {
  CHECK_GE(after, begin_) << "changes behind entry " << after << " are forgotten";
  uint64_t low = first_;
  uint64_t high = end_;
  while (low < high) {
    const uint64_t middle = low + (high - low) / 2;
    if (ring_[middle % kept_].index <= after) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

}  // namespace blixard::scheduler
