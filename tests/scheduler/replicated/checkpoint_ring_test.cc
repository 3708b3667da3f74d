#include "scheduler/replicated/store/checkpoint_ring.h"

#include <gtest/gtest.h>

#include <vector>

namespace blixard::scheduler {
namespace {

Checkpoint CheckpointAt(uint64_t index) {
  return {.index = {index}, .digest = {.high = 0, .low = index * 10}};
}

TEST(CheckpointRingTest, IsTheFirstCommandEntryAtOrBeyondAMultiple) {
  const CheckpointRing ring(10);
  struct Case {
    uint64_t before, index;
    bool checkpoint;
  };
  for (const Case& c : std::vector<Case>{{0, 9, false},
                                         {0, 10, true},
                                         {9, 10, true},
                                         {9, 11, true},  // 10 was no command entry
                                         {10, 11, false},
                                         {11, 35, true},  // a long gap is one checkpoint
                                         {35, 39, false}}) {
    EXPECT_EQ(ring.IsCheckpoint({.before = {c.before}, .index = {c.index}}), c.checkpoint)
        << c.before << " to " << c.index;
  }
}

TEST(CheckpointRingTest, KeepsTheLatestAndForgetsTheOldest) {
  CheckpointRing ring(1);
  EXPECT_FALSE(ring.latest().has_value());
  for (uint64_t index = 1; index <= CheckpointRing::kKept + 2; ++index) {
    ring.Add(CheckpointAt(index));
    EXPECT_EQ(ring.latest(), CheckpointAt(index));
  }
  uint64_t next = 3;
  ring.ForEach([&](const Checkpoint& kept) { EXPECT_EQ(kept, CheckpointAt(next++)); });
  EXPECT_EQ(next, CheckpointRing::kKept + 3);
}

TEST(CheckpointRingTest, KeepsThePartsThatItWasGiven) {
  CheckpointRing ring(1);
  const DigestParts parts = {.nodes = {.high = 0, .low = 1}, .vms = {.high = 0, .low = 2}};
  ring.Add(CheckpointAt(1));
  ring.Add(CheckpointAt(2), parts);
  std::vector<DetailedCheckpoint> kept;
  ring.ForEach([&](const DetailedCheckpoint& checkpoint) { kept.push_back(checkpoint); });
  ASSERT_EQ(kept.size(), 2u);
  EXPECT_FALSE(kept[0].parts.has_value());
  EXPECT_EQ(kept[1].parts, parts);
}

TEST(CheckpointRingDeathTest, MisuseStopsTheProcess) {
  EXPECT_DEATH(CheckpointRing(0), "interval > 0");
  CheckpointRing ring(1);
  ring.Add(CheckpointAt(2));
  EXPECT_DEATH(ring.Add(CheckpointAt(2)), "latest");
}

}  // namespace
}  // namespace blixard::scheduler
