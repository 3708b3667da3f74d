// Preemption when the agent of host "a" cannot stop its victims.

#include <gtest/gtest.h>

#include <cstdint>

#include "absl/strings/str_cat.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

using namespace calls;

class OverdueVictimsTest : public LifecycleTest {
 protected:
  OverdueVictimsTest() {
    AddHosts("abz");
    hosts["a"].stalls_stops = true;
  }

  // Fills the node. The jobs on "a" are the preferred victims.
  void BootJobs(const char* node, uint32_t count) {
    for (uint32_t i = 0; i < count; ++i) {
      Boot(absl::StrCat(node, i), {.vcpus = 8 / count,
                                   .node = node,
                                   .priority = *node == 'a' ? -2 : -1,
                                   .preemptible = true});
    }
  }

  void LoseVms(int count, uint32_t vcpus, const char* group = "") {
    for (int i = 0; i < count; ++i)
      Boot(absl::StrCat("lost", i), {.vcpus = vcpus, .node = "z", .group = group});
    PowerOffAndFence("z");
  }

  void StopOneVictim() {
    ASSERT_FALSE(table().index().victims_by_operation.empty());
    hosts["a"].running.erase(table().index().victims_by_operation.begin()->second);
  }
};

TEST_F(OverdueVictimsTest, LostVmsChooseOneOtherVictimEach) {
  BootJobs("a", 1);
  BootJobs("b", 8);
  LoseVms(4, 1);
  Wait(290);
  EXPECT_EQ(NodeOf("lost0"), "z");
  Wait(30);
  for (const char* vm : {"lost0", "lost1", "lost2", "lost3"}) ExpectRunsOnlyOn(vm, "b");
  for (int i = 0; i < 8; ++i) EXPECT_EQ(hosts.starts(absl::StrCat("b", i)), 1);
  EXPECT_EQ(hosts["b"].running.size(), 8U);
  hosts["a"].stalls_stops = false;
  Wait(10);
  ExpectRunsOnlyOn("a0", "a");
}

TEST_F(OverdueVictimsTest, LostVmTakesAVictimThatAppearsLater) {
  BootJobs("a", 1);
  BootJobs("b", 1);
  Do(SetCordoned("b", true));
  LoseVms(1, 8);
  Wait(320);
  Do(SetCordoned("b", false));
  Wait(10);
  ExpectRunsOnlyOn("lost0", "b");
}

TEST_F(OverdueVictimsTest, RecoveryAndRequestPreferAnotherNode) {
  BootJobs("a", 2);
  BootJobs("b", 2);
  LoseVms(1, 4);
  Wait(320);
  ExpectRunsOnlyOn("lost0", "b");
  Do(Submit("db", {.vcpus = 4, .preempt = true}));
  Wait(320);
  ExpectRunsOnlyOn("db", "b");
}

// Where every stop is slow, a VM that kept changing its victims would never start.
TEST_F(OverdueVictimsTest, LostVmChangesItsVictimsOnlyOnce) {
  BootJobs("a", 2);
  BootJobs("b", 2);
  hosts["b"].stalls_stops = true;
  LoseVms(1, 4);
  Wait(320);
  const auto holds = table().index().holds_by_operation;
  Wait(1000);
  EXPECT_EQ(table().index().holds_by_operation, holds);
  hosts["b"].stalls_stops = false;
  Wait(10);
  ExpectRunsOnlyOn("lost0", "b");
}

TEST_F(OverdueVictimsTest, RequestWaitsLongerForLaterVictims) {
  BootJobs("a", 1);
  BootJobs("b", 1);
  Do(SetCordoned("z", true));
  hosts["b"].stalls_stops = true;
  Do(Submit("db", {.vcpus = 8, .preempt = true}));
  Wait(650);
  const auto holds = table().index().holds_by_operation;
  Wait(500);
  EXPECT_EQ(table().index().holds_by_operation, holds);
  hosts["b"].stalls_stops = false;
  Wait(100);
  ExpectRunsOnlyOn("db", "b");
}

TEST_F(OverdueVictimsTest, LostVmLeavesTheNodeOfADeletedVictim) {
  BootJobs("a", 2);
  BootJobs("b", 2);
  LoseVms(1, 4);
  Wait(10);
  ASSERT_EQ(table().index().victims_by_operation.size(), 1U);
  Do(Delete(table().vm(table().index().victims_by_operation.begin()->second).name()));
  Wait(310);
  ExpectRunsOnlyOn("lost0", "b");
}

TEST_F(OverdueVictimsTest, RequestLeavesTheNodeOfADeletedVictim) {
  for (const char* node : {"a", "b", "z"}) BootJobs(node, 2);
  Do(SetCordoned("z", true));
  Do(Submit("db", {.vcpus = 4, .preempt = true}));
  Wait(10);
  ASSERT_EQ(table().index().victims_by_operation.size(), 1U);
  Do(Delete(table().vm(table().index().victims_by_operation.begin()->second).name()));
  Wait(310);
  ExpectRunsOnlyOn("db", "b");
}

TEST_F(OverdueVictimsTest, RequestTriesEveryHostBeforeItReturnsToOne) {
  BootJobs("a", 2);
  BootJobs("b", 2);
  Boot("job", {.vcpus = 8, .node = "z", .preemptible = true});
  hosts["b"].stalls_stops = true;
  Do(Submit("db", {.vcpus = 4, .priority = 1, .preempt = true}));
  Wait(650);
  ExpectRunsOnlyOn("db", "z");
}

