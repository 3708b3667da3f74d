// Failures that users reported against other cluster managers.
#include <cstdint>

#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

using namespace calls;
using stored::Operation;
using testing::ElementsAre;
using testing::IsEmpty;
using ReportedFailureTest = LifecycleTest;

// cloudstack #2890, kubernetes #30972, nomad #2185
TEST_F(ReportedFailureTest, SilentNodeKeepsItsVmsUntilItIsFenced) {
  AddHosts("ab");
  Boot("v", {.node = "a"});
  hosts["a"].is_connected = false;
  Wait(10 * kLease);
  EXPECT_TRUE(Node("a").silent());
  ExpectRunsOnlyOn("v", "a");
  const uint64_t recovery = PowerOffAndFence("a");
  Wait(3);
  ExpectRunsOnlyOn("v", "b");
  EXPECT_EQ(Op(recovery).state(), Operation::SUCCEEDED);
}

// kubernetes #32510, #19124
TEST_F(ReportedFailureTest, ElectionOrSharedOutageEvictsNothing) {
  AddHosts("abc");
  Boot("risky", {.node = "a", .accepts_risk = true});
  hosts["a"].is_connected = hosts["b"].is_connected = false;
  Wait(kLease - 2);
  Elect();
  Wait(kLease - 2);
  Sleep(10 * kLease);  // the leader is suspended
  Wait(kLease - 2);
  EXPECT_FALSE(Node("a").silent());
  Wait(3 * kLease);
  EXPECT_TRUE(Node("a").silent());
  ExpectRunsOnlyOn("risky", "a");
  ExpectBlocked(*table().index().active.begin(), "", "recovery is paused");
}

// cloudstack #2657
TEST_F(ReportedFailureTest, SharedOutageFencesNoHost) {
  AddHosts("abc");
  for (auto& [name, host] : hosts.all()) {
    host.is_connected = false;
    Wait(kLease / 4);
  }
  for (int second = 0; second < 4 * kLease; ++second, Wait(1)) ASSERT_FALSE(NextToFence());
  hosts["a"].is_connected = hosts["b"].is_connected = true;
  Wait(kLease);
  EXPECT_FALSE(NextToFence()) << "the last host needs time to reconnect, too";
  Wait(2 * kLease);
  EXPECT_EQ(NextToFence().value().node, "c");
}

// nomad #18267, #10901
TEST_F(ReportedFailureTest, ReportOnAnOutdatedAssignmentIsIgnored) {
  AddHosts("a");
  Boot("v", {});
  Do(Stop("v"));
  const uint64_t outdated = Status("v").generation;
  Do(Start("v"));
  Do(Stop("v"));
  EXPECT_GT(ListAssignments(state(), IdOf("a")).at(0).generation, outdated);
  for (const uint64_t generation : {outdated, Status("v").generation}) {
    EXPECT_EQ(Status("v").observed, stored::VM_STOPPING);
    Do(Lifecycle("a", [&](Body& body) {
      body.mutable_report()->set_incarnation(Node("a").incarnation());
      body.mutable_report()->set_sequence(1000 + generation);
      Body::Report::Guest& guest = *body.mutable_report()->add_guests();
      guest.set_vm(VmIdOf("v"));
      guest.set_generation(generation);
      guest.set_state(stored::VM_STOPPED);
    }));
  }
  EXPECT_EQ(Status("v").observed, stored::VM_STOPPED);
}

// Nova bugs 1764883, 1794996; kubernetes #80968
TEST_F(ReportedFailureTest, NodeReturnsDuringRecoveryAndAfterADeletion) {
  AddHosts("ab");
  Do(Configure([](stored::Settings& settings) { settings.set_recoveries_per_minute(1); }));
  Boot("left", {.node = "a"});
  Boot("deleted", {.node = "a"});
  Boot("urgent", {.node = "a", .priority = 1});
  const uint64_t recovery = PowerOffAndFence("a");
  EXPECT_THAT(Op(recovery).reason(), testing::HasSubstr("rate limit"));
  Do(Delete("deleted"));
  hosts["a"].is_on = true;
  Wait(10);
  ExpectRunsOnlyOn("urgent", "b");
  ExpectRunsOnlyOn("left", "a");
  EXPECT_THAT(hosts.HostsOf("deleted"), IsEmpty());
  EXPECT_FALSE(Node("a").fenced());
  EXPECT_EQ(UsedVcpus("a"), 1U);
}

