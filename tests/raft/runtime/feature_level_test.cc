// The feature level as the owners of replicas meet it: state machines are told of it at one place
// of the log, and who belongs to another group, or is of an older version, is kept out.
#include "raft/core/feature_level.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "raft/core/message.h"
#include "raft/runtime/replica.h"
#include "tests/raft/runtime/replica_group.h"

namespace blixard::raft {
namespace {

Configuration MembersOf(ReplicaGroup& group, uint64_t id) {
  return group.replica(id).Status().node.configuration;
}

void AwaitLevel(ReplicaGroup& group, uint64_t id, const FeatureLevel& level) {
  ReplicaGroup::Await([&] { return MembersOf(group, id).feature_level == level; },
                      "the group is raised");
}

void Serve(ReplicaGroup& group, AnswerBox& box, size_t count) {
  const size_t before = box.size();
  for (size_t i = 0; i < count; ++i) {
    ReplicaGroup::Await([&] { return group.Propose(group.AwaitLeader(), "x", box).ok(); },
                        "a proposal is taken");
  }
  box.Await(before + count);
}

TEST(FeatureLevelTest, StateMachinesAreToldAtTheSameEntry) {
  uint32_t of_third = 0;
  ReplicaGroup group({.size = 3, .snapshots = true, .newest_level = [&](ReplicaId id) -> uint32_t {
                        return id == ReplicaId{3} ? of_third : 5;
                      }});
  AnswerBox box;
  for (uint64_t id : {1, 2, 3}) group.Start(id);
  group.Elect();
  AwaitLevel(group, 1, {.raft = 1, .state_machine = 0});
  Serve(group, box, 10);
  group.AwaitApplied(10);

  group.Stop(3);
  Serve(group, box, 1);  // the raise can come as soon as the third replica is back
  of_third = 4;
  group.Start(3);
  const FeatureLevel common{.raft = 1, .state_machine = 4};
  for (uint64_t id : {1, 2, 3}) AwaitLevel(group, id, common);
  Serve(group, box, 10);
  group.AwaitApplied(21);
  const JournalStateMachine::Raise raise = group.state_machine(1).last_raise();
  EXPECT_EQ(raise.level, common);
  EXPECT_GE(raise.requests, 11u);
  for (uint64_t id : {2, 3}) {
    EXPECT_EQ(group.state_machine(id).last_raise().level, common);
    EXPECT_EQ(group.state_machine(id).last_raise().requests, raise.requests);
  }

  // From a snapshot, too.
  ASSERT_TRUE(group.Request(1, {.kind = ReplicaRequest::Kind::kTakeSnapshot}).ok());
  ReplicaGroup::Await([&] { return group.snapshots(1).newest().has_value(); }, "a snapshot");
  group.Stop(1);
  group.Start(1);
  group.AwaitApplied(21);
  EXPECT_EQ(group.state_machine(1).last_raise().level, common);
}

TEST(FeatureLevelTest, AHeldGroupStaysWhereItIs) {
  ReplicaGroup group(
      {.size = 1, .configure = [](ReplicaConfig& config) { config.holds_level = true; }});
  AnswerBox box;
  group.Start(1);
  group.Elect();
  Serve(group, box, 20);
  group.Stop(1);  // several ticks later
  group.Start(1);
  group.Elect();
  Serve(group, box, 1);
  EXPECT_EQ(MembersOf(group, 1).feature_level, FeatureLevel{});
  EXPECT_EQ(MembersOf(group, 1).identity, kNoIdentity);
}

// Two groups of one with the same ids, as production and staging have them.
TEST(FeatureLevelTest, AMessageOfAnotherGroupIsRefusedWhereItArrives) {
  ReplicaGroup ours(1), theirs(1);
  for (ReplicaGroup* group : {&ours, &theirs}) {
    group->Start(1);
    group->Elect();
    AwaitLevel(*group, 1, {.raft = 1, .state_machine = 0});
  }
  const GroupIdentity identity = MembersOf(ours, 1).identity;
  const GroupIdentity other = MembersOf(theirs, 1).identity;
  EXPECT_NE(identity, other);
  Message message;
  message.cluster = ClusterId{7};
  message.from = ReplicaId{2};
  message.to = ReplicaId{1};
  message.identity = identity;
  const auto check = [&] { return ours.replica(1).CheckAddress(message); };
  ReplicaGroup::Await([&] { return check().ok(); }, "its own identity is taken");
  message.identity = other;
  EXPECT_TRUE(absl::IsInvalidArgument(check())) << check();
  message.identity = kNoIdentity;
  EXPECT_TRUE(check().ok()) << check();
}

}  // namespace
}  // namespace blixard::raft
