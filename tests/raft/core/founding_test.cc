// Replicas of different origins never mix, and those of one origin always do.
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <vector>

#include "memory_optimization/split_mix.h"
#include "tests/raft/core/driven_node.h"
#include "tests/raft/core/replica_group.h"

namespace blixard::raft {
namespace {

class FoundingTest : public testing::Test {
 protected:
  static constexpr ReplicaId kA{1};
  static constexpr ReplicaId kB{2};
  static constexpr ReplicaId kC{3};

  static RawNodeConfig Config(uint64_t seed) {
    return {.cluster = ClusterId{1},
            .seed = seed,
            .max_new_voter_lag = 10,
            .newest_level = {.raft = 1},
            .uses_founding_mark = true};
  }

  static void Pass(ReplicaGroup& group, int ticks = 100) {
    for (int i = 0; i < ticks; ++i) {
      for (const ReplicaId id : group.ids()) {
        if (group.IsUp(id)) group.node(id).Tick();
      }
      group.Settle();
    }
  }

  static void Commit(ReplicaGroup& group, int entries = 1) {
    Pass(group);
    const ReplicaId leader = group.leader();
    ASSERT_NE(leader, kNoReplica);
    for (int i = 0; i < entries; ++i) ASSERT_TRUE(group.Propose(leader, "x").ok());
    Pass(group, 2);
    ASSERT_EQ(group.node(leader).commit_index(), group.node(leader).last_index());
  }

  static void FoundWithoutC(ReplicaGroup& group) {
    group.Crash(kC, 0);
    group.node(kA).Campaign();
    Commit(group);
  }

  static void Lead(ReplicaGroup& group, ReplicaId id) {
    ASSERT_TRUE(group.node(group.leader()).TransferLeader(id).ok());
    Commit(group);
    ASSERT_EQ(group.leader(), id);
  }

  static void ExpectRejected(const RawNodeConfig& stale) {
    ReplicaGroup earlier(stale, Voters(3));
    Commit(earlier, 20);
    earlier.TakeSnapshot(kC);
    ReplicaGroup group(Config(1), Voters(3));
    FoundWithoutC(group);
    group.InsertForeignDisk(kC, earlier.disk(kC));
    group.Start(kC);
    Commit(group);
    EXPECT_EQ(group.node(kC).leader(), kNoReplica);
    group.Crash(kA, 0);
    group.Crash(kB, 0);
    group.Start(kB);
    Pass(group);
    EXPECT_EQ(group.leader(), kNoReplica);
    EXPECT_EQ(group.node(kC).last_index(), earlier.node(kC).last_index());
  }

  // One random step of a founding in which elections compete and replicas crash.
  static void Disturb(ReplicaGroup& group, memory::SplitMix& random) {
    const ReplicaId id{1 + random.Below(group.ids().size())};
    const uint64_t draw = random.Below(24);
    const size_t messages = group.in_flight().size();
    if (draw == 0) {
      group.Crash(id, random.Below(group.disk(id).unsynced_writes() + 1));
      group.Start(id);
    } else if (draw == 1) {
      group.node(id).Campaign();
    } else if (draw == 2) {
      group.Propose(id, "early").IgnoreError();
    } else if (draw < 9) {
      group.BeginWork(id);
    } else if (draw < 15) {
      group.FinishWork(id);
    } else if (messages > 0) {
      draw < 17 ? group.Drop(random.Below(messages)) : group.Deliver(random.Below(messages));
    }
  }

