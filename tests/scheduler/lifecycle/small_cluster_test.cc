// Drains, recoveries and maintenance on a few nearly full hosts.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "scheduler/operations/failover.h"
#include "scheduler/replicated/leader/sandbox.h"
#include "tests/scheduler/lifecycle/fixture.h"
#include "tests/scheduler/lifecycle/rollout_fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

class SmallClusterTest : public LifecycleTest {
 protected:
  using Settings = stored::Settings;

  void Add(const std::string& vm, Wish wish) {
    wish.template_name = "t";
    Boot(vm, wish);
  }
  void AddStopped(const std::string& vm, const Wish& wish) {
    Add(vm, wish);
    Do(calls::Stop(vm));
    Wait(3);
  }
  // Node "a" has three running VMs with 6 vCPUs in all, and a stopped one with 1.
  void FillForDrain(uint32_t free_vcpus) {
    Do(calls::Configure([](Settings& all) { all.set_migrations_per_node(1); }));
    AddHostsWithTemplate("ab");
    Do(calls::AddGroup("g", {.kind = GroupRuleKind::kApart, .required = false}));
    Add("other", {.vcpus = 8 - free_vcpus, .node = "b"});
    for (const char* vm : {"x", "y", "z"}) Add(vm, {.vcpus = 2, .node = "a", .group = "g"});
    AddStopped("old", {.node = "a", .priority = 9});
  }
  // "x" has 4 vCPUs, and is leaving the cordoned node "b". Nodes "a" and "d" have a stopped VM.
  void MigrateToA(uint32_t free_vcpus_on_c,
                  const GroupRule& rule = {.kind = GroupRuleKind::kApart, .required = false}) {
    AddHostsWithTemplate("abcd");
    Do(calls::AddGroup("g", rule));
    Add("other", {.vcpus = 8 - free_vcpus_on_c, .node = "c"});
    Add("x", {.vcpus = 4, .node = "b", .group = "g"});
    for (const std::string node : {"a", "d"}) AddStopped("old-" + node, {.node = node});
    Do(calls::SetCordoned("b", true));
    Do(calls::Migrate("x", "a"));
    while (Status("x").observed != stored::VM_MIGRATING) Wait(1);
  }
  void ExpectRunningVmsMoved(uint64_t drain) {
    Wait(60);
    for (const char* vm : {"x", "y", "z"}) ExpectRunsOnlyOn(vm, "b");
    EXPECT_EQ(Op(drain).state(), stored::Operation::SUCCEEDED) << Op(drain).reason();
  }
  // All free room is on the node of the lost VM's twin.
  uint64_t LoseTwin(Settings::BalancerMode mode, const Wish& blocker = {}) {
    Do(calls::Configure([&](Settings& all) { all.set_balancer_mode(mode); }));
    AddHostsWithTemplate("abc");
    Do(calls::AddGroup("dns", {.kind = GroupRuleKind::kApart}));
    Add("dns-1", {.node = "a", .group = "dns"});
    Add("dns-2", {.node = "b", .group = "dns"});
    for (const char* vm : {"x", "y"})
      Add(vm, {.vcpus = 4, .node = "c", .group = blocker.group, .pinned = blocker.pinned});
    const uint64_t id = PowerOffAndFence("a");
    Wait(40);
    return id;
  }
  // "large" fits "b" or "c" only after a migration between them.
  void ScatterRoom() {
    Do(calls::Configure([](Settings& all) { all.set_balancer_mode(Settings::APPLY); }));
    AddHostsWithTemplate("bcd");
    Add("large", {.vcpus = 4, .node = "d"});
    for (const std::string node : {"b", "c"}) {
      Add(node + "-x", {.vcpus = 2, .node = node});
      Add(node + "-y", {.vcpus = 3, .node = node});
    }
  }
  DomainLoss PredictLossOfA() {
    Sandbox sandbox(planner());
    return PlanFailover(
               sandbox.engine(), sandbox.ListResidents(Sandbox::Purpose::kFailover), "",
               [] { return false; }, [&](uint64_t vm) { last_resorts_.push_back(vm); })
        .value()
        .at(0);
  }

  std::vector<uint64_t> last_resorts_;
};

TEST_F(SmallClusterTest, CapacityCheckFindsThePackingOfTheRecovery) {
  AddHosts("a", 13);
  Boot("large", {.vcpus = 4});
  for (const char* vm : {"x", "y", "z"}) Boot(vm, {.vcpus = 3});
  AddHosts("b", 7);
  AddHosts("c", 6);
  EXPECT_TRUE(PredictLossOfA().is_absorbed());
  EXPECT_EQ(Op(PowerOffAndFence("a")).state(), stored::Operation::SUCCEEDED);
}

