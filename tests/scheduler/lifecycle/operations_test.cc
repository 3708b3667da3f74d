// VM states, migrations, drains, fences, plans, dry runs and restores.
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "scheduler/replicated/format/lifecycle_limits.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

using namespace calls;
using enum OutcomeCode;
using stored::Operation;
using OperationsTest = LifecycleTest;

TEST_F(OperationsTest, UnusedLifecycleStoresNothingAndHeartbeatsLogNothing) {
  AddNodes("a");
  Do(Place("v"));
  EXPECT_TRUE(table().records().empty());
  EXPECT_EQ(Status("v").observed, stored::VM_RUNNING);
  AddHosts("b");
  const raft::LogIndex before = machine().applied_index();
  Wait(5 * kLease);
  EXPECT_EQ(machine().applied_index(), before);
}

TEST_F(OperationsTest, OwnerConfirmsStopAndStart) {
  AddNodes("a");
  Do(Place("v"));
  ExpectRefused(Confirm("v"), kUnsuitable, "is not starting");
  for (const auto& [call, observed] : {std::pair(Stop("v"), stored::VM_STOPPING),
                                       {Confirm("v"), stored::VM_STOPPED},
                                       {Start("v"), stored::VM_STARTING},
                                       {Abort("v"), stored::VM_FAILED},
                                       {Start("v"), stored::VM_STARTING},
                                       {Confirm("v"), stored::VM_RUNNING}}) {
    Do(call);
    EXPECT_EQ(Status("v").observed, observed);
    EXPECT_EQ(UsedVcpus("a"), 1U);
  }
  ExpectRefused(Lifecycle("v", [](Body& body) { body.mutable_confirm()->set_generation(1); }),
                kUnsuitable, "stale");
}

TEST_F(OperationsTest, InvalidRequestsChangeNothing) {
  AddNodes("ab");
  Do(Submit("pinned", {.pinned = true}));
  Do(Place("v", {.node = "a"}));
  ExpectRefused(Migrate("pinned"), kUnsuitable, "pinned");
  ExpectRefused(Migrate("v", "a"), kUnsuitable, "already on");
  ExpectRefused(Migrate("v", "z"), kNotFound, "node \"z\"");
  ExpectRefused(Stop("z"), kNotFound, "VM \"z\"");
  ExpectRefused(Cancel(99), kNotFound, "operation 99");
  ExpectRefused(SetBudget("z", 1), kNotFound, "group \"z\"");
  ExpectRefused(SubmitGang({"w", "w"}, {}), kAlreadyExists, "\"w\"");
  ExpectRefused(Configure([](stored::Settings& settings) { settings.set_lease_seconds(0); }),
                kBadArgument, "lease_seconds");
  ExpectRefused({.body = "\xff"}, kBadArgument, "malformed");
  Do(Migrate("v"));
  ExpectRefused(Migrate("v"), kUnsuitable, "its migration");
  ExpectRefused(Delete("v"), kUnsuitable, "migrating");
  ExpectRefused({.op = RequestOp::kRemoveNode, .name = "b"}, kNodeNotEmpty, "holds capacity");
}

TEST_F(OperationsTest, MigrationHoldsAGpuAtTheTargetButNoQuota) {
  for (const char* node : {"a", "b"})
    Do(AddNode({.name = node, .capacity = Size(8), .devices = {{"T4", 2}}}));
  Do(Place("other", {.node = "b", .gpus = 1}));
  Do(Place("v", {.node = "a", .gpus = 1}));
  Do(Migrate("v"));
  EXPECT_EQ(state().ledger().tenants().used({}).vms, 2U);
  EXPECT_EQ(Try(Place("third", {.node = "b", .gpus = 1})).code, kNoFit);
  Do(Confirm("v"));
  EXPECT_EQ(state().FindVm("v")->holding(), (Holding{.node = IdOf("b"), .devices = 2}));
}

TEST_F(OperationsTest, MigrationBeyondTheLimitWaitsForASlot) {
  AddNodes("ab");
  for (const char* vm : {"u", "v", "w"}) {
    Do(Place(vm, {.node = "a"}));
    Do(Migrate(vm));
  }
  ExpectRefused(Confirm("w"), kUnsuitable, "has not started");
  Do(Confirm("u"));
  Wait(1);
  EXPECT_EQ(Status("w").observed, stored::VM_MIGRATING);
}