// Nova bug 1713783
TEST_F(ReportedFailureTest, ReturningNodeKeepsAVmThatFitNowhereElse) {
  AddHosts("a");
  AddHosts("bc", 2);
  Boot("v", {.vcpus = 4});
  ExpectBlocked(PowerOffAndFence("a"), "v", "insufficient vCPU");
  Wait(1);
  EXPECT_EQ(Status("v").observed, stored::VM_FAILED);
  EXPECT_EQ(ListAssignments(state(), IdOf("a")).at(0).action, Action::kStop);
  hosts["a"].is_on = true;
  Wait(10);
  ExpectRunsOnlyOn("v", "a");
}

// kubernetes #50067
TEST_F(ReportedFailureTest, EveryNewLeaderContinuesADrain) {
  AddHosts("ab");
  for (const char* vm : {"u", "v", "w"}) Boot(vm, {.node = "a"});
  const uint64_t drain = Do(Drain("a"));
  for (int second = 0; second < 20; ++second, Wait(1)) Elect();
  EXPECT_EQ(Op(drain).state(), Operation::SUCCEEDED);
  EXPECT_EQ(Op(drain).done(), 3U);
  for (const char* vm : {"u", "v", "w"}) {
    ExpectRunsOnlyOn(vm, "b");
    EXPECT_EQ(hosts.starts(vm), 1);
  }
}

// kubevirt #13112
TEST_F(ReportedFailureTest, MigratedGuestSurvivesASourceThatDiesBeforeReporting) {
  AddHosts("ab");
  Boot("v", {.node = "a"});
  const uint64_t migration = Do(Migrate("v"));
  Wait(2);
  hosts["a"].is_connected = false;
  Wait(2000);  // beyond the migration timeout
  ExpectBlocked(migration, "v", "node \"a\" is silent");
  EXPECT_THAT(hosts.HostsOf("v"), ElementsAre("b"));
  PowerOffAndFence("a");
  Wait(5);
  ExpectRunsOnlyOn("v", "b");
  EXPECT_EQ(hosts.starts("v"), 1);
  EXPECT_EQ(Op(migration).state(), Operation::SUCCEEDED);
}

// OpenNebula #3582, kubevirt #2495
TEST_F(ReportedFailureTest, FailedMigrationKeepsTheSourceAndAllowsAnother) {
  AddHosts("abc");
  Boot("v", {.node = "a"});
  hosts["b"].fails_transfers = true;
  const uint64_t migration = Do(Migrate("v", "b"));
  Wait(8);
  EXPECT_EQ(Op(migration).state(), Operation::FAILED);
  ExpectRunsOnlyOn("v", "a");
  Do(Migrate("v", "c"));
  Wait(8);
  ExpectRunsOnlyOn("v", "c");
}

// Nova bugs 1797580, 1669054
TEST_F(ReportedFailureTest, MigrationLeavesNoBookingTargetOrExclusionBehind) {
  AddNodes("ab");
  Do(Place("v", {.vcpus = 3, .node = "a"}));
  Do(Migrate("v", "b"));
  EXPECT_EQ(UsedVcpus("a") + UsedVcpus("b"), 6U);
  Do(Abort("v"));
  EXPECT_EQ(UsedVcpus("b"), 0U);
  for (const char* target : {"b", "a"}) {
    Do(Migrate("v"));
    Do(Confirm("v"));
    EXPECT_EQ(NodeOf("v"), target);
    EXPECT_EQ(UsedVcpus("a") + UsedVcpus("b"), 3U);
  }
}

// Nova bug 1735407, cloudstack #12473
TEST_F(ReportedFailureTest, ParallelRecoveriesAndOutdatedPlansKeepAntiAffinity) {
  AddHosts("abc");
  Do(AddGroup("apart", {.kind = GroupRuleKind::kApart}));
  Boot("u", {.node = "a", .group = "apart"});
  Boot("v", {.node = "b", .group = "apart"});
  PowerOffAndFence("a");
  const uint64_t plan = Do(ApplyPlan({{VmIdOf("v"), IdOf("b"), IdOf("c")}}));
  EXPECT_EQ(Op(plan).state(), Operation::FAILED);
  EXPECT_THAT(Op(plan).reason(), testing::HasSubstr("group rule"));
  const uint64_t second = PowerOffAndFence("b");
  Wait(5);
  ExpectRunsOnlyOn("u", "c");
  ExpectBlocked(second, "v", "group rule");
}

