// The order in which waiting work gets capacity, migration slots and the rate limit, and what wakes
// it.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "scheduler/replicated/format/request.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

using namespace calls;
using enum OutcomeCode;
using stored::Operation;
using RankingTest = LifecycleTest;

TEST_F(RankingTest, RecoveryRanksTheVmsOfAllNodesTogether) {
  AddNodes("abc");
  Do(Submit("low", {.vcpus = 8, .node = "a", .priority = -10}));
  Do(Submit("stopped", {.vcpus = 8, .node = "b", .priority = 2000}));
  Do(Stop("stopped"));
  Do(Submit("high", {.vcpus = 8, .node = "c", .priority = 1000}));
  for (const char* node : {"a", "b", "c"}) Do(SetCordoned(node, true));
  for (const char* node : {"a", "b", "c"}) Do(Fence(node, 0));
  std::string node = "d";
  for (const char* next : {"high", "low", "stopped"}) {
    AddNodes(node);
    EXPECT_EQ(NodeOf(next), node);
    ++node[0];
  }
}

TEST_F(RankingTest, RateLimitGoesToTheHighestPriority) {
  Do(Configure([](stored::Settings& settings) { settings.set_recoveries_per_minute(1); }));
  AddNodes("abc");
  for (const char* vm : {"u", "v", "w"}) Do(Submit(vm, {.node = "a", .priority = -10}));
  Do(Submit("db", {.node = "b", .priority = 1000}));
  Do(SetCordoned("b", true));
  Do(Fence("a", 0));
  Do(Fence("b", 0));
  Wait(61);
  EXPECT_EQ(NodeOf("db"), "c");
  EXPECT_EQ(UsedVcpus("c"), 2U);
}

TEST_F(RankingTest, RateLimitGoesToTheLargestVmOfOnePriority) {
  Do(Configure([](stored::Settings& settings) { settings.set_recoveries_per_minute(1); }));
  AddNodes("ab");
  Do(Submit("small", {.vcpus = 1, .node = "a"}));
  Do(Submit("large", {.vcpus = 4, .node = "a"}));
  Do(Submit("medium", {.vcpus = 2, .node = "a"}));
  Do(Fence("a", 0));
  for (const char* next : {"large", "medium", "small"}) {
    EXPECT_EQ(NodeOf(next), "b");
    Wait(61);
  }
}

TEST_F(RankingTest, CapacityGoesToRecoveryThenDrainThenQueue) {
  AddNodes("ab");
  Do(Submit("drained", {.vcpus = 8, .node = "a", .priority = 1}));
  Do(Submit("lost", {.vcpus = 8, .node = "b"}));
  Do(Submit("pending", {.vcpus = 8, .priority = 2, .wait = true}));
  Do(Drain("a"));
  Do(Fence("b", 0));
  AddNodes("c");
  EXPECT_EQ(NodeOf("lost"), "c");
  AddNodes("d");
  EXPECT_EQ(Status("drained").target, "d");
  AddNodes("e");
  EXPECT_EQ(NodeOf("pending"), "e");
}

TEST_F(RankingTest, MigrationSlotGoesToTheHighestPriorityOfAllDrains) {
  Do(Configure([](stored::Settings& settings) { settings.set_migrations_per_cluster(1); }));
  AddNodes("abc");
  for (const char* vm : {"u", "v"}) Do(Submit(vm, {.node = "a"}));
  Do(Submit("db", {.node = "b", .priority = 1}));
  Do(SetCordoned("b", true));
  Do(Drain("a"));
  Do(Drain("b"));
  Do(Confirm("u"));
  EXPECT_EQ(Status("db").observed, stored::VM_MIGRATING);
  EXPECT_EQ(Status("v").observed, stored::VM_RUNNING);
}

TEST_F(RankingTest, NewRequestsDoNotOvertakeTheQueue) {
  AddNodes("a");
  Do(Place("old", {.vcpus = 8}));
  Do(Submit("high", {.vcpus = 8, .priority = 1, .wait = true}));
  Do(Delete("old"));
  EXPECT_EQ(Try(Place("plain", {.vcpus = 8})).code, kNoFit);
  Do(Submit("low", {.vcpus = 8, .priority = -1, .wait = true}));
  Wait(1);
  EXPECT_EQ(NodeOf("high"), "a");
}