TEST_F(OperationsTest, TimeoutAbortsATransferAndDrainTriesAnotherTarget) {
  AddHosts("abc");
  Do(Configure([](stored::Settings& settings) { settings.set_migration_timeout_seconds(10); }));
  Boot("v", {.node = "a"});
  hosts["a"].stalls_transfers = true;
  Do(Drain("a"));
  const std::string first = Status("v").target;
  Wait(15);
  EXPECT_THAT(Status("v").message,
              testing::MatchesRegex("the migration timed out; .* --migration-timeout-seconds"));
  hosts["a"].stalls_transfers = false;
  Wait(20);
  ExpectRunsOnlyOn("v", first == "b" ? "c" : "b");
}

TEST_F(OperationsTest, BlockedDrainResumesWithNewCapacityAndEndsOnUncordon) {
  AddNodes("a");
  Do(Place("v"));
  Do(Submit("pinned", {.pinned = true}));
  const uint64_t drain = Do(Drain("a"));
  ExpectBlocked(drain, "v", "no other node fits");
  EXPECT_EQ(Do(Drain("a")), drain);
  AddNodes("b");
  Wait(2);
  Do(Confirm("v"));
  ExpectBlocked(drain, "pinned", "pinned");
  Do(SetCordoned("a", false));
  Wait(1);
  EXPECT_EQ(Op(drain).state(), Operation::CANCELLED);
}

TEST_F(OperationsTest, FenceOfAnEarlierIncarnationIsRefused) {
  AddHosts("a");
  const uint64_t before = Node("a").incarnation();
  hosts["a"].agent = {};
  Wait(2);
  ExpectRefused(Fence("a", before), kUnsuitable, "joined again");
  PowerOffAndFence("a");
  EXPECT_FALSE(CheckIncarnation(table(), IdOf("a"), Node("a").incarnation()).ok());
  EXPECT_EQ(Try(Place("v")).code, kNoFit);
}

TEST_F(OperationsTest, RemovedNodeLeavesNothingToItsSuccessor) {
  AddHosts("ab");
  Boot("v", {.node = "a"});
  PowerOffAndFence("a");
  Do({.op = RequestOp::kRemoveNode, .name = "a"});
  AddNodes("c");
  EXPECT_TRUE(ListAssignments(state(), IdOf("c")).empty());
  EXPECT_EQ(Try(Place("w", {.node = "c"})).code, kOk);
}

TEST_F(OperationsTest, OnlyAVmThatAcceptsTheRiskRestartsWithoutAFence) {
  AddHosts("ab");
  Boot("safe", {.node = "a"});
  Boot("risky", {.node = "a", .accepts_risk = true});
  hosts["a"].is_connected = false;
  Wait(2 * kLease);
  EXPECT_THAT(hosts.HostsOf("risky"), testing::ElementsAre("a", "b"));
  EXPECT_EQ(UsedVcpus("a"), 2U);
  hosts["a"].is_connected = true;
  Wait(5);
  ExpectRunsOnlyOn("risky", "b");
  ExpectRunsOnlyOn("safe", "a");
  EXPECT_EQ(UsedVcpus("a"), 1U);
}

TEST_F(OperationsTest, PlanStepWaitsForTheCapacityThatAnEarlierStepFrees) {
  AddHosts("abc");
  Boot("u", {.vcpus = 8, .node = "b"});
  Boot("v", {.vcpus = 8, .node = "a"});
  const uint64_t plan =
      Do(ApplyPlan({{VmIdOf("u"), IdOf("b"), IdOf("c")}, {VmIdOf("v"), IdOf("a"), IdOf("b")}}));
  Wait(15);
  EXPECT_EQ(Op(plan).state(), Operation::SUCCEEDED);
  ExpectRunsOnlyOn("v", "b");
  EXPECT_EQ(Sandbox(planner()).ListResidents(Sandbox::Purpose::kRebalance).at(1).previous_node,
            IdOf("a"));
}

TEST_F(OperationsTest, LargestPlanFitsOneEntryAndCanBeCancelled) {
  AddNodes("ab");
  RestoreBackup(Snapshot());  // for the longest IDs
  Do(Place("v", {.node = "a"}));
  std::vector<Step> steps(kMaxPlanMoves, {VmIdOf("v"), IdOf("a"), IdOf("b")});
  const uint64_t plan = Do(ApplyPlan(steps));
  Do(Cancel(plan));
  Wait(1);
  EXPECT_EQ(Op(plan).state(), Operation::CANCELLED);
  steps.push_back(steps[0]);
  ExpectRefused(ApplyPlan(steps), kLimitReached, "at most 10000");
}