TEST_F(SmallClusterTest, RecoveryFindsThePackingOfTheCapacityCheckForTiedVms) {
  Do(calls::Configure([](Settings& all) { all.set_default_policy(Settings::MOST_AVAILABLE); }));
  Do(calls::AddGroup("tied", {.kind = GroupRuleKind::kTogether}));
  AddHosts("a", 9);
  Boot("first", {.vcpus = 4, .priority = 1});
  Boot("x", {.vcpus = 4, .group = "tied"});
  Boot("y", {.group = "tied"});
  AddHosts("b", 5);
  AddHosts("c", 4);
  EXPECT_TRUE(PredictLossOfA().is_absorbed());
  EXPECT_EQ(Op(PowerOffAndFence("a")).state(), stored::Operation::SUCCEEDED);
}

TEST_F(SmallClusterTest, StoppedVmLeavesTheRoomOfRunningOnes) {
  FillForDrain(6);
  const Call drain = calls::Drain("a", stored::EVICTION_STOP);
  for (const Prediction::Effect& effect : DryRun(drain).effects)
    EXPECT_TRUE(effect.kind != Prediction::Effect::Kind::kStop || effect.vm == "old") << effect.vm;
  ExpectRunningVmsMoved(Do(drain));
  EXPECT_EQ(NodeOf("old"), "a");
}

TEST_F(SmallClusterTest, StoppedVmMovesAtOnceIfThereIsRoomForBoth) {
  FillForDrain(7);
  Add("pinned", {.node = "a", .pinned = true});
  Do(calls::SetBudget("g", 0));
  Do(calls::Drain("a"));
  EXPECT_EQ(NodeOf("old"), "b");
}

TEST_F(SmallClusterTest, PinnedVmDoesNotGiveTheRoomToAStoppedOne) {
  FillForDrain(6);
  Add("pinned", {.node = "a", .pinned = true});
  const uint64_t id = Do(calls::Drain("a"));
  Wait(60);
  ExpectBlocked(id, "pinned", "pinned");
  for (const char* vm : {"x", "y", "z"}) ExpectRunsOnlyOn(vm, "b");
}

TEST_F(SmallClusterTest, BlockedDrainHoldsRoomOnlyAgainstStoppedVms) {
  FillForDrain(6);
  Do(calls::SetBudget("g", 0));
  const uint64_t id = Do(calls::Drain("a"));
  Wait(10);
  Elect();
  Wait(10);
  ExpectBlocked(id, "x", "budget");
  EXPECT_EQ(NodeOf("old"), "a");
  EXPECT_EQ(DryRun(calls::Submit("new", {.vcpus = 6})).code, OutcomeCode::kOk);
  Do(calls::SetBudget("g", 1));
  ExpectRunningVmsMoved(Do(calls::Drain("a", stored::EVICTION_STOP)));
}

TEST_F(SmallClusterTest, StoppedVmsLeaveTheRoomOfAnArrivingOne) {
  MigrateToA(4);
  Do(calls::SetCordoned("d", true));
  const uint64_t id = Do(calls::Drain("a", stored::EVICTION_STOP));
  Do(calls::Drain("d", stored::EVICTION_STOP));
  Wait(60);
  ExpectRunsOnlyOn("x", "c");
  EXPECT_EQ(Op(id).state(), stored::Operation::SUCCEEDED) << Op(id).reason();
}

TEST_F(SmallClusterTest, RoomIsHeldForAnArrivingVmWithAffinity) {
  MigrateToA(4, {.kind = GroupRuleKind::kTogether});
  Do(calls::SetCordoned("d", true));
  Do(calls::Drain("a", stored::EVICTION_STOP));
  Wait(60);
  ExpectRunsOnlyOn("x", "c");
}

TEST_F(SmallClusterTest, ArrivedVmKeepsItsRoomWhileItWaitsForABudget) {
  MigrateToA(4);
  Do(calls::SetBudget("g", 0));
  Do(calls::Drain("a", stored::EVICTION_STOP));
  Do(calls::SetCordoned("d", true));
  Wait(30);
  Do(calls::SetBudget("g", 1));
  Wait(30);
  ExpectRunsOnlyOn("x", "c");
}

TEST_F(SmallClusterTest, StoppedVmMovesAtOnceIfThereIsRoomForAnArrivingOneToo) {
  MigrateToA(5);
  Do(calls::SetCordoned("d", true));
  Do(calls::Drain("a"));
  EXPECT_EQ(NodeOf("old-a"), "c");
}

TEST_F(SmallClusterTest, AbortedArrivalHoldsNoRoom) {
  MigrateToA(4);
  Do(calls::SetCordoned("d", true));
  Do(calls::Drain("a"));
  ASSERT_EQ(NodeOf("old-a"), "a");
  hosts["b"].stalls_transfers = true;
  Do(calls::Abort("x"));
  Wait(10);
  ExpectRunsOnlyOn("x", "b");
  EXPECT_EQ(NodeOf("old-a"), "c");
}

