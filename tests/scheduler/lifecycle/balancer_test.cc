// The balancer, placement by load and the failover reserve in a replicated cluster.
#include <string>
#include <vector>

#include "scheduler/operations/node_loads.h"
#include "scheduler/operations/rebalance.h"
#include "scheduler/replicated/format/updates.h"
#include "scheduler/replicated/leader/overload_marks.h"
#include "scheduler/replicated/leader/sandbox.h"
#include "scheduler/replicated/planned/savepoint.h"
#include "scheduler/search/memory_limit.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

using stored::Settings;
using testing::HasSubstr;
using testing::SizeIs;

class BalancerTest : public LifecycleTest {
 protected:
  static constexpr int kInterval = 10;
  static constexpr int kLearning = (LoadHistory::kMinSamples + 2) * kInterval;

  // Two busy VMs share a host.
  BalancerTest() {
    Do(calls::Configure([](Settings& settings) { settings.set_load_interval_seconds(kInterval); }));
    AddHosts("a");
    for (const char* vm : {"x", "y"}) {
      Boot(vm, {.vcpus = 4});
      hosts.SetDemand(vm, 4000);
    }
    AddHosts("b");
  }
  void SetMode(Settings::BalancerMode mode) {
    Do(calls::Configure([&](Settings& settings) { settings.set_balancer_mode(mode); }));
  }
  Balancer::Status status() { return automation().balancer().status(); }
  bool AreApart() const { return NodeOf("x") != NodeOf("y"); }
};

TEST_F(BalancerTest, IsOffByDefaultAndSamplesStayOutOfTheLog) {
  Wait(1);
  const std::string before = Snapshot();
  Wait(2 * kLearning);
  EXPECT_EQ(status().load.cpu_milli, 8000U);
  EXPECT_EQ(status().nodes_above_threshold, 1U);
  EXPECT_EQ(status().plan, nullptr);
  EXPECT_EQ(Snapshot(), before);
}

TEST_F(BalancerTest, RecommendsWithAReasonAndAppliesOnlyWhenAsked) {
  SetMode(Settings::RECOMMEND);
  Wait(kLearning);
  ASSERT_THAT(status().plan->steps, SizeIs(1));
  EXPECT_THAT(status().plan->steps[0].reason, HasSubstr(R"(node "a" goes from 100 % to 50 %)"));
  EXPECT_FALSE(AreApart());
  SetMode(Settings::APPLY);
  Wait(kLearning);
  EXPECT_TRUE(AreApart());
  EXPECT_EQ(hosts.transfers(), 1U);
}

TEST_F(BalancerTest, NewLeaderWaitsForHistoryAndSaysSo) {
  Wait(kLearning);
  Elect();
  SetMode(Settings::APPLY);
  Wait(3 * kInterval);
  EXPECT_EQ(status().plan->vms_without_history, 2U);
  EXPECT_FALSE(AreApart());
  Wait(kLearning);
  EXPECT_TRUE(AreApart());
}

TEST_F(BalancerTest, VmsRestAfterAnyMigrationAndAcrossElections) {
  Do(calls::Configure(
      [](Settings& settings) { settings.set_balancer_rest_seconds(3 * kLearning); }));
  for (const char* vm : {"x", "y"}) Do(calls::Migrate(vm, "b"));
  Wait(10);
  SetMode(Settings::APPLY);
  Elect();
  Wait(2 * kLearning);
  EXPECT_EQ(status().plan->resting_vms, 2U);
  EXPECT_FALSE(AreApart());
  Wait(3 * kLearning);
  EXPECT_TRUE(AreApart());
}

TEST_F(BalancerTest, BacksOffFromVmsWhoseMigrationsFail) {
  Do(calls::Configure([](Settings& settings) { settings.set_balancer_rest_seconds(20); }));
  hosts["b"].fails_transfers = true;
  SetMode(Settings::APPLY);
  Wait(1500);
  for (const char* vm : {"x", "y"}) EXPECT_EQ(table().vm(VmIdOf(vm)).failed_balancing(), 3U);
  hosts["b"].Repair();
  Wait(400);
  EXPECT_TRUE(AreApart());
}