TEST_F(RankingTest, CapacityIsWithheldWhileALongQueueIsServed) {
  constexpr uint32_t kPending = 600;  // more than one decision places
  for (uint32_t i = 0; i < kPending; ++i) Do(Submit(absl::StrCat("v", i), {.wait = true}));
  AddNodes("a", kPending);
  ASSERT_LT(UsedVcpus("a"), kPending - 1);
  ExpectRefused({.op = RequestOp::kCreateVm, .name = "plain", .resources = Size(1)}, kConflict, "");
  Do(Submit("urgent", {.priority = 1}));
  Wait(2);
  EXPECT_EQ(UsedVcpus("a"), kPending);
  EXPECT_EQ(Status("v599").observed, stored::VM_PENDING);
}

TEST_F(RankingTest, RequestThatCannotActHoldsNothingBack) {
  AddNodes("a");
  Do(AddGroup("apart", {.kind = GroupRuleKind::kApart}));
  Do(Place("member", {.group = "apart"}));
  Do(Place("old", {.vcpus = 7}));
  Do(Submit("blocked", {.group = "apart", .priority = 1, .wait = true}));
  Do(Delete("old"));
  EXPECT_EQ(Try(Place("plain", {.vcpus = 7})).code, kOk);
}

TEST_F(RankingTest, UnrelatedWritesRetryNoBlockedOperation) {
  AddNodes("abc");
  AddNodes("d", 4);
  Do(AddGroup("g", {.kind = GroupRuleKind::kApart, .required = false}));
  Do(SetBudget("g", 0));
  Do(Place("budgeted", {.node = "a", .group = "g"}));
  Do(Place("large", {.vcpus = 7, .node = "a"}));
  Do(Place("lost", {.vcpus = 8, .node = "b"}));
  Do(Place("filler", {.vcpus = 8, .node = "c"}));
  Do(Place("unrelated", {.node = "d"}));
  Do(Drain("a"));
  Do(Fence("b", 0));
  Wait(2);
  const uint64_t work = planner().planned().engine().work;
  for (const Call& call : {SetPriority("unrelated", 1), Relabel("filler"), Delete("unrelated")}) {
    Do(call);
    EXPECT_FALSE(planner().GetControllerStatus().has_work);
  }
  EXPECT_EQ(planner().planned().engine().work, work);
  Do(Delete("filler"));
  EXPECT_EQ(NodeOf("lost"), "c");
}

TEST_F(RankingTest, ControllersRestOnceTheLastRequestIsGone) {
  Do(Submit("v", {.wait = true}));
  Do(SetVmQuota("t", 1));
  Do(Delete("v"));
  Wait(1);
  EXPECT_FALSE(planner().GetControllerStatus().has_work);
}

TEST_F(RankingTest, LargeVmThatStillDoesNotFitKeepsNoSmallOneAsleep) {
  AddNodes("ab");
  Do(Place("large", {.vcpus = 4, .node = "a"}));
  Do(Place("small", {.node = "a"}));
  Do(Place("filler", {.vcpus = 7, .node = "b"}));
  Do(Place("last", {.node = "b"}));
  Do(Drain("a"));
  Do(Delete("last"));
  EXPECT_EQ(Status("small").target, "b");
}

TEST_F(RankingTest, WaitingWorkGetsANewHostOnceItsAgentHasReportedOrIsOverdue) {
  AddHosts("a");
  Boot("v", {.vcpus = 8});
  const uint64_t drain = Do(Drain("a"));
  Do(Submit("pending", {.vcpus = 8, .wait = true}));
  const auto register_host = [&](const char* name) {
    Call call = AddNode({.name = name, .capacity = Size(8)});
    call.tenant = std::string(kRegisteredByAgent);
    Do(call);
    Wait(2);
    EXPECT_EQ(UsedVcpus(name), 0U);
  };
  register_host("b");
  hosts["b"] = {};
  Wait(7);
  EXPECT_EQ(Op(drain).state(), Operation::SUCCEEDED);
  EXPECT_EQ(Op(drain).failed(), 0U);
  register_host("c");
  Wait(10);
  EXPECT_EQ(NodeOf("pending"), "c");
}

