// Foundings that need every initial voter, under chosen faults and under those of their seeds.
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <vector>

#include "tests/simulation/coverage.h"
#include "tests/simulation/event_queue.h"
#include "tests/simulation/fault_schedule.h"
#include "tests/simulation/world.h"

namespace blixard::raft {
namespace {

std::vector<uint64_t> ListFoundingSeeds(size_t count) {
  std::vector<uint64_t> seeds;
  for (uint64_t seed = 1; seeds.size() < count; ++seed) {
    if (AwaitsAllFounders({.seed = seed})) seeds.push_back(seed);
  }
  return seeds;
}

TEST(FoundingWorldTest, GroupFormsOnceALateFounderRunsAlthoughAnotherLostItsDisk) {
  const std::vector<Fault> faults = {
      {.duration = 10 * kSecond, .kind = FaultKind::kCrash, .a = 2},
      {.time = 8 * kSecond, .duration = kSecond, .kind = FaultKind::kEmptyDisks}};
  for (const uint64_t seed : ListFoundingSeeds(4)) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    const WorldResult result = RunWorld({.seed = seed, .replicas = 3, .faults = faults});
    EXPECT_EQ(result.violation, "");
    EXPECT_GT(result.coverage.hits(Rare::kFounderAwaited), 0U);
    EXPECT_EQ(result.coverage.hits(Rare::kFounderDiskLost), 1U);
  }
}

TEST(FoundingWorldTest, EmptyMajorityFoundsNoSecondGroup) {
  const std::vector<Fault> faults = {
      {.time = 10 * kSecond, .duration = 8 * kSecond, .kind = FaultKind::kEmptyDisks},
      {.time = 10 * kSecond, .duration = 6 * kSecond, .kind = FaultKind::kProcessEnd, .a = 2}};
  for (const uint64_t seed : ListFoundingSeeds(4)) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    const WorldResult result = RunWorld({.seed = seed, .replicas = 3, .faults = faults});
    EXPECT_EQ(result.violation, "");
    EXPECT_GT(result.coverage.hits(Rare::kEmptyMajorityHeld), 0U);
  }
}

TEST(FoundingWorldTest, HoldsEveryInvariantUnderTheFaultsOfItsSeed) {
  for (const uint64_t seed : ListFoundingSeeds(20))
    EXPECT_EQ(RunWorld({.seed = seed}).violation, "") << "seed " << seed;
}

}  // namespace
}  // namespace blixard::raft
