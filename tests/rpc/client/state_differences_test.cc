#include "rpc/client/state_differences.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <initializer_list>
#include <string>
#include <vector>

namespace blixard::rpc {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

// The state after an entry: one letter for each of nodes, VMs and requests.
struct State {
  uint64_t index;
  std::string letters;
};

v1::ReplicaStatus Replica(uint64_t id, std::initializer_list<State> states) {
  v1::ReplicaStatus status;
  status.set_cluster_id(1);
  status.set_replica_id(id);
  for (const State& state : states) {
    v1::StateCheckpoint& checkpoint = *status.add_checkpoints();
    checkpoint.set_index(state.index);
    checkpoint.set_digest(state.letters);
    checkpoint.set_nodes_digest(state.letters.substr(0, 1));
    checkpoint.set_vms_digest(state.letters.substr(1, 1));
    checkpoint.set_requests_digest(state.letters.substr(2, 1));
  }
  return status;
}

struct Members {
  std::vector<uint64_t> voters = {1, 2, 3};
  std::vector<uint64_t> outgoing = {};
  std::vector<uint64_t> learners = {};
};

std::vector<StateDifference> Find(const std::vector<v1::ReplicaStatus>& replicas,
                                  const Members& members = {}) {
  v1::ReplicaStatus informed;
  informed.set_cluster_id(1);
  for (uint64_t id : members.voters) informed.mutable_members()->add_voters(id);
  for (uint64_t id : members.outgoing) informed.mutable_members()->add_outgoing_voters(id);
  for (uint64_t id : members.learners) informed.mutable_members()->add_learners(id);
  return FindStateDifferences(informed, replicas);
}

std::vector<std::string> Told(const std::vector<StateDifference>& differences) {
  std::vector<std::string> texts;
  for (const StateDifference& difference : differences) texts.push_back(ToString(difference));
  return texts;
}

TEST(StateDifferencesTest, EqualStatesDoNotDiffer) {
  EXPECT_THAT(Find({}), IsEmpty());
  EXPECT_THAT(Find({Replica(1, {{8, "abc"}, {9, "xyz"}}), Replica(2, {{8, "abc"}, {9, "xyz"}}),
                    Replica(3, {{8, "abc"}})}),
              IsEmpty())
      << "one is behind";
}

TEST(StateDifferencesTest, WhoIsAloneAgainstAMajorityIsOdd) {
  const auto found =
      Find({Replica(1, {{8, "abc"}}), Replica(2, {{8, "abc"}}), Replica(3, {{8, "aBC"}})});
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].odd, 3u);
  EXPECT_EQ(found[0].index, 8u);
  EXPECT_THAT(found[0].sides, ElementsAre(ElementsAre(1, 2), ElementsAre(3)));
  EXPECT_THAT(found[0].parts, ElementsAre("VMs", "requests"));
  EXPECT_EQ(ToString(found[0]),
            "replica 3 differs from the majority (1, 2) at log index 8 in VMs, requests");
}

// Nobody asks who leads: replica 1 may.
TEST(StateDifferencesTest, TheFirstToAnswerMayBeTheOddOne) {
  EXPECT_THAT(
      Told(Find({Replica(1, {{8, "Abc"}}), Replica(2, {{8, "abc"}}), Replica(3, {{8, "abc"}})})),
      ElementsAre("replica 1 differs from the majority (2, 3) at log index 8 in nodes"));
}

TEST(StateDifferencesTest, TwoMayBeOddEachInItsWay) {
  EXPECT_THAT(
      Told(Find({Replica(1, {{8, "abc"}}), Replica(2, {{8, "abC"}}), Replica(3, {{8, "abc"}}),
                 Replica(4, {{8, "Abc"}}), Replica(5, {{8, "abc"}})},
                {.voters = {1, 2, 3, 4, 5}})),
      ElementsAre("replica 2 differs from the majority (1, 3, 5) at log index 8 in requests",
                  "replica 4 differs from the majority (1, 3, 5) at log index 8 in nodes"));
}

TEST(StateDifferencesTest, WithoutAMajorityThatAgreesNobodyIsOdd) {
  const auto apart =
      Find({Replica(1, {{8, "abc"}}), Replica(2, {{8, "aBc"}}), Replica(3, {{8, "abC"}})});
  ASSERT_THAT(apart, SizeIs(1));
  EXPECT_EQ(apart[0].odd, 0u);
  EXPECT_EQ(ToString(apart[0]),
            "replicas differ at log index 8 in VMs, requests and no majority agrees: 1 versus 2 "
            "versus 3");
  EXPECT_THAT(
      Told(Find({Replica(1, {{8, "abc"}}), Replica(2, {{8, "aBc"}}), Replica(3, {{8, "abc"}}),
                 Replica(4, {{8, "aBc"}})},
                {.voters = {1, 2, 3, 4}})),
      ElementsAre(
          "replicas differ at log index 8 in VMs and no majority agrees: 1, 3 versus 2, 4"));
}

TEST(StateDifferencesTest, TooFewAnswersDecideNothing) {
  EXPECT_THAT(Find({Replica(3, {{8, "abc"}})}), IsEmpty());
  const auto two = Find({Replica(1, {{8, "abc"}}), Replica(3, {{8, "aBc"}})});
  ASSERT_THAT(two, SizeIs(1));
  EXPECT_EQ(two[0].odd, 0u);
  // Two that agree are no majority of five.
  const auto three =
      Find({Replica(1, {{8, "abc"}}), Replica(2, {{8, "abc"}}), Replica(3, {{8, "aBc"}})},
           {.voters = {1, 2, 3, 4, 5}});
  ASSERT_THAT(three, SizeIs(1));
  EXPECT_EQ(three[0].odd, 0u);
}

