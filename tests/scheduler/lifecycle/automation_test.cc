// Automation that is left alone: it harms no VM, keeps its promises and finds a way out.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "scheduler/operations/failover.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

using namespace calls;
using enum OutcomeCode;
using stored::Operation;

class AutomationTest : public LifecycleTest {
 protected:
  // Plays the fence command, and returns the nodes that it has powered off.
  std::string RunFenceCommand(int seconds) {
    std::string fenced;
    for (; seconds > 0; --seconds, Wait(1)) {
      const auto target = NextToFence();
      if (!target) continue;
      hosts[target->node].PowerOff();
      fenced += target->node;
      Do(Lifecycle(target->node, [&](Body& body) {
        body.mutable_fence()->set_incarnation(target->incarnation);
        body.mutable_fence()->set_automatic(true);
      }));
    }
    return fenced;
  }
};

TEST_F(AutomationTest, DrainedHostsAreNeitherFencedNorCountedAsFailed) {
  AddHosts("abcdef");
  Boot("db", {.node = "d"});
  for (const char* node : {"a", "b", "c"}) {
    Do(Drain(node));
    hosts[node].PowerOff();
  }
  EXPECT_EQ(RunFenceCommand(4 * kLease), "");
  hosts["d"].PowerOff();
  EXPECT_EQ(RunFenceCommand(4 * kLease), "d");
  EXPECT_NE(NodeOf("db"), "d");
  Do(SetCordoned("a", false));
  EXPECT_EQ(RunFenceCommand(kLease), "") << "an uncordoned host gets time to finish booting";
}

TEST_F(AutomationTest, AgentsThatFailOneByOneAreAMassFailure) {
  AddHosts("abcde");
  std::string fenced;
  for (auto& [name, host] : hosts.all()) {
    host.is_connected = false;
    fenced += RunFenceCommand(3 * kLease);
  }
  EXPECT_EQ(fenced, "ab");
}

TEST_F(AutomationTest, FencingCanBePausedForANodeOrTheCluster) {
  AddHosts("abcde");
  const auto pause = [&](bool node, bool cluster) {
    Do(Lifecycle("a", [&](Body& body) { body.set_pause_node_fencing(node); }));
    Do(Lifecycle("cluster", [&](Body& body) { body.set_pause_fencing(cluster); }));
  };
  hosts["a"].is_connected = false;
  pause(true, false);
  EXPECT_EQ(RunFenceCommand(4 * kLease), "");
  pause(false, true);
  Elect();
  EXPECT_EQ(RunFenceCommand(4 * kLease), "");
  pause(false, false);
  EXPECT_EQ(RunFenceCommand(3 * kLease), "a");
}

TEST_F(AutomationTest, RestoredRequestWaitsWhileAGuestIsUnknown) {
  AddHosts("ab");
  Boot("x", {.vcpus = 8, .node = "a"});
  Boot("y", {.vcpus = 8, .node = "b"});
  const uint64_t request = Do(Submit("job", {.vcpus = 4, .wait = true}));
  const std::string backup = Snapshot();
  Do(Delete("x"));
  Wait(5);
  RestoreBackup(backup);
  Wait(5);
  Do(Delete("y"));
  Wait(5);
  EXPECT_EQ(hosts.starts("job"), 1);
  ExpectBlocked(request, "job", "unknown guest");
  Boot("new", {.vcpus = 4, .wait = true});
  EXPECT_EQ(NodeOf("new"), "b");
  Do(Lifecycle("cluster", [](Body& body) { body.set_release_restored(true); }));
  Wait(1);
  EXPECT_EQ(NodeOf("job"), "b");
}

TEST_F(AutomationTest, UnknownGuestIsAdoptedUnderItsId) {
  AddHosts("a");
  Boot("old", {});
  const std::string backup = Snapshot();
  Boot("newer", {});
  const uint64_t id = VmIdOf("newer");
  RestoreBackup(backup);
  hosts["a"].running[UINT64_MAX] = "foreign";
  Wait(5);
  const auto adopt = [](uint64_t guest) {
    return Lifecycle("newer", [&](Body& body) {
      body.mutable_adopt_guest()->set_batch(Adopt("newer", "a").body);
      body.mutable_adopt_guest()->set_vm(guest);
    });
  };
  ExpectRefused(adopt(VmIdOf("old")), kNotFound, "no unknown guest");
  ExpectRefused(adopt(UINT64_MAX), kUnsuitable, "not assigned by this cluster");
  hosts["a"].running.erase(UINT64_MAX);
  Do(adopt(id));
  Wait(5);
  EXPECT_EQ(VmIdOf("newer"), id);
  ExpectRunsOnlyOn("newer", "a");
  EXPECT_EQ(hosts.starts("newer"), 1);
  const uint64_t drain = Do(Drain("a"));
  AddHosts("b");
  Wait(10);
  EXPECT_EQ(Op(drain).state(), Operation::SUCCEEDED);
}

