// Groups with required affinity whose host dies, or cannot start them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <initializer_list>
#include <string>

#include "absl/strings/str_cat.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

class AffinityRecoveryTest : public LifecycleTest {
 protected:
  AffinityRecoveryTest() { Do(calls::AddGroup("shop", {.kind = GroupRuleKind::kTogether})); }

  void Add(const std::string& vm, Wish wish) {
    wish.template_name = "t";
    Boot(vm, wish);
  }
  void AddMember(const std::string& vm, uint32_t vcpus, int32_t priority = 0) {
    Add(vm, {.vcpus = vcpus, .node = "a", .group = "shop", .priority = priority});
  }
  void AddOthers(const std::string& node, std::initializer_list<uint32_t> sizes) {
    for (const uint32_t vcpus : sizes)
      Add(absl::StrCat("other", others_++), {.vcpus = vcpus, .node = node});
  }
  // The first letter of a node's name is its rack.
  void AddRackNode(const std::string& node) {
    Do(calls::AddNode({.name = node, .capacity = Size(8), .labels = {{"rack", {node[0]}}}}));
  }
  void AddRackHosts(std::initializer_list<const char*> nodes) {
    Do(calls::AddGroup("rack", {.kind = GroupRuleKind::kTogether, .key = "rack"}));
    for (const char* node : nodes) {
      AddRackNode(node);
      hosts[node] = {};
      hosts.Install(node, "t");
    }
    Wait(4);
  }
  void StopAndWait(const std::string& vm) {
    Do(calls::Stop(vm));
    Wait(3);
  }

 private:
  int others_ = 0;
};

class RoomForAffinityTest : public AffinityRecoveryTest {
 protected:
  RoomForAffinityTest() { SetBalancer(stored::Settings::APPLY); }

  void SetBalancer(stored::Settings::BalancerMode mode) {
    Do(calls::Configure([&](stored::Settings& all) { all.set_balancer_mode(mode); }));
  }
  // Only "b" fits "db", and "app" fits beside it after one migration.
  void AddShop() {
    AddHostsWithTemplate("bc");
    AddMember("db", 4, /*priority=*/2);
    AddMember("app", 2);
    AddOthers("b", {1, 2});
    AddOthers("c", {5});
  }
  uint64_t Lose(const std::string& node) {
    const uint64_t id = PowerOffAndFence(node);
    Wait(100);
    return id;
  }
};

TEST_F(RoomForAffinityTest, LostMemberGetsRoomBesideTheRunningOne) {
  AddHostsWithTemplate("a");
  AddShop();
  EXPECT_EQ(Op(Lose("a")).state(), stored::Operation::SUCCEEDED);
  for (const char* vm : {"db", "app"}) ExpectRunsOnlyOn(vm, "b");
  Wait(700);
  EXPECT_EQ(hosts.transfers(), 1U);
}

TEST_F(RoomForAffinityTest, BlockerNamesTheMemberThatIsDown) {
  SetBalancer(stored::Settings::OFF);
  AddHostsWithTemplate("a");
  AddShop();
  const uint64_t id = Lose("a");
  ExpectRunsOnlyOn("db", "b");
  ExpectBlocked(id, "app", R"(no node fits its affinity to VM "db", which cannot move: no other)");
}

TEST_F(RoomForAffinityTest, GroupGetsRoomIfNoMemberFits) {
  AddHostsWithTemplate("abcd");
  for (const char* vm : {"db", "app"}) AddMember(vm, 4);
  for (const char* node : {"b", "c", "d"}) AddOthers(node, {2, 3});
  EXPECT_EQ(Op(Lose("a")).state(), stored::Operation::SUCCEEDED);
  for (const char* vm : {"db", "app"}) ExpectRunsOnlyOn(vm, NodeOf("db"));
  EXPECT_EQ(hosts.transfers(), 2U);
}

TEST_F(RoomForAffinityTest, StoppedMemberNeitherHoldsItsGroupBackNorGetsRoom) {
  AddHostsWithTemplate("a");
  AddMember("old", 2, /*priority=*/9);
  StopAndWait("old");
  AddShop();
  Lose("a");
  for (const char* vm : {"db", "app"}) ExpectRunsOnlyOn(vm, "b");
  EXPECT_EQ(NodeOf("old"), "a");
  EXPECT_EQ(hosts.transfers(), 1U);
}

TEST_F(RoomForAffinityTest, MemberThatCannotFitDoesNotHoldBackLessUrgentOnes) {
  AddHosts("a", 16);
  hosts.Install("a", "t");
  AddShop();
  AddMember("huge", 7, /*priority=*/1);
  EXPECT_EQ(Op(Lose("a")).blocked_vm(), "huge");
  for (const char* vm : {"db", "app"}) ExpectRunsOnlyOn(vm, "b");
}

TEST_F(RoomForAffinityTest, AnotherGroupMakesWay) {
  AddHostsWithTemplate("abc");
  Do(calls::AddGroup("blog", {.kind = GroupRuleKind::kTogether}));
  AddMember("db", 4, /*priority=*/1);
  AddMember("app", 2);
  Add("x", {.vcpus = 2, .node = "b", .group = "blog"});
  Add("y", {.node = "b", .group = "blog"});
  AddOthers("c", {5});
  Lose("a");
  for (const char* vm : {"db", "app"}) ExpectRunsOnlyOn(vm, "b");
  for (const char* vm : {"x", "y"}) ExpectRunsOnlyOn(vm, "c");
}