TEST_F(BalancerTest, YieldsToMaintenance) {
  Do(calls::AddNode({.name = "c", .capacity = Size(1), .labels = {{"old", "yes"}}}));
  const uint64_t id =
      Do(calls::Maintain({.selector = {{.key = "old", .values = {"yes"}}}, .runs_command = false}));
  SetMode(Settings::APPLY);
  Wait(kLearning);
  EXPECT_THAT(status().waiting_for, HasSubstr("is maintaining nodes"));
  EXPECT_FALSE(AreApart());
  Do(calls::Cancel(id));
  Wait(3 * kInterval);
  EXPECT_TRUE(AreApart());
}

TEST_F(BalancerTest, DoesNotMoveToASilentNode) {
  hosts["b"].is_connected = false;
  SetMode(Settings::APPLY);
  Wait(2 * kLearning);
  EXPECT_THAT(status().plan->steps, SizeIs(0));
}

TEST_F(BalancerTest, MarksANodeWithTheReasonForAsLongAsItStaysOverloaded) {
  // A simulated guest demands at most its vCPUs, so the host must have fewer cores.
  AllowOverfullNodes();
  Call shrink = {.op = RequestOp::kUpdateNode, .name = "a"};
  EncodeNodeUpdate({.capacity = Resources{.vcpu_milli = 7000, .memory_mib = 8192}}, shrink.body);
  Do(shrink);
  Wait(kLearning);
  EXPECT_EQ(Node("a").overload(), "its CPU demand stays high: the balancer is off");
  SetMode(Settings::RECOMMEND);
  Wait(2 * kInterval);
  EXPECT_THAT(Node("a").overload(), HasSubstr("only recommends"));
  Do(calls::SetCordoned("b", true));
  SetMode(Settings::APPLY);
  Wait(2 * kInterval);
  EXPECT_THAT(Node("a").overload(), HasSubstr("no other node"));
  const std::string before = Snapshot();
  Wait(3 * kInterval);
  EXPECT_EQ(Snapshot(), before);
  Elect();
  for (int second = 0; second < kLearning; ++second) {
    Wait(1);
    ASSERT_NE(Node("a").overload(), "");
  }
  Do(calls::SetCordoned("b", false));
  Wait(4 * kInterval);
  EXPECT_EQ(Node("a").overload(), "");
}

TEST_F(BalancerTest, PlannedMovesDoNotHideASevereOverload) {
  SetMode(Settings::APPLY);
  const RebalancePlan plan;  // in which no node is stuck
  for (const bool is_severe : {false, true}) {
    const Overload overload = {.node = IdOf("a"), .is_lasting = true, .is_severe = is_severe};
    const OverloadFindings findings = {.overloads = {&overload, 1}, .plan = &plan};
    EXPECT_THAT(ListOverloadChanges(planner().planned(), findings, {}), SizeIs(is_severe));
  }
}

TEST_F(BalancerTest, MildOverloadIsNoProblem) {
  hosts.SetDemand("x", 2900);
  Wait(kLearning);
  SetMode(Settings::APPLY);
  Wait(2 * kInterval);
  EXPECT_THAT(status().plan->stuck_names, testing::ElementsAre("a"));
  EXPECT_EQ(Node("a").overload(), "");
}

TEST_F(BalancerTest, ModeApplyImpliesLoadAwarePlacementUnlessThatIsOff) {
  for (const auto mode : {Settings::APPLY, Settings::RECOMMEND}) {
    SetMode(mode);
    EXPECT_EQ(table().settings().load_aware_placement(), mode == Settings::APPLY);
  }
  Do(calls::Configure([](Settings& settings) { settings.set_load_aware_placement(false); }));
  SetMode(Settings::APPLY);
  EXPECT_FALSE(table().settings().load_aware_placement());
}

TEST_F(BalancerTest, PlacementAndRecoveryCanUseTheLoad) {
  Do(calls::Delete("y"));  // leaves room on the busy host
  AddHosts("c");
  Boot("lost", {.node = "c"});
  Do(calls::Configure([](Settings& settings) {
    settings.set_load_threshold_percent(50);
    settings.set_load_aware_placement(true);
  }));
  Wait(3 * kInterval);
  PowerOffAndFence("c");
  Boot("new", {});
  EXPECT_EQ(NodeOf("lost"), "b");
  EXPECT_EQ(NodeOf("new"), "b");
}

