// How many of the process's proposals one replica may hold, so that a group whose state machine is
// stuck leaves enough for the others.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_PROPOSAL_SHARE_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_PROPOSAL_SHARE_H_

#include <atomic>
#include <cstddef>

#include "raft/runtime/pool_budgets.h"

namespace blixard::raft {

inline constinit memory::internal::SettablePoolSize proposal_pool_size(kProposalBudget);

// Every replica has kOwnProposals for itself. What it holds beyond them comes from a part that all
// replicas share, first come, first served. Thread-safe and lock-free.
class ProposalShare {
 public:
  static constexpr size_t kOwnProposals = 256;
  static ptrdiff_t CommonProposals() {
    return static_cast<ptrdiff_t>(proposal_pool_size.objects() / 2);
  }

  // False when neither part has one left.
  bool Take() {
    if (held_.fetch_add(1, std::memory_order_relaxed) < kOwnProposals) return true;
    if (common_.fetch_add(1, std::memory_order_relaxed) < CommonProposals()) return true;
    GiveBack();
    return false;
  }

  // What Take gave.
  void GiveBack() {
    if (held_.fetch_sub(1, std::memory_order_relaxed) <= kOwnProposals) return;
    common_.fetch_sub(1, std::memory_order_relaxed);
  }

  size_t held() const { return held_.load(std::memory_order_relaxed); }

 private:
  std::atomic<size_t> held_{0};
  // Of all replicas: the sum of what each holds beyond its own. Below 0 for a moment when one that
  // was given back is counted before another that was taken.
  static inline std::atomic<ptrdiff_t> common_{0};
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_PROPOSAL_SHARE_H_