TEST_F(AutomationTest, RestoredRequestStartsOnceAllHostsHaveReported) {
  AddHosts("a");
  Boot("x", {.vcpus = 8});
  const uint64_t request = Do(Submit("job", {.wait = true}));
  hosts["a"].is_connected = false;
  RestoreBackup(Snapshot());
  AddNodes("b");
  Wait(5);
  ExpectBlocked(request, "job", "not all nodes have reported");
  hosts["a"].is_connected = true;
  Wait(5);
  EXPECT_EQ(NodeOf("job"), "b");
}

TEST_F(AutomationTest, RestoredPreemptorKeepsItsNominationUntilAGuestIsUnknown) {
  AddHosts("a");
  Boot("job", {.vcpus = 8, .priority = -1, .preemptible = true});
  hosts["a"].is_connected = false;
  const uint64_t request = Do(Submit("db", {.vcpus = 8, .preempt = true}));
  RestoreBackup(Snapshot());
  Wait(5);
  EXPECT_EQ(table().CountBookedHolds(IdOf("a")), 1U);
  EXPECT_FALSE(Op(request).blocked());
  hosts["a"].running[999] = "unknown";
  hosts["a"].is_connected = true;
  Wait(5);
  ExpectBlocked(request, "db", "unknown guest");
  ExpectRunsOnlyOn("job", "a");
  EXPECT_EQ(table().CountBookedHolds(IdOf("a")), 0U);
}

TEST_F(AutomationTest, NodeWithAnUnknownGuestKeepsItsVmsButTakesNoMore) {
  AddHosts("a");
  Boot("v", {});
  hosts["a"].running[999] = "unknown";
  Wait(2);
  const uint64_t request = Do(Submit("w", {.wait = true}));
  Do(Resize("v", Size(2)));
  hosts["a"].running.erase(VmIdOf("v"));
  Wait(20);
  ExpectRunsOnlyOn("v", "a");
  EXPECT_EQ(Op(request).state(), Operation::RUNNING);
  hosts["a"].running.erase(999);
  Wait(3);
  EXPECT_EQ(NodeOf("w"), "a");
}

TEST_F(AutomationTest, ReportDoesNotTakeOverAnotherNodesVm) {
  AddHosts("az");
  Boot("db", {.node = "a", .pinned = true});
  hosts["a"].running.clear();
  hosts["z"].running[VmIdOf("db")] = "claimed";
  Wait(60);
  EXPECT_EQ(NodeOf("db"), "a");
  hosts["z"].running.clear();
  Wait(5);
  ExpectRunsOnlyOn("db", "a");
}

TEST_F(AutomationTest, LargeAffinityGroupIsRecoveredAsPromised) {
  constexpr uint32_t kVms = 2 * kMaxMoveGroupVms + 6;
  Do(Configure([](stored::Settings& settings) { settings.set_recoveries_per_minute(1000); }));
  Do(AddNode({.name = "north", .capacity = Size(kVms), .labels = {{"zone", "north"}}}));
  Do(AddGroup("app", {.kind = GroupRuleKind::kTogether, .key = "zone"}));
  for (uint32_t i = 0; i < kVms; ++i) Do(Place(absl::StrCat("v", i), {.group = "app"}));
  Do(AddNode({.name = "small", .capacity = Size(kVms - 1), .labels = {{"zone", "west"}}}));
  Do(AddNode({.name = "south", .capacity = Size(kVms), .labels = {{"zone", "south"}}}));
  Sandbox sandbox(planner());
  const auto losses =
      PlanFailover(sandbox.engine(), sandbox.ListResidents(Sandbox::Purpose::kFailover), "zone",
                   [] { return false; });
  EXPECT_TRUE(losses.value().at(0).is_absorbed());
  const uint64_t recovery = Do(Fence("north", 0));
  Wait(2);
  EXPECT_EQ(Op(recovery).state(), Operation::SUCCEEDED);
  EXPECT_EQ(UsedVcpus("south"), kVms);
}

