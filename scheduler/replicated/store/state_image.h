// What goes into a snapshot and comes out of one.
#ifndef BLIXARD_SCHEDULER_REPLICATED_STORE_STATE_IMAGE_H_
#define BLIXARD_SCHEDULER_REPLICATED_STORE_STATE_IMAGE_H_

#include <cstddef>
#include <cstdint>
#include <memory>

#include "raft/core/types.h"
#include "scheduler/replicated/store/checkpoint_ring.h"
#include "scheduler/replicated/store/cluster_state.h"

namespace blixard::scheduler {

inline constexpr uint8_t kPlainStateFormat = 1;
inline constexpr uint8_t kTimedStateFormat = 2;
inline constexpr uint8_t kRecordStateFormat = 3;

// What a snapshot says; immutable.
struct StateImage {
  ClusterImage cluster;
  CheckpointRing checkpoints;
  raft::LogIndex applied{};
};

struct RestoredState {
  std::unique_ptr<ClusterState> cluster;
  CheckpointRing checkpoints;
  raft::LogIndex applied{};
};

// What of a replica's options decides outcomes, so that a snapshot must agree.
struct StateOptions {
  ClusterLimits limits{};
  uint64_t checkpoint_interval = 0;
  size_t cache_bytes = SchedulerOptions().cache_bytes;  // local; not compared
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_STORE_STATE_IMAGE_H_
