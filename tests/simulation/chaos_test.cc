// Each kind of fault does to a world what it says: one that did nothing would be noticed nowhere
// else, since runs without it pass all the more.
#include <gtest/gtest.h>

#include <cstdint>
#include <set>
#include <vector>

#include "tests/simulation/coverage.h"
#include "tests/simulation/event_queue.h"
#include "tests/simulation/fault_schedule.h"
#include "tests/simulation/world.h"

namespace blixard::raft {
namespace {

struct Effect {
  Fault fault;
  Rare rare;
  bool needs_databases = false;
};

// At every machine in turn, so that the leader is among them.
std::vector<Effect> Effects() {
  using enum FaultKind;
  return {
      {{.duration = kSecond, .kind = kCrash}, Rare::kCrash},
      {{.duration = kSecond, .kind = kCrashInWrite, .amount = 3}, Rare::kCrashInWrite},
      {{.duration = kSecond, .kind = kProcessEnd}, Rare::kProcessEnded},
      {{.duration = kSecond, .kind = kPause}, Rare::kHeldByPause},
      {{.duration = kSecond, .kind = kPause, .amount = 1}, Rare::kMessageCutOffOneWay},
      {{.duration = kSecond, .kind = kPartition, .amount = 1}, Rare::kMessageCutOff},
      {{.duration = kSecond, .kind = kPartition, .amount = 1}, Rare::kCutMended},
      {{.duration = kSecond, .kind = kOneWay}, Rare::kMessageCutOffOneWay},
      {{.duration = kSecond, .kind = kOneWay}, Rare::kCutMended},
      {{.duration = kSecond, .kind = kCutLink}, Rare::kMessageCutOff},
      {{.duration = kSecond, .kind = kCutLink}, Rare::kCutMended},
      {{.duration = kSecond, .kind = kSlowLink, .amount = 100}, Rare::kMessageSlowed},
      {{.duration = kSecond, .kind = kDropMessages, .amount = 200}, Rare::kMessageDropped},
      {{.duration = kSecond, .kind = kDropMessages, .amount = 200}, Rare::kRequestLost},
      {{.duration = kSecond, .kind = kDropMessages, .amount = 200}, Rare::kAnswerLost},
      {{.duration = kSecond, .kind = kDuplicate, .amount = 200}, Rare::kMessageDuplicated},
      {{.duration = kSecond, .kind = kDuplicate, .amount = 200}, Rare::kRequestDoubled},
      {{.duration = kSecond, .kind = kDuplicate, .amount = 200}, Rare::kAnswerDoubled},
      {{.duration = kSecond, .kind = kReorder, .amount = 200}, Rare::kMessageReordered},
      {{.duration = kSecond, .kind = kClockDrift, .amount = 1500}, Rare::kTickOfBadClock},
      {{.kind = kClockJump, .amount = 5}, Rare::kClockJumped},
      {{.duration = kSecond, .kind = kSlowDisk, .amount = 100}, Rare::kDiskSlowed},
      {{.duration = kSecond, .kind = kFailSync, .amount = 1}, Rare::kFailedSyncStop},
      {{.duration = kSecond, .kind = kFailWrite, .amount = 1}, Rare::kFailedWriteStop},
      {{.duration = 5 * kSecond, .kind = kDiskFull}, Rare::kDiskFullWait},
      {{.duration = 5 * kSecond, .kind = kDiskFull, .amount = kDiskFullFrom + 12 * 1024},
       Rare::kSpaceRefusal},
      {{.duration = kSecond, .kind = kHarmDisk, .amount = 7}, Rare::kDiskHarmed},
      {{.kind = kLoseDisk}, Rare::kDiskLost},
      {{.kind = kCampaign}, Rare::kCampaignOrdered},
      {{.kind = kChangeMembers, .amount = 1}, Rare::kMemberAdded},
      {{.kind = kTransferLeader}, Rare::kTransferDone},
      {{.kind = kForgetLeader}, Rare::kLeaderForgotten},
      {{.duration = 3 * kSecond, .kind = kForeignDisk}, Rare::kForeignDisk},
      {{.duration = 4 * kSecond, .kind = kEmptyDisks}, Rare::kEmptyMajorityHeld},
      {{.duration = kSecond, .kind = kFailExecute, .amount = 1}, Rare::kFailedExecuteStop, true},
      {{.duration = kSecond, .kind = kFailDatabaseSync, .amount = 1},
       Rare::kFailedDatabaseSyncStop,
       true},
      {{.duration = kSecond, .kind = kSlowApplies, .amount = 300}, Rare::kAppliesSlowed, true},
      {{.duration = kSecond, .kind = kOverload}, Rare::kProposalsQueued},
      {{.duration = kSecond, .kind = kBusySlots}, Rare::kSlotsOccupied, true},
      {{.duration = kSecond, .kind = kHarmSnapshot}, Rare::kSnapshotSetAside, true},
  };
}

constexpr uint64_t kSeed = 2;
constexpr uint32_t kVoters = 3;

Coverage CoverageOf(const std::vector<Fault>& faults, uint64_t seed) {
  const WorldResult result = RunWorld({.seed = seed, .replicas = kVoters, .faults = faults});
  EXPECT_EQ(result.violation, "");
  return result.coverage;
}

TEST(ChaosTest, EachKindOfFaultDoesWhatItSays) {
  const Coverage quiet_in_memory = CoverageOf({}, kSeed);
  const Coverage quiet_with_databases = CoverageOf({}, DatabaseSeed(0));
  for (const Effect& effect : Effects()) {
    SCOPED_TRACE(testing::Message() << ToString(effect.fault) << " " << RareName(effect.rare));
    std::vector<Fault> faults;
    for (uint32_t i = 0; i < kVoters; ++i) {
      Fault fault = effect.fault;
      fault.a = i;
      fault.b = (i + 1) % kVoters;
      fault.time = (15 + 5 * int64_t{i}) * kSecond;
      faults.push_back(fault);
    }
    const uint64_t seed = effect.needs_databases ? DatabaseSeed(0) : kSeed;
    const Coverage& quiet = effect.needs_databases ? quiet_with_databases : quiet_in_memory;
    EXPECT_GT(CoverageOf(faults, seed).hits(effect.rare), quiet.hits(effect.rare));
    const bool comes_of_itself =
        effect.rare == Rare::kMemberAdded || effect.rare == Rare::kMessageReordered;
    EXPECT_TRUE(comes_of_itself || quiet.hits(effect.rare) == 0);
  }
}

TEST(ChaosTest, NoKindOfFaultIsLeftOut) {
  // These two need more than a quiet world, so durable_world_test and overload_world_test try them.
  std::set<FaultKind> kinds = {FaultKind::kSlowCopies, FaultKind::kBusyLink};
  for (const Effect& effect : Effects()) kinds.insert(effect.fault.kind);
  EXPECT_EQ(kinds.size(), kFaultKinds);
}

TEST(ChaosTest, GroupRejectsAForeignDiskAfterACrashAtAnyStepOfItsFounding) {
  using enum FaultKind;
  constexpr uint64_t kDiskChanges = 16;  // until well after the first proposal
  for (uint64_t step = 0; step < kDiskChanges * kDiskChanges && !HasFailure(); ++step) {
    SCOPED_TRACE(step);
    const std::vector<Fault> faults = {
        {.duration = 30 * kSecond, .kind = kCrash, .a = 2},
        {.time = kSecond / 2, .kind = kCrashInWrite, .a = 0, .amount = step / kDiskChanges},
        {.time = kSecond / 2, .kind = kCrashInWrite, .a = 1, .amount = step % kDiskChanges},
        {.time = 15 * kSecond,
         .duration = 5 * kSecond,
         .kind = kForeignDisk,
         .a = 2,
         .amount = step},
        {.time = 16 * kSecond,
         .duration = 4 * kSecond,
         .kind = kCrash,
         .a = static_cast<uint32_t>(step % 2)}};
    const WorldResult result =
        RunWorld({.seed = kSeed, .replicas = kVoters, .chaos = 20 * kSecond, .faults = faults});
    EXPECT_EQ(result.violation, "");
    EXPECT_EQ(result.coverage.hits(Rare::kForeignDiskWithoutIdentity), 1U);
  }
}

}  // namespace
}  // namespace blixard::raft