TEST_F(AutomationTest, OnlyAMatchingVmUsesUpASlot) {
  AddNodes("a");
  Do(AddNode({.name = "gpu", .capacity = Size(8), .devices = {{"A100", 1}}}));
  const uint64_t reservation =
      Do(Reserve(1, {.vcpus = 8, .tenant = "t", .gpus = 1, .wait_seconds = 100}));
  Do(Place("tiny", {.tenant = "t"}));
  Do(Delete("tiny", "t"));
  Do(Place("web", {.vcpus = 8, .tenant = "t"}));
  EXPECT_EQ(Try(Place("other", {.gpus = 1})).code, kNoFit);
  Do(Place("train", {.vcpus = 8, .tenant = "t", .gpus = 1}));
  Wait(1);
  EXPECT_EQ(Op(reservation).state(), Operation::SUCCEEDED);
}

TEST_F(AutomationTest, ReservationSaysThatASlotHasShrunk) {
  AddNodes("a");
  const uint64_t reservation = Do(Reserve(1, {.vcpus = 8, .tenant = "t", .wait_seconds = 100}));
  Do(Place("tiny", {.tenant = "t"}));
  Wait(1);
  EXPECT_THAT(Op(reservation).reason(), testing::HasSubstr("1 slot(s) have shrunk"));
}

TEST_F(AutomationTest, ShrunkGuestKeepsItsCapacityUntilItStops) {
  AddHosts("a");
  AddHosts("b", 4);
  Boot("v", {.vcpus = 8});
  for (const Resources& size : {Resources{8000, 1024}, Size(1), Size(8), Size(1)}) {
    Do(Resize("v", size));
    EXPECT_EQ(state().ledger().fleet().view(IdOf("a")).used, Size(8));
  }
  EXPECT_THAT(Status("v").message, testing::HasSubstr("stays booked"));
  ExpectRefused(Migrate("v"), kUnsuitable, "insufficient");
  AddHosts("c");
  Do(Migrate("v"));
  Wait(10);
  Elect();
  EXPECT_EQ(UsedVcpus("a"), 0U);
  EXPECT_EQ(UsedVcpus("c"), 8U);
  Do(Stop("v"));
  Wait(3);
  EXPECT_EQ(UsedVcpus("c"), 1U);
}

TEST_F(AutomationTest, DrainTriesEveryTargetBeforeOneThatFailed) {
  AddHosts("abcde");
  Do(Configure([](stored::Settings& settings) { settings.set_restart_backoff_seconds(1); }));
  Boot("v", {.node = "a"});
  for (const char* node : {"b", "c", "d"}) hosts[node].fails_transfers = true;
  const uint64_t drain = Do(Drain("a"));
  Wait(60);
  ExpectRunsOnlyOn("v", "e");
  EXPECT_LE(Op(drain).failed(), 3U);
}

TEST_F(AutomationTest, VmThatKeepsFailingToStartMovesUnlessItIsPinned) {
  AddHosts("abc");
  hosts["a"].fails_starts = hosts["b"].fails_starts = true;
  Boot("v", {.node = "a"});
  Boot("pinned", {.node = "a", .pinned = true});
  Wait(700);
  ExpectRunsOnlyOn("v", "c");
  EXPECT_EQ(NodeOf("pinned"), "a");
}

TEST_F(AutomationTest, VmThatCrashesAfterStartingStays) {
  AddHosts("ab");
  Boot("v", {.node = "a"});
  for (int crash = 0; crash < 5; ++crash) {
    hosts["a"].running.clear();
    Wait(200);
    ExpectRunsOnlyOn("v", "a");
  }
}

TEST_F(AutomationTest, VmThatArrivesOnAFencedNodeIsRecovered) {
  AddNodes("abc");
  Do(Place("v", {.node = "a"}));
  Do(Migrate("v", "b"));
  Do(Fence("b", 0));
  Do(Adopt("adopted", "b"));
  Wait(1);
  EXPECT_NE(NodeOf("adopted"), "b");
  Try(Confirm("v"));
  Wait(1);
  EXPECT_NE(NodeOf("v"), "b");
}

TEST_F(AutomationTest, PreemptorTakesCapacityThatAppears) {
  AddHosts("a");
  Boot("job", {.vcpus = 8, .priority = -1, .preemptible = true});
  hosts["a"].stalls_stops = true;
  Boot("db", {.vcpus = 8, .preempt = true});
  AddNodes("b");
  EXPECT_EQ(NodeOf("db"), "b");
  Wait(3);
  ExpectRunsOnlyOn("job", "a");
}