TEST_F(RoomForAffinityTest, RoomIsMadeInTheRackOfTheGroup) {
  AddRackHosts({"a1", "b1", "b2", "c1"});
  Add("db", {.vcpus = 4, .node = "a1", .group = "rack", .priority = 1});
  Add("app", {.vcpus = 3, .node = "a1", .group = "rack"});
  AddOthers("b1", {4});
  AddOthers("b2", {1, 5});
  AddOthers("c1", {5});
  Lose("a1");
  ExpectRunsOnlyOn("db", "b1");
  ExpectRunsOnlyOn("app", "b2");
}

TEST_F(RoomForAffinityTest, NoVmMovesForAGroupThatIsPinnedToItsDeadHost) {
  AddHostsWithTemplate("abc");
  AddMember("db", 4);
  Add("pinned", {.node = "a", .group = "shop", .pinned = true});
  for (const char* node : {"b", "c"}) AddOthers(node, {2, 3});
  EXPECT_TRUE(Op(Lose("a")).blocked());
  EXPECT_EQ(hosts.transfers(), 0U);
}

// The balancer makes no room for a drain.
TEST_F(RoomForAffinityTest, DrainAndMaintenanceNameTheCommandThatGathersRoom) {
  AddHostsWithTemplate("a");
  AddShop();
  const uint64_t maintenance = Do(calls::Maintain());
  Wait(10);
  EXPECT_EQ(Op(maintenance).state(), stored::Operation::FAILED);
  EXPECT_THAT(Op(maintenance).reason(), testing::HasSubstr("rebalance --goal defragment --apply"));
  EXPECT_THAT(Op(Do(calls::Drain("a"))).reason(), testing::HasSubstr("--goal defragment"));
  for (const char* node : {"b", "c"}) Do(calls::SetCordoned(node, true));
  const uint64_t drain = Do(calls::Drain("b"));
  EXPECT_TRUE(Op(drain).blocked());
  EXPECT_THAT(Op(drain).reason(), testing::Not(testing::HasSubstr("defragment")));
}

class FailedStartsOfAffinityTest : public AffinityRecoveryTest {
 protected:
  static constexpr int kManyStartsSeconds = 400;

  void AddPair() {
    AddHostsWithTemplate("abc");
    for (const char* vm : {"db", "app"}) AddMember(vm, 2);
  }
  // The guest crashes, and its host starts no guest from now on.
  void Break(const char* vm) {
    Host& host = hosts[NodeOf(vm)];
    host.fails_starts = true;
    host.running.erase(VmIdOf(vm));
  }
  void ExpectDbStays() {
    const std::string node = NodeOf("db");
    const std::string other = NodeOf("app");
    Break("db");
    Wait(kManyStartsSeconds);
    EXPECT_GT(hosts.starts("db"), 4);
    EXPECT_EQ(NodeOf("db"), node);
    EXPECT_EQ(NodeOf("app"), other);
  }
  void ExpectDbLeaves() {
    Wait(3 * kManyStartsSeconds);
    EXPECT_NE(NodeOf("db"), "a");
    ExpectRunsOnlyOn("db", NodeOf("app"));
  }
};

TEST_F(FailedStartsOfAffinityTest, GroupLeavesAHostThatCannotStartIt) {
  AddPair();
  Break("db");
  Break("app");
  ExpectDbLeaves();
  ExpectRunsOnlyOn("app", NodeOf("db"));
}

TEST_F(FailedStartsOfAffinityTest, GroupTriesEveryHostInTurn) {
  AddPair();
  hosts["b"].fails_starts = true;
  Break("db");
  Break("app");
  Wait(4 * kManyStartsSeconds);
  for (const char* vm : {"db", "app"}) ExpectRunsOnlyOn(vm, "c");
}

TEST_F(FailedStartsOfAffinityTest, RunningMemberKeepsTheGroupInPlaceUntilItIsStopped) {
  AddPair();
  ExpectDbStays();
  ExpectRunsOnlyOn("app", "a");
  StopAndWait("app");
  ExpectDbLeaves();
  EXPECT_EQ(Status("app").observed, stored::VM_STOPPED);
  EXPECT_EQ(hosts.starts("app"), 1);
}

TEST_F(FailedStartsOfAffinityTest, MemberThatIsStillStoppingKeepsTheGroupInPlace) {
  AddPair();
  hosts["a"].stalls_stops = true;
  StopAndWait("app");
  ExpectDbStays();
}

TEST_F(FailedStartsOfAffinityTest, BlockedMemberKeepsTheGroupInPlace) {
  AddPair();
  hosts["a"].details[VmIdOf("app")].mutable_status()->set_changed_disks("vda");
  StopAndWait("app");
  ASSERT_TRUE(IsBlocked(table().vm(VmIdOf("app"))));
  ExpectDbStays();
}

TEST_F(FailedStartsOfAffinityTest, MemberWithACopyElsewhereKeepsTheGroupInPlace) {
  AddPair();
  StopAndWait("app");
  hosts["c"].claimed_vm = VmIdOf("app");
  ExpectDbStays();
  hosts["c"].claimed_vm = 0;
  ExpectDbLeaves();
}

TEST_F(FailedStartsOfAffinityTest, UnconfirmedMemberKeepsTheGroupInPlace) {
  AddPair();
  const std::string backup = Snapshot();
  StopAndWait("app");
  RestoreAndHold(backup);
  Wait(kLease);
  ASSERT_TRUE(IsUnconfirmed(table().vm(VmIdOf("app"))));
  ExpectDbStays();
}

TEST_F(FailedStartsOfAffinityTest, MemberWithoutAnAgentKeepsTheGroupInPlace) {
  AddRackHosts({"a1", "b1"});
  AddRackNode("a2");
  Add("db", {.node = "a1", .group = "rack"});
  Boot("app", {.vcpus = 8, .node = "a2", .group = "rack"});
  Do(calls::Stop("app"));
  Do(calls::Confirm("app"));
  AddRackNode("b2");
  ExpectDbStays();
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