TEST_F(OperationsTest, PlanWithAnOversizedMoveIsRefused) {
  AddNodes("ab");
  stored::Submission other_message;
  other_message.add_groups(std::string(kMaxLifecycleRecordBytes, 'x'));
  const Call call = Lifecycle("plan", [&](Body& body) {
    ASSERT_TRUE(body.ParseFromString(ApplyPlan({{1, IdOf("a"), IdOf("b")}}).body));
    ASSERT_TRUE(body.mutable_apply_plan()->mutable_moves(0)->MergeFromString(
        other_message.SerializeAsString()));
  });
  ExpectRefused(call, kBadArgument, "malformed");
}

TEST_F(OperationsTest, SecondRestoreOfABackupReusesNoVmId) {
  AddNodes("a");
  const std::string backup = Snapshot();
  RestoreBackup(backup);
  Do(Place("first"));
  const uint64_t first = VmIdOf("first");
  RestoreBackup(backup);
  Do(Place("second"));
  EXPECT_GT(VmIdOf("second"), first);
}

TEST_F(OperationsTest, NewLeaderOfAnIdleClusterProposesNothing) {
  AddNodes("a");
  RestoreBackup(Snapshot());
  const raft::LogIndex before = machine().applied_index();
  Wait(2);
  Do(Place("v"));
  Wait(2);
  EXPECT_EQ(machine().applied_index(), before + 1);
}

TEST_F(OperationsTest, DryRunPredictsADrainAndItsBlocker) {
  AddHosts("abc");
  for (const char* vm : {"u", "v", "w"}) Boot(vm, {.vcpus = 2, .node = "a"});
  Boot("pinned", {.node = "a", .pinned = true});
  const Prediction prediction = DryRun(Drain("a"));
  EXPECT_TRUE(table().index().active.empty());
  EXPECT_EQ(prediction.operations.at(0).blocked_vm(), "pinned");
  ASSERT_EQ(prediction.effects.size(), 3U);
  Do(Drain("a"));
  Wait(15);
  for (const Prediction::Effect& effect : prediction.effects)
    ExpectRunsOnlyOn(effect.vm.c_str(), effect.target);
}

TEST_F(OperationsTest, DryRunCompletesNoMigrationToAFencedNode) {
  AddHosts("abc");
  Boot("v", {.node = "a"});
  Do(Migrate("v", "b"));
  while (Status("v").observed != stored::VM_MIGRATING) Wait(1);
  hosts["a"].is_connected = false;
  Wait(1);
  const Prediction prediction = DryRun(Fence("b", Node("b").incarnation()));
  for (const Prediction::Effect& effect : prediction.effects) EXPECT_NE(effect.target, "b");
  EXPECT_EQ(prediction.operations.at(0).state(), Operation::SUCCEEDED);
}

TEST_F(OperationsTest, RestoreFollowsAMovedGuestWithoutBackoff) {
  AddHosts("ab");
  Boot("moved", {.node = "a"});
  const std::string backup = Snapshot();
  Do(Migrate("moved", "b"));
  Wait(10);
  RestoreBackup(backup);
  Wait(4);
  EXPECT_EQ(NodeOf("moved"), "b");
}

TEST_F(OperationsTest, RestoreStartsNothingUntilAllReportAndFollowsMovedGuests) {
  AddHosts("abc");
  Boot("moved", {.node = "a"});
  const std::string backup = Snapshot();
  Do(Migrate("moved", "b"));
  Boot("unknown", {.node = "a"});
  Wait(10);
  const uint64_t generation = Status("moved").generation;
  hosts["b"].is_connected = hosts["c"].is_connected = false;
  RestoreBackup(backup);
  EXPECT_GT(Status("moved").generation, generation);
  Do(Submit("new", {.node = "a"}));
  Wait(100);
  hosts["b"].is_connected = true;
  Wait(100);
  EXPECT_EQ(hosts.starts("new"), 0);
  EXPECT_THAT(Status("new").message, testing::HasSubstr("node \"c\""));
  PowerOffAndFence("c");
  Wait(20);
  ExpectRunsOnlyOn("new", "a");
  ExpectRunsOnlyOn("moved", "b");
  EXPECT_EQ(hosts.starts("moved"), 1);
  EXPECT_THAT(hosts.HostsOf("unknown"), testing::ElementsAre("a"));
  EXPECT_EQ(Node("a").unknown_vms_size(), 1);
}

}  // namespace

}  // namespace blixard::scheduler::lifecycle