// ProxBalance #23
TEST_F(ReportedFailureTest, AffinityGroupMovesAsOne) {
  AddHosts("ac");
  AddHosts("b", 2);
  Do(AddGroup("together", {.kind = GroupRuleKind::kTogether}));
  for (const char* vm : {"u", "v", "w"}) Boot(vm, {.node = "a", .group = "together"});
  ExpectRefused(Migrate("v", "b"), OutcomeCode::kUnsuitable, "cannot migrate");
  Do(Migrate("v"));
  Wait(15);
  for (const char* vm : {"u", "v", "w"}) ExpectRunsOnlyOn(vm, "c");
}

// kubectl #172; kubernetes #66811, #72320
TEST_F(ReportedFailureTest, DrainNamesTheBudgetAndMovesMembersThatAreDown) {
  AddHosts("ab");
  Do(AddGroup("g", {.kind = GroupRuleKind::kApart, .required = false}));
  Do(SetBudget("g", 0));
  Boot("up", {.node = "a", .group = "g"});
  hosts["a"].fails_starts = true;
  Boot("down", {.node = "a", .group = "g"});
  const uint64_t drain = Do(Drain("a"));
  Wait(10);
  ExpectRunsOnlyOn("down", "b");
  ExpectBlocked(drain, "up", "disruption budget of group \"g\"");
  Do(SetBudget("g", 1));
  Wait(40);  // the other member has to boot
  EXPECT_EQ(Op(drain).state(), Operation::SUCCEEDED);
}

// nomad PR 14348, #28008
TEST_F(ReportedFailureTest, DrainNeitherSucceedsEarlyNorLeavesACopyWhenCancelled) {
  AddHosts("ab");
  Boot("v", {.node = "a"});
  hosts["a"].stalls_transfers = true;
  const uint64_t cancelled = Do(Drain("a"));
  Wait(5);
  Do(Cancel(cancelled));
  Wait(5);
  EXPECT_EQ(Op(cancelled).state(), Operation::CANCELLED);
  ExpectRunsOnlyOn("v", "a");
  EXPECT_EQ(UsedVcpus("b"), 0U);

  hosts["a"].is_connected = false;
  Do(Delete("v"));
  const uint64_t drain = Do(Drain("a"));
  Wait(2 * kLease);
  ExpectBlocked(drain, "v", "has stopped");
  hosts["a"].is_connected = true;
  Wait(5);
  EXPECT_EQ(Op(drain).state(), Operation::SUCCEEDED);
}

// kubernetes/community PR 1228
TEST_F(ReportedFailureTest, FreedCapacityGoesToThePreemptorAndVictimsDoNotPreempt) {
  AddNodes("a");
  AddNodes("b", 4);
  Do(Submit("lowest", {.vcpus = 4, .node = "b", .preemptible = true}));
  for (const char* vm : {"u", "v"})
    Do(Submit(vm, {.vcpus = 4, .priority = 1, .preempt = true, .preemptible = true}));
  Do(Submit("urgent", {.vcpus = 8, .priority = 2, .preempt = true}));
  Do(Confirm("u"));
  Wait(1);
  Elect();
  EXPECT_EQ(Try(Place("thief")).code, OutcomeCode::kNoFit);
  Do(Confirm("v"));
  Wait(5);
  EXPECT_EQ(NodeOf("urgent"), "a");
  EXPECT_EQ(Status("u").observed, stored::VM_PENDING);
  EXPECT_EQ(Status("lowest").operation, 0U);
}

// nomad #15579, #2560
TEST_F(ReportedFailureTest, CrashLoopBacksOffAndAgentsNeedNoState) {
  AddHosts("a");
  Boot("healthy", {});
  hosts["a"].fails_starts = true;
  Boot("v", {});
  Wait(200);
  EXPECT_EQ(hosts.starts("v"), 5) << "at once, and after 10, 20, 40 and 80 s";
  hosts["a"].fails_starts = false;
  hosts["a"].agent = {};
  Wait(200);
  ExpectRunsOnlyOn("v", "a");
  EXPECT_EQ(hosts.starts("healthy"), 1);
}

}  // namespace

}  // namespace blixard::scheduler::lifecycle
