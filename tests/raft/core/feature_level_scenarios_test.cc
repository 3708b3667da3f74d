// How a group comes to a feature level, and who is kept out by it.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "raft/core/configuration_change.h"
#include "raft/core/configuration_codec.h"
#include "raft/core/feature_level.h"
#include "tests/raft/core/driven_node.h"
#include "tests/raft/core/led_node.h"
#include "tests/raft/core/replica_group.h"

namespace blixard::raft {
namespace {

constexpr ReplicaId kOne{1};
constexpr ReplicaId kTwo{2};
constexpr ReplicaId kThree{3};

RawNodeConfig ConfigOf(const FeatureLevel& newest) {
  RawNodeConfig config;
  config.incarnation = 1;
  config.cluster = ClusterId{1};
  config.seed = 1;
  config.max_new_voter_lag = 10;
  config.newest_level = newest;
  return config;
}

Configuration ThreeVoters() { return {.voters = {kOne, kTwo, kThree}}; }

// Restarts a replica as a version that knows `newest`.
void Replace(ReplicaGroup& group, ReplicaId id, const FeatureLevel& newest) {
  group.Crash(id, 0);
  group.config_of(id).newest_level = newest;
  group.Start(id);
}

void PassTicks(ReplicaGroup& group, ReplicaId leader, int ticks) {
  for (int i = 0; i < ticks; ++i) {
    group.node(leader).Tick();
    group.Work(leader);
    group.Settle();
  }
}

void Elect(ReplicaGroup& group, ReplicaId id) {
  group.node(id).Campaign();
  group.Settle();
  ASSERT_EQ(group.node(id).role(), Role::kLeader);
}

const FeatureLevel& LevelOf(const ReplicaGroup& group, ReplicaId id) {
  return group.node(id).configuration().feature_level;
}

TEST(FeatureLevelTest, TheGroupComesToWhatAllMembersKnow) {
  ReplicaGroup group(ConfigOf({.raft = 1, .state_machine = 4}), ThreeVoters());
  Replace(group, kTwo, {.raft = 1, .state_machine = 2});
  Elect(group, kOne);
  PassTicks(group, kOne, 4);
  const Configuration first = group.node(kThree).configuration();
  EXPECT_EQ(first.feature_level, (FeatureLevel{.raft = 1, .state_machine = 2}));
  EXPECT_NE(first.identity, kNoIdentity);

  Replace(group, kTwo, {.raft = 1, .state_machine = 3});
  ASSERT_TRUE(group.Propose(kOne, "a").ok());  // with its answer it says what it knows
  PassTicks(group, kOne, 4);
  const Configuration second = group.node(kThree).configuration();
  EXPECT_EQ(second.feature_level, (FeatureLevel{.raft = 1, .state_machine = 3}));
  EXPECT_EQ(second.identity, first.identity) << "a group has one for ever";
}

TEST(FeatureLevelTest, OneThatHoldsTheLevelHoldsItForAll) {
  for (const ReplicaId holding : {kOne, kThree}) {
    SCOPED_TRACE(holding);
    ReplicaGroup group(ConfigOf({.raft = 1, .state_machine = 1}), ThreeVoters());
    group.Crash(holding, 0);
    group.config_of(holding).holds_level = true;
    group.Start(holding);
    Elect(group, kOne);
    PassTicks(group, kOne, 5);
    EXPECT_EQ(LevelOf(group, kTwo), FeatureLevel{});
    group.Crash(holding, 0);
    group.config_of(holding).holds_level = false;
    group.Start(holding);
    Elect(group, kTwo);
    ASSERT_TRUE(group.Propose(kTwo, "a").ok());
    PassTicks(group, kTwo, 5);
    EXPECT_EQ(LevelOf(group, holding), (FeatureLevel{.raft = 1, .state_machine = 1}));
  }
}

TEST(FeatureLevelTest, ALearnerCountsToo) {
  Configuration members{.voters = {kOne}};
  members.learners = {kTwo};
  ReplicaGroup group(ConfigOf({.raft = 1}), members);
  Replace(group, kTwo, {});
  Elect(group, kOne);
  PassTicks(group, kOne, 5);
  EXPECT_EQ(LevelOf(group, kOne), FeatureLevel{});
}

// After a crash with an empty log, it would look like a voter that has lost its disk.
TEST(FeatureLevelTest, LeaderWaitsUntilItHasStoredAnEntryItself) {
  RawNodeConfig config = ConfigOf({.raft = 1});
  config.async_storage_writes = true;
  ReplicaGroup group(config, ThreeVoters());
  group.node(kOne).Campaign();
  while (group.node(kOne).role() != Role::kLeader) {
    group.WorkAll();
    group.Deliver(0);
  }
  group.Hold(kOne);
  PassTicks(group, kOne, 4);
  ASSERT_GT(group.node(kOne).commit_index(), LogIndex{0});
  ASSERT_EQ(group.node(kOne).log().stable_index(), LogIndex{0});
  EXPECT_EQ(LevelOf(group, kTwo), FeatureLevel{});
  group.Release(kOne);
  PassTicks(group, kOne, 4);
  EXPECT_EQ(LevelOf(group, kTwo), FeatureLevel{.raft = 1});
}

TEST(FeatureLevelTest, AnOlderVersionDoesNotStartOnTheLog) {
  ReplicaGroup group(ConfigOf({.raft = 1, .state_machine = 2}), ThreeVoters());
  Elect(group, kOne);
  PassTicks(group, kOne, 4);
  const auto start = [&group](const FeatureLevel& newest) {
    RawNodeConfig config = ConfigOf(newest);
    config.id = kTwo;
    return RawNode::Create(config, group.disk(kTwo).Restored()).status();
  };
  EXPECT_TRUE(start({.raft = 1, .state_machine = 2}).ok());
  EXPECT_TRUE(start({.raft = 2, .state_machine = 5}).ok());
  EXPECT_EQ(start({.raft = 1, .state_machine = 1}).message(),
            "the cluster is at feature level 1.2, but this version supports at most 1.1; run the "
            "same version as the other members");
  EXPECT_TRUE(absl::IsFailedPrecondition(start({})));
  group.TakeSnapshot(kTwo);  // the entry may be gone
  group.Compact(kTwo, group.node(kTwo).applied_index());
  EXPECT_TRUE(absl::IsFailedPrecondition(start({})));
  EXPECT_TRUE(start({.raft = 1, .state_machine = 2}).ok());
}

TEST(FeatureLevelTest, ASnapshotOfAHigherLevelIsNotTakenIn) {
  RawNodeConfig config = ConfigOfOne();
  config.newest_level = {.raft = 1, .state_machine = 1};
  DrivenNode node(config, RestoredLog{});
  Configuration members = Voters(3);
  members.feature_level = {.raft = 1, .state_machine = 2};
  members.identity = GroupIdentity{7};
  Message snapshot = From({.term = 3}, MessageType::kSnapshot);
  snapshot.log = {.term = Term{2}, .index = LogIndex{9}};
  snapshot.payload = BufferOf(Encode(members));
  EXPECT_TRUE(absl::IsFailedPrecondition(node->Step(snapshot)));
  EXPECT_TRUE(node->configuration().IsEmpty());
  members.feature_level.state_machine = 1;
  snapshot.payload = BufferOf(Encode(members));
  EXPECT_TRUE(node->Step(snapshot).ok());
  EXPECT_EQ(node->configuration(), members);
}

TEST(FeatureLevelTest, MessagesOfAnotherGroupAreRefusedByName) {
  RestoredLog restored = FirstOf(3);
  restored.snapshot = {.last = {.term = Term{1}, .index = LogIndex{5}}, .configuration = Voters(3)};
  restored.snapshot.configuration.feature_level = {.raft = 1};
  restored.snapshot.configuration.identity = GroupIdentity{0xabc};
  restored.applied = LogIndex{5};
  restored.hard_state = {.term = Term{1}, .vote = kNoReplica, .commit = LogIndex{5}};
  RawNodeConfig config = ConfigOfOne();
  config.newest_level = {.raft = 1};
  DrivenNode node(config, restored);
  Message heartbeat = From({.term = 3}, MessageType::kHeartbeat);
  heartbeat.identity = GroupIdentity{0xdef};
  const absl::Status refused = node->Step(heartbeat);
  EXPECT_TRUE(absl::IsInvalidArgument(refused));
  EXPECT_NE(refused.message().find("has identity abc, but received identity def"),
            std::string::npos)
      << refused;
  EXPECT_EQ(node->term(), Term{1});
  // Who has not applied the raise yet knows no identity.
  for (const GroupIdentity good : {GroupIdentity{0xabc}, kNoIdentity}) {
    Message ours = From({.term = 3}, MessageType::kHeartbeat);
    ours.identity = good;
    EXPECT_TRUE(node->Step(ours).ok());
  }
  EXPECT_EQ(node->leader(), kTwo);
}

// Its disk holds the raise, and that it is committed; applied is nothing yet in this life.
TEST(FeatureLevelTest, ARestartedReplicaKnowsItsGroupBeforeItAppliesAnything) {
  const Entry raise = {.term = Term{1},
                       .index = LogIndex{1},
                       .type = EntryType::kConfiguration,
                       .payload = BufferOf(Encode(ConfigurationChange{
                           .raise_to = {.raft = 1}, .identity = GroupIdentity{0xabc}}))};
  for (const LogIndex commit : {LogIndex{1}, LogIndex{0}}) {
    RestoredLog restored = FirstOf(3);
    restored.entries = {raise};
    restored.hard_state = {.term = Term{1}, .vote = kNoReplica, .commit = commit};
    RawNodeConfig config = ConfigOfOne();
    config.newest_level = {.raft = 1};
    DrivenNode node(config, restored);
    Message heartbeat = From({.term = 3}, MessageType::kHeartbeat);
    heartbeat.identity = GroupIdentity{0xdef};
    // A raise that is not committed may give way to one with another identity.
    EXPECT_EQ(node->Step(heartbeat).ok(), commit == LogIndex{0});
    heartbeat = From({.term = 3}, MessageType::kHeartbeat);
    heartbeat.identity = GroupIdentity{0xabc};
    EXPECT_TRUE(node->Step(heartbeat).ok());
  }
}

// What an older version would make of the log as it stands: nothing new is in it before the raise.
TEST(FeatureLevelTest, BelowTheFirstLevelFormatsAreThoseOfBefore) {
  EXPECT_EQ(Encode(ThreeVoters())[0], 1);
  EXPECT_EQ(Encode(ConfigurationChange{
                .changes = {{.type = MemberChangeType::kAddVoter, .id = kOne}}})[0],
            1);
  const ConfigurationChange raise{.raise_to = {.raft = 1}, .identity = GroupIdentity{9}};
  EXPECT_EQ(Encode(raise)[0], 3);
}

}  // namespace
}  // namespace blixard::raft