TEST_F(RankingTest, RecoveryPreemptsAndUsesItsTenantsReservation) {
  AddHosts("abcd");
  Boot("job", {.vcpus = 8, .node = "a", .priority = -1, .preemptible = true});
  Boot("db", {.vcpus = 8, .node = "b"});
  Boot("web", {.vcpus = 8, .node = "c", .tenant = "t"});
  Do(Reserve(1, {.vcpus = 8, .tenant = "t", .wait_seconds = 1000}));
  PowerOffAndFence("c");
  EXPECT_EQ(NodeOf({"t", "web"}), "d");
  EXPECT_EQ(DryRun(Fence("b", Node("b").incarnation())).operations.at(0).state(),
            Operation::SUCCEEDED);
  const uint64_t recovery = PowerOffAndFence("b");
  Elect();
  Wait(10);
  ExpectRunsOnlyOn("db", "a");
  EXPECT_EQ(Status("job").observed, stored::VM_PENDING);
  EXPECT_EQ(Op(recovery).state(), Operation::SUCCEEDED);
}

TEST_F(RankingTest, LostAffinityGroupPreemptsWhereAllOfItFits) {
  AddHosts("abz");
  Do(AddGroup("app", {.kind = GroupRuleKind::kTogether}));
  Boot("fixed", {.vcpus = 4, .node = "a"});
  Boot("cheapest", {.vcpus = 4, .node = "a", .priority = -9, .preemptible = true});
  for (const char* vm : {"job1", "job2"})
    Boot(vm, {.vcpus = 4, .node = "b", .priority = -1, .preemptible = true});
  for (const char* vm : {"db", "web"}) Boot(vm, {.vcpus = 4, .node = "z", .group = "app"});
  PowerOffAndFence("z");
  Wait(15);
  ExpectRunsOnlyOn("db", "b");
  ExpectRunsOnlyOn("web", "b");
  ExpectRunsOnlyOn("cheapest", "a");
  EXPECT_EQ(hosts.starts("cheapest"), 1);
}

TEST_F(RankingTest, LostAffinityGroupStopsNoNeedlessVictim) {
  AddHosts("az");
  Do(AddGroup("app", {.kind = GroupRuleKind::kTogether}));
  Boot("victim", {.vcpus = 4, .node = "a", .priority = -2, .preemptible = true});
  Boot("spared", {.vcpus = 4, .node = "a", .priority = -1, .preemptible = true});
  for (const char* vm : {"db", "web"}) Boot(vm, {.vcpus = 2, .node = "z", .group = "app"});
  Boot("stopped", {.vcpus = 4, .node = "z", .group = "app"});
  Do(Stop("stopped"));
  Wait(5);
  PowerOffAndFence("z");
  Elect();
  Wait(15);
  for (const char* vm : {"db", "web", "spared"}) ExpectRunsOnlyOn(vm, "a");
  EXPECT_EQ(hosts.starts("spared"), 1);
}

TEST_F(RankingTest, LostAffinityGroupKeepsItsNodeFromLowerPriorities) {
  AddHosts("ab");
  AddHosts("z", 12);
  Do(AddGroup("app", {.kind = GroupRuleKind::kTogether}));
  for (int i = 0; i < 4; ++i) {
    for (const char* node : {"a", "b"})
      Boot(absl::StrCat("job", node, i), {.vcpus = 2, .node = node, .preemptible = true});
    Boot(absl::StrCat("app", i), {.vcpus = 2, .node = "z", .group = "app", .priority = 5});
  }
  for (const char* vm : {"x", "y"}) Boot(vm, {.vcpus = 2, .node = "z", .priority = 1});
  const uint64_t recovery = PowerOffAndFence("z");
  Wait(30);
  EXPECT_EQ(Op(recovery).state(), Operation::SUCCEEDED) << Op(recovery).reason();
}

TEST_F(RankingTest, LostVmsCountOnTheVictimsThatAreAlreadyStopping) {
  AddHosts("az");
  for (int i = 0; i < 4; ++i) {
    Boot(absl::StrCat("job", i), {.vcpus = 2, .node = "a", .priority = -1, .preemptible = true});
    Boot(absl::StrCat("db", i), {.node = "z"});
  }
  const uint64_t recovery = PowerOffAndFence("z");
  EXPECT_EQ(table().index().victims_by_operation.size(), 2U);
  Wait(10);
  EXPECT_EQ(Op(recovery).state(), Operation::SUCCEEDED) << Op(recovery).reason();
  for (int i = 0; i < 4; ++i) EXPECT_EQ(hosts.starts(absl::StrCat("job", i)), 1);
}