// Earlier versions tell no checkpoints.
TEST(StateDifferencesTest, WhoTellsNoDigestsIsNotJudgedAndDecidesNothing) {
  EXPECT_THAT(Find({Replica(1, {{8, "abc"}}), Replica(2, {{8, "abc"}}), Replica(3, {})}),
              IsEmpty());
  const auto found = Find({Replica(1, {{8, "abc"}}), Replica(2, {}), Replica(3, {{8, "aBc"}})});
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].odd, 0u);
}

TEST(StateDifferencesTest, LearnersDecideNothingButMayBeOdd) {
  const Members members = {.voters = {1, 2, 3}, .learners = {4, 5}};
  EXPECT_THAT(
      Told(Find({Replica(1, {{8, "abc"}}), Replica(2, {{8, "abc"}}), Replica(4, {{8, "aBc"}})},
                members)),
      ElementsAre("replica 4 differs from the majority (1, 2) at log index 8 in VMs"));
  const auto found =
      Find({Replica(1, {{8, "abc"}}), Replica(4, {{8, "aBc"}}), Replica(5, {{8, "aBc"}})}, members);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].odd, 0u);
}

TEST(StateDifferencesTest, WhileVotersChangeBothMajoritiesHaveToAgree) {
  const std::vector<v1::ReplicaStatus> replicas = {
      Replica(1, {{8, "abc"}}), Replica(2, {{8, "abc"}}), Replica(3, {{8, "aBc"}}),
      Replica(4, {{8, "aBc"}})};
  const auto joint = Find(replicas, {.voters = {1, 2, 3}, .outgoing = {1, 3, 4}});
  ASSERT_THAT(joint, SizeIs(1));
  EXPECT_EQ(joint[0].odd, 0u);
  EXPECT_THAT(Find(replicas, {.voters = {1, 2, 3}, .outgoing = {1, 2, 4}}), SizeIs(2));
}

TEST(StateDifferencesTest, OnlyAnswersOfMembersCountAndEachOnce) {
  v1::ReplicaStatus foreign = Replica(2, {{8, "aBc"}});
  foreign.set_cluster_id(2);
  EXPECT_THAT(Find({Replica(1, {{8, "abc"}}), foreign, Replica(7, {{8, "xyz"}})}), IsEmpty());
  const auto twice =
      Find({Replica(1, {{8, "abc"}}), Replica(3, {{8, "aBc"}}), Replica(3, {{8, "aBc"}})});
  ASSERT_THAT(twice, SizeIs(1));
  EXPECT_EQ(twice[0].odd, 0u);
}

// Under load the present states are rarely those after one entry, and a follower may be behind.
TEST(StateDifferencesTest, EachIsJudgedWhereItCanBeCompared) {
  EXPECT_THAT(Told(Find({Replica(1, {{4, "abc"}, {8, "def"}, {11, "xxx"}}),
                         Replica(2, {{4, "abc"}, {8, "def"}, {12, "yyy"}}),
                         Replica(3, {{4, "aBc"}, {5, "zzz"}})})),
              ElementsAre("replica 3 differs from the majority (1, 2) at log index 4 in VMs"));
  EXPECT_THAT(Told(Find({Replica(1, {{4, "abc"}, {9, "def"}}), Replica(2, {{4, "abc"}}),
                         Replica(3, {{4, "aBc"}, {9, "dEf"}})})),
              SizeIs(1))
      << "replica 3 is odd, which explains entry 9";
}

TEST(StateDifferencesTest, WhoAgreesAgainIsNotOdd) {
  EXPECT_THAT(Find({Replica(1, {{4, "abc"}, {8, "abc"}}), Replica(2, {{4, "abc"}, {8, "abc"}}),
                    Replica(3, {{4, "abC"}, {8, "abc"}})}),
              IsEmpty())
      << "the request in which it differed is forgotten everywhere";
  EXPECT_THAT(Find({Replica(1, {{4, "abc"}, {8, "abc"}}), Replica(2, {{8, "abc"}}),
                    Replica(3, {{4, "abC"}, {8, "abc"}})}),
              IsEmpty());
}

v1::ReplicaStatus WithoutParts(v1::ReplicaStatus replica) {
  for (v1::StateCheckpoint& checkpoint : *replica.mutable_checkpoints()) {
    checkpoint.clear_nodes_digest();
    checkpoint.clear_vms_digest();
    checkpoint.clear_requests_digest();
  }
  return replica;
}

TEST(StateDifferencesTest, PartsThatCameWithASnapshotAreNotKnown) {
  const v1::ReplicaStatus odd = WithoutParts(Replica(3, {{8, "aBc"}}));
  EXPECT_THAT(Told(Find({Replica(1, {{8, "abc"}}), Replica(2, {{8, "abc"}}), odd})),
              ElementsAre("replica 3 differs from the majority (1, 2) at log index 8"));
  EXPECT_THAT(Told(Find({WithoutParts(Replica(1, {{8, "abc"}})), Replica(2, {{8, "abc"}}),
                         Replica(3, {{8, "aBc"}})})),
              ElementsAre("replica 3 differs from the majority (1, 2) at log index 8 in VMs"))
      << "one of the majority knows them";
}

}  // namespace
}  // namespace blixard::rpc
