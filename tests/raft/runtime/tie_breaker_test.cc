// Replica 3 is a tie-breaker.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <vector>

#include "raft/runtime/replica/succession.h"
#include "tests/raft/runtime/stepped_group.h"

namespace blixard::raft {
namespace {

class TieBreakerTest : public ::testing::Test {
 protected:
  static constexpr int kElectionTicks = 10;
  static constexpr int kFirstBackoff = Succession::kFirstBackoffElections * kElectionTicks;

  void SetUp() override {
    group_.config.tick = absl::Seconds(1);  // ten minutes are 600 ticks
    group_.tie_breaker = 3;
    group_.Found();
  }

  // Returns the ticks until another replica leads, or 2,000.
  int AwaitHandOver() {
    int ticks = 0;
    group_.TickUntil([&] { return group_.FindLeader() != 3 || (++ticks, false); });
    return ticks;
  }

  static auto IsAbout(int ticks) {
    return ::testing::AllOf(::testing::Ge(ticks), ::testing::Le(ticks + (2 * kElectionTicks)));
  }

  SteppedGroup group_;
};

TEST_F(TieBreakerTest, CampaignsLast) {
  group_.Kill(1);
  ASSERT_TRUE(group_.TickUntil([&] { return group_.FindLeader() != 0; }));
  EXPECT_EQ(group_.FindLeader(), 2U);
  EXPECT_EQ(group_.Status(3).counters.elections, 0U);
}

TEST_F(TieBreakerTest, LeadsWhenOnlyItHasTheNewestEntryAndThenHandsOver) {
  group_.Kill(2);
  group_.Write(1);
  group_.Kill(1);
  group_.Start(2);
  ASSERT_TRUE(group_.TickUntil([&] { return group_.FindLeader() == 3; }));
  EXPECT_THAT(AwaitHandOver(), IsAbout(0));
  EXPECT_EQ(group_.FindLeader(), 2U);
  EXPECT_EQ(group_.machine(2).database.count(), 2U);
}

TEST_F(TieBreakerTest, KeepsLeadingUntilAVoterHasCaughtUp) {
  group_.Lead(3);
  group_.Kill(1);
  group_.machine(2).holds_applies = true;
  group_.Write(2);
  group_.Tick(500);
  EXPECT_EQ(group_.FindLeader(), 3U);
  group_.machine(2).holds_applies = false;
  EXPECT_THAT(AwaitHandOver(), IsAbout(0));
}

TEST_F(TieBreakerTest, PassesTheLeadershipOnAndNotBack) {
  group_.Lead(3);
  EXPECT_THAT(AwaitHandOver(), IsAbout(0));
  EXPECT_EQ(group_.FindLeader(), 2U);
}

TEST_F(TieBreakerTest, AnotherLeaderDoesNotChooseIt) {
  for (const uint64_t successor : {2, 1, 2}) {
    group_.Request(group_.FindLeader(), {.kind = ReplicaRequest::Kind::kTransfer});
    group_.Tick(2);
    EXPECT_EQ(group_.FindLeader(), successor);
  }
}

TEST_F(TieBreakerTest, AvoidsAVoterTwiceAsLongEachTimeUpToTenMinutes) {
  group_.Kill(2);
  for (const int ticks : {kFirstBackoff, 200, 400, 600, 600}) {
    group_.Lead(3);
    EXPECT_THAT(AwaitHandOver(), IsAbout(ticks));
  }
  group_.Tick(600);
  group_.Lead(3);
  EXPECT_THAT(AwaitHandOver(), IsAbout(kFirstBackoff)) << "it has led for ten minutes";
}

TEST_F(TieBreakerTest, TwoSickVotersDoNotTakeTurns) {
  for (const bool passes_it_on : {false, true}) {
    int hand_overs = 0;
    for (int ticks = 0; ticks < 3000; ++hand_overs) {
      if (passes_it_on) group_.Lead(3 - group_.FindLeader());
      group_.Lead(3);
      ticks += AwaitHandOver();
    }
    EXPECT_LE(hand_overs, 16);
  }
}

// Each attempt stops the writes for an election timeout.
TEST_F(TieBreakerTest, AvoidsAVoterThatDoesNotTakeOver) {
  group_.Lead(3);
  group_.Kill(1);
  int attempts = 0;
  group_.loses = [&](const Message& message) {
    return message.type == MessageType::kTimeoutNow && ++attempts > 0;
  };
  group_.Tick(1000);
  EXPECT_EQ(attempts, 4);
}

TEST_F(TieBreakerTest, DoesNotAvoidALeaderThatDied) {
  for (uint64_t leader = 1, round = 0; round < 6; leader = 3 - leader, ++round) {
    const uint64_t other = 3 - leader;
    group_.Kill(other);
    group_.Write(1);
    group_.Kill(leader);
    group_.Start(other);
    ASSERT_TRUE(group_.TickUntil([&] { return group_.FindLeader() == 3; }));
    EXPECT_THAT(AwaitHandOver(), IsAbout(0));
    group_.Start(leader);
    ASSERT_TRUE(group_.CatchesUp(leader));
  }
}

}  // namespace
}  // namespace blixard::raft