// Either host has the bookings for both VMs, but not the memory.
class UnmeasuredClusterTest : public LifecycleTest {
 protected:
  static constexpr int kInterval = 30;

  UnmeasuredClusterTest() {
    Resources capacity = Size(8);
    capacity.vcpu_milli *= 2;
    for (const std::string node : {"a", "b"}) {
      Do(calls::AddNode({.name = node, .capacity = capacity, .overcommit = {.memory = 2000}}));
      hosts[node] = {};
      Wait(2);
      Boot("on-" + node, {.vcpus = 6, .node = node});
    }
    Do(calls::Configure([](Settings& settings) {
      settings.set_load_interval_seconds(kInterval);
      settings.set_load_aware_placement(true);
    }));
    Elect();
  }
};

TEST_F(UnmeasuredClusterTest, NewLeaderDoesNotConsolidateByBookings) {
  for (const int seconds : {0, 5 * kInterval}) {
    Wait(seconds);
    Sandbox sandbox(planner());
    const auto vms = sandbox.ListResidents(Sandbox::Purpose::kRebalance);
    EXPECT_THAT(PlanRebalance(sandbox.engine(), vms, {}, [] { return false; })->moves, SizeIs(0));
  }
}

TEST_F(UnmeasuredClusterTest, DrainAwaitsSamplesForThreeIntervalsWithoutItsFallback) {
  const uint64_t drain = Do(calls::Drain("a", stored::EVICTION_STOP));
  Wait(kInterval);
  ExpectBlocked(drain, "on-a", "measured memory use");
  ExpectRunsOnlyOn("on-a", "a");
  Wait(4 * kInterval);
  ExpectRunsOnlyOn("on-a", "b");
}

TEST_F(UnmeasuredClusterTest, RecoveryAwaitsSamplesForThreeIntervals) {
  const uint64_t recovery = PowerOffAndFence("a");
  Wait(2 * kInterval);
  ExpectBlocked(recovery, "on-a", "measured memory use");
  Wait(3 * kInterval);
  ExpectRunsOnlyOn("on-a", "b");
}

// Node b has 8 GiB, a guest that uses 3 GiB, and an idle one of 8 GiB. Node a has three guests that
// use 2 GiB each. No further summary of the load arrives.
class OutdatedSummaryTest : public LifecycleTest {
 protected:
  OutdatedSummaryTest() {
    for (const std::string node : {"a", "b"}) {
      Do(calls::AddNode({.name = node,
                         .capacity = {.vcpu_milli = 24000, .memory_mib = 8192},
                         .overcommit = {.memory = 3000}}));
      hosts[node] = {};
    }
    Wait(2);
    for (const char* vm : {"x", "y", "z"}) Boot(vm, {.vcpus = 2, .node = "a"});
    Boot("busy", {.vcpus = 3, .node = "b"});
    Boot("idle", {.vcpus = 8, .node = "b"});
  }
  void Summarize() {
    Sandbox sandbox(planner());
    std::vector<ResidentVm> vms = sandbox.ListResidents(Sandbox::Purpose::kRebalance);
    std::vector<LoadHistory> histories(vms.size());
    for (size_t i = 0; i < vms.size(); ++i) {
      const bool is_idle = sandbox.KeyOf(vms[i].id).name == "idle";
      histories[i].Record(0,
                          {.memory_mib = is_idle ? 1 : vms[i].claim.demand.resources.memory_mib});
      vms[i].load = &histories[i];
    }
    SetLoad(SummarizeLoad(sandbox.state().ledger().fleet(), vms, {}));
  }
  void MoveToB(const char* vm) {
    Do(calls::Migrate(vm, "b"));
    Wait(10);
    ExpectRunsOnlyOn(vm, "b");
  }
};

TEST_F(OutdatedSummaryTest, DrainCountsTheVmsThatReplaceAnIdleOne) {
  Summarize();
  MoveToB("x");
  Do(calls::Delete("idle"));
  Wait(10);
  MoveToB("y");
  const uint64_t drain = Do(calls::Drain("a", stored::EVICTION_STOP));
  Wait(10);
  ExpectRunsOnlyOn("z", "a");
  ExpectBlocked(drain, "z", "measured memory use");
}

