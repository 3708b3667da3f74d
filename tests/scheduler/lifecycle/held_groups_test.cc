// Room that is held for lost VMs that affinity ties together.
#include <string>
#include <utility>

#include "tests/scheduler/lifecycle/held_room_fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

TEST_F(HeldRoomTest, RoomIsHeldForAStoppedVmWhileARunningOneIsTiedToIt) {
  AddHosts("ab");
  Do(calls::AddGroup("g", {.kind = GroupRuleKind::kTogether}));
  Boot("running", {.vcpus = 3, .node = "a", .group = "g"});
  AddStopped("stopped", {.vcpus = 2, .node = "a", .group = "g"});
  Silence("a");
  EXPECT_EQ(CountFitting(1), 3U);
  Do(calls::Stop("running"));
  EXPECT_EQ(CountFitting(1), 8U);
}

TEST_F(HeldRoomTest, TightPackingIncludesAVmThatIsTiedToAStoppedOne) {
  AddHosts("a", 12);
  AddHosts("b", 7);
  AddHosts("c", 5);
  Do(calls::AddGroup("g", {.kind = GroupRuleKind::kTogether}));
  Boot("urgent", {.vcpus = 2, .node = "a", .priority = 1});
  Boot("large", {.vcpus = 5, .node = "a"});
  Boot("running", {.vcpus = 4, .node = "a", .group = "g"});
  AddStopped("stopped", {.node = "a", .group = "g"});
  PowerOffAndFence("a");
  for (const char* vm : {"urgent", "large", "running", "stopped"}) EXPECT_NE(NodeOf(vm), "a") << vm;
}

TEST_F(HeldRoomTest, StoppedMemberYieldsToRunningVmsButNotToStoppedOnes) {
  AddHosts("a");
  AddHosts("b", 4);
  Do(calls::AddGroup("g", {.kind = GroupRuleKind::kTogether}));
  Boot("running", {.vcpus = 2, .node = "a", .group = "g", .priority = 1});
  AddStopped("stopped", {.vcpus = 2, .node = "a", .group = "g"});
  Boot("other", {.vcpus = 2, .node = "a", .priority = 1});
  const auto recover_copy = [&] {
    SimulatedHosts copy = hosts;
    TestCluster trial(copy, Snapshot());
    copy["a"].PowerOff();
    trial.Do(calls::Fence("a", Node("a").incarnation()));
    std::string nodes;
    for (const char* vm : {"running", "stopped", "other"})
      nodes += std::string(DescribeVm(trial.state(), vm).value().node_name.view());
    return nodes;
  };
  EXPECT_EQ(recover_copy(), "bab");
  Do(calls::Stop("other"));
  Wait(2);
  EXPECT_EQ(recover_copy(), "bba");
}

TEST_F(HeldRoomTest, NothingIsHeldForTheStoppedMemberOfAVmThatFitsNowhere) {
  AddHosts("a", 16);
  AddHosts("b", 4);
  Do(calls::AddGroup("g", {.kind = GroupRuleKind::kTogether}));
  Boot("running", {.vcpus = 6, .node = "a", .group = "g"});
  AddStopped("stopped", {.vcpus = 4, .node = "a", .group = "g"});
  Silence("a");
  EXPECT_EQ(CountFitting(1), 4U);
}

TEST_F(HeldRoomTest, StoppedMemberDoesNotPullItsGroupIntoTheRoomOfOthers) {
  AddHosts("a", 12);
  AddHosts("bc", 6);
  AddHosts("d", 3);
  Do(calls::AddGroup("g", {.kind = GroupRuleKind::kTogether}));
  Boot("running", {.vcpus = 3, .node = "a", .group = "g", .priority = 1});
  AddStopped("stopped", {.node = "a", .group = "g"});
  Boot("one", {.vcpus = 4, .node = "a", .priority = 1});
  Boot("two", {.vcpus = 4, .node = "a"});
  PowerOffAndFence("a");
  for (const char* vm : {"running", "one", "two"}) EXPECT_NE(NodeOf(vm), "a") << vm;
}

TEST_F(HeldRoomTest, MemberOfLowPriorityYieldsToAHigherOneOutsideItsGroup) {
  AddHosts("a", 16);
  AddHosts("b", 6);
  Do(calls::AddGroup("g", {.kind = GroupRuleKind::kTogether}));
  Boot("high", {.vcpus = 2, .node = "a", .group = "g", .priority = 5});
  Boot("middle", {.vcpus = 4, .node = "a", .priority = 3});
  Boot("low", {.vcpus = 4, .node = "a", .group = "g"});
  PowerOffAndFence("a");
  EXPECT_EQ(NodeOf("high") + NodeOf("middle") + NodeOf("low"), "bba");
}

TEST_F(HeldRoomTest, StoppedMemberYieldsAlsoIfTheVmsAreTooManyToSearch) {
  constexpr uint32_t kVms = 260;
  AddHosts("a", kVms + 10);
  AddHosts("b", kVms + 2);
  Do(calls::AddGroup("g", {.kind = GroupRuleKind::kTogether}));
  Boot("running", {.vcpus = 2, .node = "a", .group = "g"});
  AddStopped("stopped", {.vcpus = 8, .node = "a", .group = "g"});
  for (uint32_t i = 0; i < kVms; ++i) Do(calls::Submit("v" + std::to_string(i), {.node = "a"}));
  Wait(5);
  PowerOffAndFence("a");
  Wait(300);
  EXPECT_EQ(NodeOf("stopped"), "a");
  EXPECT_EQ(UsedVcpus("a"), 8U);
}

TEST_F(HeldRoomTest, StoppedMemberOfAnUnfencedNodeGoesToItsHeldRoom) {
  for (const auto& [node, vcpus] :
       {std::pair<std::string, uint32_t>{"a1", 16}, {"a2", 16}, {"b1", 8}, {"b2", 3}, {"c1", 7}}) {
    Do(calls::AddNode({.name = node, .capacity = Size(vcpus), .labels = {{"rack", {node[0]}}}}));
    hosts[node] = {};
  }
  Wait(2);
  Do(calls::AddGroup("g", {.kind = GroupRuleKind::kTogether, .key = "rack"}));
  Boot("running", {.vcpus = 4, .node = "a1", .group = "g"});
  AddStopped("stopped", {.node = "a2", .group = "g", .priority = 1});
  AddStopped("other", {.node = "a1", .priority = 1});
  Boot("one", {.vcpus = 4, .node = "a2"});
  Boot("two", {.vcpus = 4, .node = "a1"});
  for (const char* node : {"a1", "a2"}) hosts[node].PowerOff();
  Wait(kLease + 5);
  for (const char* node : {"a1", "a2"}) PowerOffAndFence(node);
  EXPECT_EQ(UsedVcpus("a1") + UsedVcpus("a2"), 0U);
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
