// Decides whether a new group waits for all its initial voters, and reports that wait.
#include <glog/logging.h>

#include <algorithm>
#include <atomic>
#include <mutex>
#include <vector>

#include "absl/types/span.h"
#include "raft/core/node_status.h"
#include "raft/core/raw_node.h"
#include "raft/core/types.h"
#include "raft/runtime/replica/running_replica.h"

namespace blixard::raft {

// A process that still has the data of a group that it founded also has its catalog. A group that
// the catalog did not know is therefore new, and a majority may found it.
bool RunningReplica::AwaitsAllFounders() {
  if (!is_cataloged_founder_.load(std::memory_order_relaxed)) return true;
  std::atomic<bool>& has_kept_data = shared_->has_kept_data;
  if (has_kept_data.load(std::memory_order_relaxed)) return false;
  if (loop_.node().origin() != kNoIdentity && !loop_.node().LostData())
    has_kept_data.store(true, std::memory_order_relaxed);
  return true;
}

void RunningReplica::PublishAwaitedFounders(absl::Span<const ReplicaId> awaited) {
  if (std::ranges::equal(awaited, awaited_founders_)) return;
  bool is_logged = !awaited.empty();
  if (shared_ != nullptr) {  // thousands of groups may wait for one process
    if (awaited.empty()) --shared_->groups_awaiting_founders;
    is_logged = awaited_founders_.empty() && shared_->groups_awaiting_founders++ == 0;
  }
  LOG_IF(WARNING, is_logged) << "replica " << config_.id << " of cluster " << config_.cluster << " "
                             << DescribeAwaitedFounders(awaited);
  const std::lock_guard lock(founders_mutex_);
  awaited_founders_.assign(awaited.begin(), awaited.end());
}

std::vector<ReplicaId> RunningReplica::awaited_founders() const {
  const std::lock_guard lock(founders_mutex_);
  return awaited_founders_;
}

}  // namespace blixard::raft
