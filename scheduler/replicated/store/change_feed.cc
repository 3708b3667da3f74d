#include "scheduler/replicated/store/change_feed.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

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
  if (change.kind >= StateChange::Kind::kVmStatus) {
    const uint64_t object =
        change.vm != kNoVm ? static_cast<uint64_t>(change.vm) : static_cast<uint32_t>(change.node);
    const auto latest = statuses_.try_emplace({change.kind, object}, pending_).first;
    const uint64_t before = std::exchange(latest->second, pending_);
    if (before < pending_ && pending_ - before < kept_)
      ring_.Mutable(before % kept_).is_superseded = true;
  }
  ring_.Mutable(pending_++ % kept_) = change;
}

void ChangeFeed::EndEntry(raft::LogIndex index) {
  statuses_.clear();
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