TEST_F(SmallClusterTest, RestoreFollowsMovedGuestsBeforeItRecoversLostOnes) {
  AddHostsWithTemplate("abd");
  for (const std::string node : {"a", "b"}) Add(node + "-x", {.vcpus = 2, .node = node});
  Add("moved", {.vcpus = 4, .node = "a"});
  Add("urgent", {.vcpus = 6, .node = "d", .priority = 1});
  Add("small", {.vcpus = 2, .node = "d"});
  const std::string backup = Snapshot();
  Do(calls::Migrate("moved", "b"));
  Wait(10);
  hosts["d"].PowerOff();
  RestoreBackup(backup);
  Wait(10);
  PowerOffAndFence("d");
  Wait(10);
  ExpectRunsOnlyOn("urgent", "a");
  ExpectRunsOnlyOn("small", "b");
}

TEST_F(SmallClusterTest, StoppedVmDoesNotWaitForTheNextDrainOfItsRollout) {
  AddHostsWithTemplate("ab");
  AddStopped("old", {.vcpus = 4, .node = "a"});
  Add("x", {.vcpus = 4, .node = "b"});
  const uint64_t id = Do(calls::Maintain());
  Wait(200);
  EXPECT_EQ(Op(id).state(), stored::Operation::SUCCEEDED) << Op(id).reason();
}

TEST_F(SmallClusterTest, DefaultPolicyAlsoScoresRecoveries) {
  AddHosts("abc");
  Boot("x", {.node = "a"});
  Boot("y", {.node = "b"});
  EXPECT_EQ(DryRun(calls::Migrate("x")).effects.at(0).target, "b");
  Do(calls::Configure([](Settings& all) { all.set_default_policy(Settings::MOST_AVAILABLE); }));
  PowerOffAndFence("a");
  EXPECT_EQ(NodeOf("x"), "c");
}

TEST_F(SmallClusterTest, BalancerMakesRoomForABlockedRecovery) {
  LoseTwin(Settings::APPLY);
  ExpectRunsOnlyOn("dns-1", "c");
  Wait(700);
  EXPECT_EQ(hosts.transfers(), 1U);
}

TEST_F(SmallClusterTest, StoppedVmsLeaveTheRoomThatTheBalancerNeeds) {
  ScatterRoom();
  for (const char* vm : {"old-1", "old-2", "old-3"}) AddStopped(vm, {.node = "d"});
  const uint64_t id = PowerOffAndFence("d");
  Wait(40);
  EXPECT_EQ(Status("large").observed, stored::VM_RUNNING);
  EXPECT_EQ(Op(id).done(), 3U);
}

TEST_F(SmallClusterTest, BalancerMakesRoomWhileAMaintenanceAwaitsItsConfirmation) {
  ScatterRoom();
  AddHostsWithTemplate("a");
  Do(calls::Maintain({.runs_command = false}));
  Wait(10);
  ASSERT_TRUE(Node("a").in_maintenance());
  PowerOffAndFence("d");
  Wait(40);
  EXPECT_EQ(Status("large").observed, stored::VM_RUNNING);
}

TEST_F(SmallClusterTest, BalancerOnlyRecommendsRoomInThatMode) {
  ExpectBlocked(LoseTwin(Settings::RECOMMEND), "dns-1",
                "run blixardctl rebalance --goal load --apply");
  EXPECT_THAT(automation().balancer().status().plan->steps.at(0).reason,
              testing::HasSubstr(R"(recovery of VM "dns-1")"));
  EXPECT_EQ(hosts.transfers(), 0U);
}

TEST_F(SmallClusterTest, BalancerMovesNoPinnedVmForRoom) {
  EXPECT_TRUE(Op(LoseTwin(Settings::APPLY, {.pinned = true})).blocked());
  EXPECT_EQ(hosts.transfers(), 0U);
}

TEST_F(SmallClusterTest, BalancerBreaksNoBudgetForRoom) {
  Do(calls::AddGroup("g", {.kind = GroupRuleKind::kTogether, .required = false}));
  Do(calls::SetBudget("g", 0));
  EXPECT_TRUE(Op(LoseTwin(Settings::APPLY, {.group = "g"})).blocked());
  EXPECT_EQ(hosts.transfers(), 0U);
}

