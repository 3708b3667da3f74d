// How many groups a process leads, and how many it is handing to each peer.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_LEADER_COUNTS_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_LEADER_COUNTS_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>

#include "raft/core/types.h"

namespace blixard::raft {

// The groups decide independently and at the same time. Counting the transfers in progress keeps
// them from all moving to the same peer. Thread-safe.
class LeaderCounts {
 public:
  struct Peer {
    ReplicaId id = kNoReplica;
    uint32_t leaders = 0;  // as it has reported
  };

  // Without the groups that it is handing over.
  uint32_t own() const { return static_cast<uint32_t>(own_.load()); }
  void AddOwn(int change) { own_ += change; }

  uint32_t Estimate(const Peer& peer) const {
    const std::lock_guard lock(mutex_);
    const auto found = in_transfer_.find(peer.id);
    return peer.leaders + (found == in_transfer_.end() ? 0 : found->second);
  }

  void AddTransfers(ReplicaId to, int change) {
    const std::lock_guard lock(mutex_);
    in_transfer_[to] += change;
  }

 private:
  std::atomic<int> own_ = 0;
  mutable std::mutex mutex_;
  std::map<ReplicaId, int> in_transfer_;  // guarded by mutex_
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_LEADER_COUNTS_H_
