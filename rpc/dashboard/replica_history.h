// The latest status of all replicas, and the recent placement rate and write latency.
#ifndef BLIXARD_RPC_DASHBOARD_REPLICA_HISTORY_H_
#define BLIXARD_RPC_DASHBOARD_REPLICA_HISTORY_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <vector>

#include "rpc/dashboard/dashboard.pb.h"
#include "rpc/proto/cluster.pb.h"

namespace blixard::dashboard {

// Thread-safe.
class ReplicaHistory {
 public:
  using Clock = std::chrono::steady_clock;
  static constexpr size_t kMaxSamples = 100;

  struct Poll {
    v1::ReplicaStatus self{};
    std::vector<v1::ReplicaStatus> peers{};  // the ones that responded
    uint64_t placements = 0;                 // a counter of the VMs that the cluster has placed
    Clock::time_point time{};
  };

  void Add(Poll poll);

  // Fills in the replicas, their problems, the samples and the latency percentiles.
  void Show(Clock::time_point now, Overview& overview) const;

 private:
  struct Sample {
    Clock::time_point time;
    Overview::Sample values;
  };

  mutable std::mutex mutex_;
  std::optional<Poll> latest_;
  std::deque<Sample> samples_;
};

}  // namespace blixard::dashboard

#endif  // BLIXARD_RPC_DASHBOARD_REPLICA_HISTORY_H_