TEST_F(OutdatedSummaryTest, RecoveryCountsAVmThatHasStarted) {
  Do(calls::Stop("busy"));
  Wait(10);
  Summarize();
  for (const char* vm : {"x", "y"}) MoveToB(vm);
  Do(calls::Start("busy"));
  const uint64_t recovery = PowerOffAndFence("a");
  Wait(10);
  ExpectBlocked(recovery, "z", "measured memory use");
}

TEST_F(OutdatedSummaryTest, RollbackOfAStopAndAMoveRestoresTheMemoryInUse) {
  Summarize();
  Sandbox sandbox(planner());
  PlannedState& state = sandbox.mutable_state();
  const NodeId b = state.ledger().fleet().Find("b");
  const int64_t before = ComputeMemoryInUse(state.engine(), Fleet::RowOf(b));
  EXPECT_EQ(before, 3 * 1024 + 1);
  {
    const Savepoint savepoint(state, Savepoint::Kind::kDryRun);
    KnownVm vm = state.FindVm("x").value_or(KnownVm{});
    const auto id = static_cast<uint64_t>(vm.id);
    const auto record = std::make_shared<LifecycleRecord>();
    record->value.set_id(id);
    *record->value.mutable_vm() = state.lifecycle().vm(id);
    record->value.mutable_vm()->set_stopped(true);
    record->value.mutable_vm()->set_observed(stored::VM_STOPPED);
    state.ReplaceRecord(RecordKind::kVm, id, record);
    vm.node = b;
    state.SetVm("x", vm);
    EXPECT_NE(ComputeMemoryInUse(state.engine(), Fleet::RowOf(b)), before);
  }
  EXPECT_EQ(ComputeMemoryInUse(state.engine(), Fleet::RowOf(b)), before);
}

using FailoverReserveTest = LifecycleTest;

TEST_F(FailoverReserveTest, OnlyDrainsAndRecoveryUseIt) {
  AddHosts("abc", 4);
  Do(calls::SetFailoverReserve(33));
  for (const char* vm : {"w", "x", "y", "z"}) Boot(vm, {.vcpus = 2});
  Elect();
  EXPECT_THAT(Try(calls::Submit("more")).message, HasSubstr("failover reserve"));
  EXPECT_FALSE(Try(calls::Place("more")).code == OutcomeCode::kOk);
  Do(calls::Submit("queued", {.wait = true}));
  const std::string drained = NodeOf("w");
  const uint64_t drain = Do(calls::Drain(drained));
  Settle();
  EXPECT_EQ(Op(drain).state(), stored::Operation::SUCCEEDED);
  Do(calls::SetCordoned(drained, false));
  const uint64_t recovery = PowerOffAndFence(NodeOf("w"));
  Settle();
  EXPECT_EQ(Op(recovery).state(), stored::Operation::SUCCEEDED);
  EXPECT_EQ(NodeOf("queued"), "");
}

TEST_F(FailoverReserveTest, QueuedVmStartsWhenCapacityIsFreedElsewhereOrTheReserveShrinks) {
  AddHosts("ab", 4);
  Do(calls::SetFailoverReserve(50));
  Boot("old", {.vcpus = 4, .node = "a"});
  ExpectRefused(calls::SetFailoverReserve(91), OutcomeCode::kBadArgument, "90");
  Do(calls::Submit("first", {.vcpus = 3, .node = "b", .wait = true}));
  Do(calls::Delete("old"));
  Settle();
  EXPECT_EQ(NodeOf("first"), "b");
  EXPECT_NE(Try(calls::Resize("first", {.vcpu_milli = 4001, .memory_mib = 1})).code,
            OutcomeCode::kOk);
  Do(calls::Submit("second", {.vcpus = 2, .wait = true}));
  Settle();
  EXPECT_EQ(NodeOf("second"), "");
  Do(calls::SetFailoverReserve(25));
  Settle();
  EXPECT_EQ(NodeOf("second"), "a");
}

}  // namespace

}  // namespace blixard::scheduler::lifecycle