  ReplicaGroup group_{Config(1), Voters(3)};
};

TEST_F(FoundingTest, StaleReplicaIsRejectedWithAnIdentityOrAMark) {
  RawNodeConfig stale = Config(2);
  ExpectRejected(stale);
  stale.holds_level = true;
  ExpectRejected(stale);
  stale.holds_level = stale.uses_founding_mark = false;
  ExpectRejected(stale);
}

TEST_F(FoundingTest, LateFounderJoinsVotesAndLeads) {
  for (const int variant : {0, 1, 2, 3}) {
    SCOPED_TRACE(variant);
    ReplicaGroup group(Config(1), Voters(3));
    FoundWithoutC(group);
    group.config_of(kC).uses_founding_mark = variant < 2;
    group.config_of(kC).holds_level = variant % 2 == 0;
    group.Crash(kA, 0);
    group.Start(kC);
    Commit(group);
    Lead(group, kC);
    group.Start(kA);
    Commit(group);
    EXPECT_EQ(group.node(kA).applied_index(), group.node(kC).applied_index());
    EXPECT_EQ(group.node(kA).identity() == kNoIdentity, group.config_of(kC).holds_level);
  }
}

TEST_F(FoundingTest, MarkBecomesTheIdentity) {
  FoundWithoutC(group_);
  const GroupIdentity mark = group_.node(kB).origin();
  EXPECT_NE(mark, kNoIdentity);
  EXPECT_EQ(group_.node(kB).identity(), kNoIdentity);
  Lead(group_, kB);
  group_.Start(kC);
  Pass(group_);
  EXPECT_EQ(group_.node(kC).identity(), mark);
}

TEST_F(FoundingTest, FirstElectionWaitsForAllVotersAndSurvivesACrashAtAnyStep) {
  for (uint64_t seed = 1; seed <= 1500 && !HasFailure(); ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    memory::SplitMix random(seed);
    RawNodeConfig config = Config(seed);
    config.pre_vote = config.check_quorum = seed % 2 == 0;
    ReplicaGroup group(config, Voters(3 + (2 * (seed % 3))));
    group.AllowRejections();
    const auto await_all = [&] {
      for (const ReplicaId id : group.ids()) group.node(id).SetAwaitsAllFounders(true);
    };
    await_all();
    group.Crash(kC, 0);
    Pass(group, 50);
    ASSERT_EQ(group.leader(), kNoReplica);
    ASSERT_EQ(group.node(kA).GetStatus().awaited_founders, std::vector{kC});
    group.Start(kC);
    for (int step = 0; step < 400; ++step) {
      await_all();
      Disturb(group, random);
    }
    await_all();
    for (const ReplicaId id : group.ids()) group.FinishWork(id);
    Pass(group, 100);
    ASSERT_NE(group.leader(), kNoReplica);
    for (const ReplicaId id : group.ids()) {
      EXPECT_NE(group.node(id).identity(), kNoIdentity);
      EXPECT_TRUE(group.node(id).GetStatus().awaited_founders.empty());
    }
  }
}

TEST_F(FoundingTest, RivalFoundersAgreeOnOneMark) {
  for (uint64_t seed = 1; seed <= 1500 && !HasFailure(); ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    memory::SplitMix random(seed);
    RawNodeConfig config = Config(seed);
    config.holds_level = true;
    config.pre_vote = config.check_quorum = false;
    ReplicaGroup group(config, Voters(seed % 4 == 0 ? 5 : 3));
    group.AllowRejections();
    for (int step = 0; step < 400; ++step) Disturb(group, random);
    for (const ReplicaId id : group.ids()) group.FinishWork(id);
    Pass(group, 60);
    EXPECT_NE(group.node(kA).origin(), kNoIdentity);
    for (const ReplicaId id : group.ids())
      EXPECT_EQ(group.disk(id).Restored().founding_mark, group.node(kA).origin());
  }
}

TEST_F(FoundingTest, VoterThatGetsItsDiskBackVotesAlthoughItNeedsASnapshot) {
  group_.node(kA).Campaign();
  Commit(group_);
  group_.Crash(kC, 0);
  group_.ChangeDisk(kC);
  group_.Start(kC);
  Pass(group_);
  ASSERT_TRUE(group_.node(kC).LostData());
  group_.Crash(kC, 0);
  Commit(group_, 5);
  group_.TakeSnapshot(kA);
  group_.Compact(kA, group_.node(kA).applied_index());
  group_.ReturnDisk(kC);
  group_.Start(kC);
  Pass(group_);
  EXPECT_FALSE(group_.node(kC).LostData());
  group_.Crash(kB, 0);
  Commit(group_);
}

}  // namespace
}  // namespace blixard::raft
