// What it costs to catch up a learner of a filled map, whose only voter is `side`.
#ifndef BLIXARD_BENCH_RAFT_CHECKPOINTS_LAGGING_MEMBER_H_
#define BLIXARD_BENCH_RAFT_CHECKPOINTS_LAGGING_MEMBER_H_

#include <cstddef>

#include "bench/raft/checkpoints/process.h"

namespace blixard::bench {

struct Joined {
  double copies = 0;
  double lag_entries = 0;  // at the end; 0: it has caught up
  double mib_per_second = 0;
  double leader_mib = 0;
};

// Adds a member during 4 MiB/s of writes, until it has applied the log or received three copies.
Joined JoinDuringWrites(const Side& side, size_t map_mib);

struct Returned {
  double healthy_bytes = 0;  // that the leader writes per byte of values, before the absence
  double copies = 0;
  double leader_mib = 0;
};

// Stops a member, writes half of the map at full speed, and starts the member again.
Returned ReturnAfterAbsence(const Side& side, size_t map_mib);

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_RAFT_CHECKPOINTS_LAGGING_MEMBER_H_