TEST_F(SmallClusterTest, VmWithATemplatePrefersANodeWithAnAgent) {
  AddNodes("z", 2);  // the tightest fit
  AddHostsWithTemplate("ab");
  EXPECT_EQ(DryRun(calls::Submit("plain", {.vcpus = 2})).effects.at(0).target, "z");
  Add("x", {.vcpus = 2});
  ExpectRunsOnlyOn("x", "a");
  EXPECT_EQ(DryRun(calls::Migrate("x", "z")).effects.at(0).target, "z");
  PowerOffAndFence("a");
  Wait(3);
  ExpectRunsOnlyOn("x", "b");
}

TEST_F(SmallClusterTest, NodeWithoutAnAgentIsTheLastResortOfARecoveryButNotOfADrain) {
  AddNodes("z");
  AddHostsWithTemplate("a");
  Add("x", {});
  EXPECT_TRUE(PredictLossOfA().is_absorbed());
  EXPECT_THAT(last_resorts_, testing::ElementsAre(VmIdOf("x")));
  ExpectBlocked(Do(calls::Drain("a")), "x", "no agent");
  PowerOffAndFence("a");
  EXPECT_EQ(NodeOf("x"), "z");
  EXPECT_THAT(Status("x").message, testing::HasSubstr("its node has no agent"));
}

TEST_F(SmallClusterTest, DrainIsBlockedByARestartOnANodeWithoutAnAgent) {
  AddNodes("z");
  AddHostsWithTemplate("a");
  Add("x", {.eviction = stored::EVICTION_RESTART});
  AddStopped("old", {});
  const uint64_t id = Do(calls::Drain("a", stored::EVICTION_STOP));
  Wait(10);
  ExpectBlocked(id, "x", "has not started");
  Do(calls::Confirm("x"));
  Wait(2);
  EXPECT_EQ(Op(id).state(), stored::Operation::SUCCEEDED);
  EXPECT_EQ(NodeOf("old"), "a");
}

TEST_F(SmallClusterTest, RecoveryWaitsForHeldRoomInsteadOfTakingTheLastResort) {
  Do(calls::Configure([](Settings& all) { all.set_mass_failure_percent(100); }));
  AddNodes("z");
  AddHostsWithTemplate("abc");
  Add("x", {.vcpus = 8, .node = "a"});
  Add("urgent", {.vcpus = 8, .node = "b", .priority = 1});
  hosts["b"].is_connected = false;
  Wait(kLease + 5);
  PowerOffAndFence("a");
  hosts["b"].Repair();
  Wait(10);
  ExpectRunsOnlyOn("x", "c");
}

TEST_F(SmallClusterTest, FailingVmStaysWithTheAgents) {
  AddNodes("z");
  AddHostsWithTemplate("ab");
  hosts["a"].fails_starts = hosts["b"].fails_starts = true;
  Add("x", {});
  Wait(3000);
  EXPECT_NE(NodeOf("x"), "z");
}

TEST_F(SmallClusterTest, ReserveIsBlamedBeforeHeldRoom) {
  AddHosts("ab");
  Boot("lost", {.vcpus = 8, .node = "a"});
  Do(calls::SetFailoverReserve(50));
  hosts["a"].PowerOff();
  Wait(kLease + 5);
  ExpectRefused(calls::Submit("new"), OutcomeCode::kNoFit, "failover reserve");
}

TEST_F(SmallClusterTest, ResetOfAHostGivesItsVmsEvents) {
  hosts.Install("a", "t");  // before it joins, so that it reports its boot ID
  AddHosts("a");
  Add("x", {});
  hosts["a"].PowerOff();
  hosts["a"].Repair();
  Wait(10);
  std::vector<stored::Event::Kind> kinds;
  table().records().Scan(RecordKind::kEvent, 0, [&](const stored::Record& record) {
    if (record.event().vm() == "x") kinds.push_back(record.event().kind());
    return true;
  });
  EXPECT_THAT(kinds, testing::ElementsAre(stored::Event::STARTED, stored::Event::FAILED,
                                          stored::Event::STARTED));
}

using SmallRolloutTest = RolloutSafetyTest;

TEST_F(SmallRolloutTest, DryRunNamesTheWaitForAReplica) {
  EXPECT_EQ(Preview({}).state(), stored::Operation::SUCCEEDED);
  automation().replicas.at(1).is_reachable = false;
  const stored::Operation predicted = Preview({});
  EXPECT_TRUE(predicted.blocked());
  const uint64_t id = Do(calls::Maintain());
  Wait(60);
  ExpectBlocked(id, "", "is unreachable");
  EXPECT_EQ(Op(id).reason(), predicted.reason());
}

TEST_F(SmallClusterTest, MaintenanceTakesAFailedNodeLast) {
  AddHosts("abc");
  PowerOffAndFence("a");
  const uint64_t id = Do(calls::Maintain());
  Wait(200);
  EXPECT_THAT(hosts.maintained(), testing::ElementsAre("b", "c"));
  ExpectBlocked(id, "", "--nodes '!skip' --skip-finished");
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
