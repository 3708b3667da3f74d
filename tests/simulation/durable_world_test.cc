// Worlds whose state lives in databases, under schedules that aim at one rule of checkpoints each.
// The mutants D1 to D6 name these tests.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <vector>

#include "tests/simulation/coverage.h"
#include "tests/simulation/event_queue.h"
#include "tests/simulation/fault_schedule.h"
#include "tests/simulation/world.h"

namespace blixard::raft {
namespace {

struct DatabaseScenario {
  uint32_t voters = 3;
  uint64_t seeds = 4;
  VirtualTime chaos = 20 * kSecond;
  std::vector<Fault> faults = {};

  void AddForEachVoter(Fault fault, VirtualTime gap = 0) {
    for (fault.a = 0; fault.a < voters; ++fault.a, fault.time += gap) faults.push_back(fault);
  }

  // Every run must hold, and each of `reached` must happen in some run. Returns the virtual time
  // of the longest run.
  VirtualTime Expect(std::initializer_list<Rare> reached) const {
    Coverage coverage;
    VirtualTime longest = 0;
    for (uint64_t i = 0; i < seeds; ++i) {
      const uint64_t seed = DatabaseSeed(i);
      const WorldResult result =
          RunWorld({.seed = seed, .replicas = voters, .chaos = chaos, .faults = faults});
      EXPECT_EQ(result.violation, "") << "seed " << seed;
      coverage.Add(result.coverage);
      longest = std::max(longest, result.simulated);
    }
    for (const Rare rare : reached) EXPECT_GT(coverage.hits(rare), 0U) << RareName(rare);
    return longest;
  }
};

TEST(DurableWorldTest, AQuarterOfTheLaterSeedsHaveDatabases) {
  uint64_t found = 0;
  for (uint64_t seed = 0; seed < 256 + 1024; ++seed) {
    if (!HasDatabases({.seed = seed})) continue;
    EXPECT_EQ(seed, DatabaseSeed(found++));
  }
  EXPECT_EQ(DatabaseSeed(0), 256U);
  EXPECT_EQ(found, 256U);
}

TEST(DurableWorldTest, RestartsAfterCrashesAndPowerLosses) {
  DatabaseScenario scenario;
  for (const VirtualTime time : {kSecond, 7 * kSecond, 13 * kSecond}) {
    scenario.AddForEachVoter(
        {.time = time, .duration = kSecond / 2, .kind = FaultKind::kProcessEnd}, 2 * kSecond);
    scenario.AddForEachVoter(
        {.time = time + kSecond, .duration = kSecond / 2, .kind = FaultKind::kCrash}, 2 * kSecond);
  }
  scenario.Expect({Rare::kEntryReplayed, Rare::kDatabaseTailLost, Rare::kLevelRaised,
                   Rare::kWipedLogRefused, Rare::kOldDatabaseRefused, Rare::kForeignDatabaseRefused,
                   Rare::kMissingOptionRefused});
}

// The others commit entries that this replica's log has not stored yet.
TEST(DurableWorldTest, RestartsAfterAPowerLossDuringASlowWrite) {
  DatabaseScenario scenario;
  scenario.AddForEachVoter(
      {.time = 4 * kSecond, .duration = 2 * kSecond, .kind = FaultKind::kSlowDisk, .amount = 1000},
      5 * kSecond);
  scenario.AddForEachVoter({.time = 5 * kSecond, .duration = kSecond, .kind = FaultKind::kCrash},
                           5 * kSecond);
  scenario.Expect({Rare::kDiskSlowed, Rare::kEntryReplayed});
}

TEST(DurableWorldTest, FailedExecuteStopsTheReplica) {
  DatabaseScenario scenario;
  for (const uint64_t calls : {1, 2}) {  // the second one takes effect
    scenario.AddForEachVoter({.time = static_cast<VirtualTime>(calls) * 6 * kSecond,
                              .duration = kSecond / 2,
                              .kind = FaultKind::kFailExecute,
                              .amount = calls});
  }
  scenario.Expect({Rare::kFailedExecuteStop});
}

TEST(DurableWorldTest, FailedSyncStopsTheReplica) {
  DatabaseScenario scenario;
  scenario.AddForEachVoter(
      {.time = kSecond, .duration = kSecond, .kind = FaultKind::kFailDatabaseSync, .amount = 1});
  scenario.Expect({Rare::kFailedDatabaseSyncStop});
}

TEST(DurableWorldTest, DamagedCheckpointFallsBackToTheOlderOne) {
  DatabaseScenario scenario;
  scenario.AddForEachVoter(
      {.time = 10 * kSecond, .duration = kSecond / 2, .kind = FaultKind::kHarmSnapshot},
      3 * kSecond);
  scenario.Expect({Rare::kSnapshotSetAside, Rare::kOutcomesPruned, Rare::kCheckpointDuringReplay});
}

TEST(DurableWorldTest, NewMemberRestoresItsCopyAgainAfterAPowerLoss) {
  constexpr uint64_t kMachines = 0b11111;  // cuts off the clients
  DatabaseScenario scenario{.seeds = 8, .chaos = 25 * kSecond};
  scenario.faults = {{.time = 9 * kSecond,
                      .duration = 15 * kSecond,
                      .kind = FaultKind::kPartition,
                      .amount = kMachines},
                     {.time = 10 * kSecond, .kind = FaultKind::kLoseDisk}};
  scenario.AddForEachVoter(
      {.time = 16 * kSecond, .duration = kSecond / 2, .kind = FaultKind::kCrash});
  scenario.Expect({Rare::kDatabaseRestoredAtStart});
}

TEST(DurableWorldTest, MemberJoinsAnIdleGroup) {
  DatabaseScenario{}.Expect({Rare::kIdleGroupJoined, Rare::kCopyOfCheckpointedEntry});
}

TEST(DurableWorldTest, OneFullSnapshotServesAllWaitingPeers) {
  DatabaseScenario scenario{.voters = 5};
  for (const uint32_t replica : {0, 1}) {
    scenario.faults.push_back(
        {.time = 3 * kSecond, .duration = 15 * kSecond, .kind = FaultKind::kCrash, .a = replica});
  }
  scenario.Expect({Rare::kFullSnapshotShared});
}

TEST(DurableWorldTest, CheckpointCompletesWhileATransferWaitsForItsSlot) {
  DatabaseScenario scenario{.chaos = 25 * kSecond};
  scenario.faults = {{.time = 10 * kSecond, .kind = FaultKind::kLoseDisk}};
  scenario.AddForEachVoter(
      {.time = 10 * kSecond, .duration = 14 * kSecond, .kind = FaultKind::kBusySlots});
  scenario.Expect({Rare::kCheckpointFoundAfterWait});
}

// The transfer breaks, because the member crashes at some point while its copy is written.
TEST(DurableWorldTest, CopyOutlastsSeveralCheckpointsAndServesARepeatedTransfer) {
  DatabaseScenario scenario{.seeds = 8, .chaos = 32 * kSecond};
  scenario.faults = {{.time = 10 * kSecond, .kind = FaultKind::kLoseDisk},
                     {.time = 16 * kSecond, .duration = 10 * kSecond, .kind = FaultKind::kCrash}};
  scenario.AddForEachVoter(
      {.time = kSecond, .duration = 15 * kSecond, .kind = FaultKind::kSlowCopies, .amount = 7000});
  scenario.Expect({Rare::kCopyOutlastedCheckpoints, Rare::kOlderCopySent});
}

// The leader's backoff of 30 s ends long after the faults.
TEST(DurableWorldTest, MemberThatHasRefusedASlowCopyCatchesUpAfterTheBackoff) {
  DatabaseScenario scenario;
  scenario.faults = {{.time = 3 * kSecond, .duration = 11 * kSecond, .kind = FaultKind::kCrash},
                     {.time = 13 * kSecond, .duration = 7 * kSecond, .kind = FaultKind::kDiskFull}};
  scenario.AddForEachVoter(
      {.time = kSecond, .duration = 15 * kSecond, .kind = FaultKind::kSlowCopies, .amount = 3000});
  // Any other run ends earlier: it converges once after the faults, and once after a replacement.
  EXPECT_GT(scenario.Expect({Rare::kCopySlowed}), scenario.chaos + (2 * WorldOptions().heal));
}

TEST(DurableWorldTest, CopyIsCancelledWhenItsLeaderStepsDown) {
  DatabaseScenario scenario;
  scenario.faults = {{.time = 10 * kSecond, .kind = FaultKind::kLoseDisk}};
  scenario.AddForEachVoter(
      {.time = kSecond, .duration = 14 * kSecond, .kind = FaultKind::kSlowCopies, .amount = 6000});
  scenario.AddForEachVoter({.time = 14 * kSecond, .kind = FaultKind::kTransferLeader}, kSecond);
  scenario.Expect({Rare::kCopyCancelled});
}

TEST(DurableWorldTest, LeaderFinishesItsReplayBeforeAFullSnapshot) {
  DatabaseScenario scenario{.seeds = 12, .chaos = 22 * kSecond};
  scenario.faults = {{.time = 3 * kSecond, .duration = 12 * kSecond, .kind = FaultKind::kCrash}};
  scenario.AddForEachVoter({.time = 14 * kSecond,
                            .duration = 7 * kSecond,
                            .kind = FaultKind::kSlowApplies,
                            .amount = 1400});
  scenario.AddForEachVoter(
      {.time = 14 * kSecond, .duration = kSecond / 10, .kind = FaultKind::kProcessEnd});
  scenario.Expect({Rare::kFullWantedDuringReplay});
}

}  // namespace
}  // namespace blixard::raft