TEST_F(RankingTest, ConcurrentPreemptionsStopOneVictimEach) {
  AddHosts("az");
  for (int i = 0; i < 8; ++i)
    Boot(absl::StrCat("job", i), {.node = "a", .priority = -1, .preemptible = true});
  Boot("lost", {.node = "z"});
  hosts["a"].stalls_stops = true;
  Do(Submit("before", {.node = "a", .preempt = true}));
  for (const Call& call :
       {Fence("z", Node("z").incarnation()), Submit("next", {.node = "a", .preempt = true})})
    EXPECT_EQ(DryRun(call).operations.at(0).state(), Operation::SUCCEEDED);
  PowerOffAndFence("z");
  Do(Submit("after", {.preempt = true}));
  Wait(5);
  EXPECT_EQ(table().index().victims_by_operation.size(), 3U);
  hosts["a"].stalls_stops = false;
  Wait(10);
  for (const char* vm : {"before", "lost", "after"}) ExpectRunsOnlyOn(vm, "a");
  for (int i = 0; i < 8; ++i) EXPECT_EQ(hosts.starts(absl::StrCat("job", i)), 1);
}

TEST_F(RankingTest, LostVmCountsAgainstTheBudgetOfItsVictims) {
  AddHosts("ab");
  Do(AddGroup("apart", {.kind = GroupRuleKind::kApart}));
  Do(SetBudget("apart", 1));
  Boot("job", {.node = "a", .group = "apart", .priority = -1, .preemptible = true});
  Boot("db", {.node = "b", .group = "apart"});
  PowerOffAndFence("b");
  Wait(10);
  ExpectRunsOnlyOn("job", "a");
}

TEST_F(RankingTest, RecoverySparesItsVictimsOnceItNeedsThemNoMore) {
  for (const bool is_cancelled : {true, false}) {
    const std::string node = is_cancelled ? "a" : "c";
    const std::string lost = is_cancelled ? "b" : "d";
    AddNodes(node + lost);
    Do(Submit("job" + node, {.vcpus = 8, .node = node, .priority = -1, .preemptible = true}));
    Do(Submit("db" + lost, {.vcpus = 8, .node = lost}));
    const uint64_t recovery = Do(Fence(lost, 0));
    EXPECT_EQ(Status(absl::string_view("job" + node)).observed, stored::VM_STOPPING);
    Do(is_cancelled ? Cancel(recovery) : Delete("db" + lost));
    Wait(1);
    EXPECT_EQ(Status(absl::string_view("job" + node)).observed, stored::VM_STARTING);
    EXPECT_EQ(UsedVcpus(node), 8U);
    Do(SetCordoned(node, true));
  }
}

TEST_F(RankingTest, PlanStepsOvertakeThoseThatTheyDoNotDependOn) {
  AddNodes("abcd");
  for (const char* vm : {"u", "v", "w"}) Do(Place(vm, {.node = "a"}));
  Do(Place("same-target", {.node = "c"}));
  Do(Place("independent", {.node = "c"}));
  const auto step = [&](const char* vm, const char* target) {
    return Step{VmIdOf(vm), IdOf(NodeOf(vm)), IdOf(target)};
  };
  const uint64_t plan = Do(ApplyPlan({step("u", "b"), step("v", "b"), step("w", "b"),
                                      step("same-target", "b"), step("independent", "d")}));
  EXPECT_EQ(Status("independent").observed, stored::VM_MIGRATING);
  EXPECT_EQ(Status("same-target").operation, 0U);
  Elect();
  for (const char* vm : {"independent", "u", "v", "w", "same-target"}) Do(Confirm(vm));
  EXPECT_EQ(Op(plan).state(), Operation::SUCCEEDED);
}

TEST_F(RankingTest, MigrationThatAwaitsASilentNodeFreesItsClusterSlot) {
  AddHosts("abcde");
  Do(Configure([](stored::Settings& settings) {
    settings.set_migrations_per_cluster(1);
    settings.set_migration_timeout_seconds(60);
  }));
  Boot("stuck", {.node = "a"});
  Boot("v", {.node = "c"});
  hosts["a"].stalls_transfers = true;
  Do(Migrate("stuck", "b"));
  Wait(3);
  hosts["a"].is_connected = false;
  const uint64_t drain = Do(Drain("c"));
  Wait(80);
  EXPECT_EQ(Op(drain).state(), Operation::SUCCEEDED);
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
