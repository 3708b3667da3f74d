// Worlds whose followers forward proposals to a leader that cannot keep up. Mutants name these
// tests.
#include <gtest/gtest.h>

#include <cstdint>
#include <vector>

#include "tests/simulation/coverage.h"
#include "tests/simulation/event_queue.h"
#include "tests/simulation/fault_schedule.h"
#include "tests/simulation/world.h"

namespace blixard::raft {
namespace {

// Runs four such worlds, in which every machine has this fault for longer than a deadline.
Coverage RunWith(FaultKind kind, VirtualTime from) {
  constexpr uint32_t kVoters = 3;
  WorldOptions options = {.replicas = kVoters, .faults = std::vector<Fault>()};
  for (uint32_t replica = 0; replica < kVoters; ++replica) {
    options.faults->push_back({.time = from, .duration = 20 * kSecond, .kind = kind, .a = replica});
  }
  Coverage coverage;
  for (int runs = 0; runs < 4; ++options.seed) {
    if (!ForwardsProposals(options)) continue;
    const WorldResult result = RunWorld(options);
    EXPECT_EQ(result.violation, "") << "seed " << options.seed;
    coverage.Add(result.coverage);
    ++runs;
  }
  return coverage;
}

TEST(OverloadWorldTest, LongQueueAtTheLeaderMakesNoProposalUnknown) {
  const Coverage coverage = RunWith(FaultKind::kOverload, 8 * kSecond);
  EXPECT_GT(coverage.hits(Rare::kProposalsQueued), 0U);
  EXPECT_GT(coverage.hits(Rare::kForwardedCommitted), 0U);
  EXPECT_EQ(coverage.hits(Rare::kForwardedUnknown), 0U);
}

// Each replica checks that it sends none meanwhile.
TEST(OverloadWorldTest, ProposalsWaitForAFullLink) {
  // From the start, before the clients have found the leader.
  const Coverage coverage = RunWith(FaultKind::kBusyLink, 0);
  EXPECT_GT(coverage.hits(Rare::kLinkFull), 0U);
  EXPECT_GT(coverage.hits(Rare::kForwardedCommitted), 0U);
}

}  // namespace
}  // namespace blixard::raft
