// Placement under everything that happens to a group: lost messages and disks, elections,
// snapshots, members that come and go, and a rolling upgrade from the previous feature level.
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>

#include "tests/scheduler/simulation/placement_passenger.h"
#include "tests/seed.h"
#include "tests/simulation/world.h"

namespace blixard::scheduler {
namespace {

constexpr uint64_t kSlices = 4;  // as shard_count of the target
constexpr uint64_t kSeeds = 400;

class PlacementWorldTest : public testing::TestWithParam<uint64_t> {};

TEST_P(PlacementWorldTest, StatesAgreeWhateverHappens) {
  const uint64_t seeds = SeedCount(kSeeds);
  Tally tally;
  const uint64_t first = TestSeed();
  for (uint64_t seed = first + GetParam(); seed < first + seeds; seed += kSlices) {
    const auto make = [&](raft::ReplicaId id, uint32_t life) {
      return std::make_unique<PlacementPassenger>(
          seed << 32 | static_cast<uint64_t>(id) << 16 | life, tally);
    };
    const raft::WorldResult result =
        raft::RunWorld({.seed = seed,
                        .state = {.make = make,
                                  .times_larger = 64,
                                  .old_level = {raft::kNewestRaftLevel, kOldestLevel}}});
    ASSERT_EQ(result.violation, "") << "seed " << seed;
  }
  EXPECT_EQ(tally[OutcomeCode::kConflict], 0u) << "a planner that plans right never conflicts";
  if (seeds < kSeeds) return;
  EXPECT_GT(tally.checked_decisions, 1000u);
  for (const OutcomeCode code : {OutcomeCode::kOk, OutcomeCode::kNoFit, OutcomeCode::kInvalid,
                                 OutcomeCode::kQuota, OutcomeCode::kNotFound}) {
    EXPECT_GT(tally[code], 20u) << "nothing came to \"" << OutcomeCodeName(code) << "\"";
  }
}

INSTANTIATE_TEST_SUITE_P(Slices, PlacementWorldTest, testing::Range(uint64_t{0}, kSlices));

}  // namespace
}  // namespace blixard::scheduler