TEST_F(OverdueVictimsTest, RequestReturnsToAHostRatherThanTryANodeWithoutAnAgent) {
  AddNodes("n");
  BootJobs("a", 1);
  BootJobs("b", 1);
  Boot("job", {.vcpus = 8, .node = "n", .preemptible = true});
  Do(SetCordoned("z", true));
  hosts["b"].stalls_stops = true;
  Do(Submit("db", {.vcpus = 8, .priority = 1, .preempt = true}));
  Wait(650);
  hosts["a"].stalls_stops = false;
  Wait(10);
  ExpectRunsOnlyOn("db", "a");
}

TEST_F(OverdueVictimsTest, GangKeepsTheHostWhoseVictimStoppedLate) {
  AddHosts("c");
  for (const char* node : {"a", "b", "c", "z"}) {
    BootJobs(node, 1);
    Do(SetCordoned(node, true));
  }
  hosts["b"].stalls_stops = true;
  Do(SubmitGang({"x", "y"}, {.vcpus = 8, .wait = true, .preempt = true}));
  Wait(600);
  for (const char* node : {"a", "b"}) Do(SetCordoned(node, false));
  Wait(400);
  hosts["b"].stalls_stops = false;
  for (const char* node : {"c", "z"}) Do(SetCordoned(node, false));
  Wait(250);
  EXPECT_TRUE(NodeOf("x") == "b" || NodeOf("y") == "b");
}

TEST_F(OverdueVictimsTest, LostVmDoesNotChangeToANodeWithoutAnAgent) {
  AddNodes("n");
  BootJobs("a", 1);
  BootJobs("n", 1);
  Do(SetCordoned("b", true));
  LoseVms(1, 8);
  Wait(320);
  hosts["a"].stalls_stops = false;
  Wait(10);
  ExpectRunsOnlyOn("lost0", "a");
}

TEST_F(OverdueVictimsTest, RequestDoesNotChangeToANodeWithoutAnAgent) {
  AddNodes("n");
  BootJobs("a", 1);
  BootJobs("n", 1);
  for (const char* node : {"b", "z"}) Do(SetCordoned(node, true));
  Do(Submit("db", {.vcpus = 8, .preempt = true}));
  Wait(320);
  hosts["a"].stalls_stops = false;
  Wait(10);
  ExpectRunsOnlyOn("db", "a");
}

TEST_F(OverdueVictimsTest, GangKeepsAFreeNodeWithoutAnAgent) {
  AddNodes("n");
  BootJobs("a", 1);
  BootJobs("b", 1);
  Do(SetCordoned("z", true));
  Do(SubmitGang({"x", "y"}, {.vcpus = 8, .wait = true, .preempt = true}));
  Wait(320);
  EXPECT_TRUE(NodeOf("x") == "b" || NodeOf("y") == "b");
}

TEST_F(OverdueVictimsTest, RequestPassesOverBetterVictimsWithoutAnAgent) {
  AddNodes("n");
  BootJobs("a", 1);
  BootJobs("n", 1);
  BootJobs("b", 2);
  Do(SetCordoned("z", true));
  Do(Submit("db", {.vcpus = 8, .preempt = true}));
  Wait(320);
  ExpectRunsOnlyOn("db", "b");
}

TEST_F(OverdueVictimsTest, LostVmPassesOverBetterVictimsWithoutAnAgent) {
  AddNodes("n");
  BootJobs("a", 1);
  BootJobs("n", 1);
  BootJobs("b", 2);
  LoseVms(1, 8);
  Wait(320);
  ExpectRunsOnlyOn("lost0", "b");
}

TEST_F(OverdueVictimsTest, RequestTriesAnotherVictimOfTheOnlyAgent) {
  AddNodes("n");
  BootJobs("a", 2);
  BootJobs("n", 2);
  for (const char* node : {"b", "z"}) Do(SetCordoned(node, true));
  Do(Submit("db", {.vcpus = 4, .preempt = true}));
  Wait(10);
  const auto victims = table().index().victims_by_operation;
  Wait(310);
  EXPECT_NE(table().index().victims_by_operation, victims);
  StopOneVictim();
  Wait(10);
  EXPECT_EQ(NodeOf("db"), "a");
}

TEST_F(OverdueVictimsTest, VictimsDoNotPileUp) {
  BootJobs("a", 8);
  Do(SetCordoned("b", true));
  LoseVms(2, 1);
  Wait(1000);
  EXPECT_EQ(table().index().victims_by_operation.size(), 2U);
}

TEST_F(OverdueVictimsTest, AffinityGroupKeepsTheOnlyNodeThatFitsAllOfIt) {
  Do(AddGroup("tied", {.kind = GroupRuleKind::kTogether}));
  BootJobs("a", 1);
  Boot("job", {.vcpus = 4, .node = "b", .priority = -1, .preemptible = true});
  Boot("db", {.vcpus = 4, .node = "b"});
  LoseVms(2, 4, "tied");
  Wait(320);
  hosts["a"].stalls_stops = false;
  Wait(10);
  for (const char* vm : {"lost0", "lost1"}) ExpectRunsOnlyOn(vm, "a");
}

TEST_F(OverdueVictimsTest, LostVmUsesTheRoomOfTheVictimThatHasStopped) {
  BootJobs("a", 2);
  Do(SetCordoned("b", true));
  LoseVms(2, 4);
  Wait(10);
  StopOneVictim();
  Wait(310);
  ExpectRunsOnlyOn("lost0", "a");
  hosts["a"].stalls_stops = false;
  Wait(10);
  ExpectRunsOnlyOn("lost1", "a");
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
