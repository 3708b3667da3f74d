// While all members are healthy, being ready to feed a peer costs no allocation per commit.
#include <gtest/gtest.h>

#include <cstdint>

#include "memory_optimization/allocation_tracker.h"
#include "tests/raft/runtime/stepped_group.h"

namespace blixard::raft {
namespace {

// Includes those of the SteppedGroup itself, which are the same in every run.
uint64_t CountAllocationsBetweenSnapshots(bool can_feed) {
  SteppedGroup group;
  group.has_history = group.config.prefers_log = can_feed;
  group.config.snapshot_bytes = 128 << 10;
  group.Found();
  group.Write(400);
  const uint64_t snapshots = group.Status(1).counters.snapshots.taken;
  memory::AllocationTracker tracker("commits");
  group.Write(64);
  group.Tick(50);
  const uint64_t allocations = tracker.Finish().allocations;
  EXPECT_GE(snapshots, 3U);
  EXPECT_EQ(group.Status(1).counters.snapshots.taken, snapshots);
  return allocations;
}

TEST(LogFeedAllocationTest, HealthyGroupAllocatesNoMoreThanWithoutFeeds) {
  ASSERT_TRUE(memory::AllocationTracker::Counting());
  CountAllocationsBetweenSnapshots(/*can_feed=*/false);  // fills the pools
  const uint64_t with_feeds = CountAllocationsBetweenSnapshots(/*can_feed=*/true);
  EXPECT_EQ(with_feeds, CountAllocationsBetweenSnapshots(/*can_feed=*/false));
}

}  // namespace
}  // namespace blixard::raft