TEST_F(AutomationTest, PreemptorTakesOtherVictimsOnlyOnceTheFirstAreOverdue) {
  AddHosts("ab");
  Boot("stuck", {.vcpus = 8, .node = "a", .priority = -2, .preemptible = true});
  Boot("other", {.vcpus = 8, .node = "b", .priority = -1, .preemptible = true});
  hosts["a"].stalls_stops = true;
  Boot("db", {.vcpus = 8, .preempt = true});
  Do(Delete("stuck"));
  Wait(200);
  ExpectRunsOnlyOn("other", "b");
  Wait(110);
  ExpectRunsOnlyOn("db", "b");
}

TEST_F(AutomationTest, YoungestOfEqualVictimsIsEvicted) {
  AddNodes("a");
  for (const char* vm : {"old", "young"})
    Do(Submit(vm, {.vcpus = 4, .priority = -1, .preemptible = true}));
  EXPECT_EQ(DryRun(Submit("db", {.vcpus = 4, .preempt = true})).effects.at(0).vm, "young");
}

TEST_F(AutomationTest, NominationsCountTowardTheQuota) {
  AddNodes("abc");
  Do(SetVmQuota("t", 1));
  for (const char* vm : {"u", "v", "w"})
    Do(Submit(vm, {.vcpus = 8, .priority = -1, .preemptible = true}));
  Do(Submit("first", {.vcpus = 8, .tenant = "t", .preempt = true}));
  Elect();
  ExpectRefused(Submit("second", {.vcpus = 8, .tenant = "t", .preempt = true}), kQuota, "quota");
  EXPECT_EQ(table().index().victims_by_operation.size(), 1U);
}

TEST_F(AutomationTest, RebalancingPlansAroundAnExhaustedBudget) {
  AddNodes("ab");
  Do(AddGroup("g", {.kind = GroupRuleKind::kApart, .required = false}));
  Do(Place("v", {.group = "g"}));
  for (const uint32_t budget : {0, 1}) {
    Do(SetBudget("g", budget));
    EXPECT_EQ(Sandbox(planner()).ListResidents(Sandbox::Purpose::kRebalance).at(0).is_movable,
              budget > 0);
  }
}

TEST_F(AutomationTest, NewMemberJoinsAMigratingGroupAtItsTarget) {
  AddNodes("ab");
  Do(AddGroup("together", {.kind = GroupRuleKind::kTogether}));
  for (const char* vm : {"u", "v"}) Do(Place(vm, {.node = "a", .group = "together"}));
  Do(Place("filler", {.vcpus = 4, .node = "a"}));
  Do(Migrate("u", "b"));
  Do(Place("w", {.group = "together"}));
  EXPECT_EQ(NodeOf("w"), "b");
  Do(Submit("job", {.vcpus = 2, .node = "a", .priority = -1, .preemptible = true}));
  Do(Place("rest", {.vcpus = 5, .node = "b"}));
  ExpectRefused(Submit("x", {.group = "together", .preempt = true}), kNoFit, "no node fits");
}

TEST_F(AutomationTest, DryRunsLeaveThePlannedStateAsItWas) {
  AddHosts("abc");
  Do(AddGroup("g", {.kind = GroupRuleKind::kApart, .required = false}));
  Do(SetBudget("g", 1));
  for (const char* vm : {"u", "v", "w"}) Boot(vm, {.vcpus = 8, .group = "g", .preemptible = true});
  AddHosts("d");
  const Call preempt = SubmitGang({"x", "y"}, {.vcpus = 8, .priority = 1, .preempt = true});
  const auto targets = [&](const Call& call) {
    std::string all;
    for (const Prediction::Effect& effect : DryRun(call).effects) all += effect.vm + effect.target;
    return all;
  };
  const std::string predicted = targets(preempt);
  EXPECT_EQ(predicted.size(), 5U) << "one victim and two placements";
  for (const Call& call : {Drain("a"), Stop("u"), Migrate("v"), Fence("b", Node("b").incarnation()),
                           Reserve(1, {.wait_seconds = 9}), Submit("z")}) {
    EXPECT_EQ(DryRun(call).code, kOk);
    EXPECT_EQ(targets(preempt), predicted);
    EXPECT_FALSE(planner().GetControllerStatus().has_work);
  }
  Do(preempt);
  Wait(5);
  EXPECT_THAT(predicted, testing::EndsWith("x" + NodeOf("x") + "y" + NodeOf("y")));
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
