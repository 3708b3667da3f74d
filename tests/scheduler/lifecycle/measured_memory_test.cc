// Recoveries and the queue on hosts that report overcommitted memory. Each seed times the samples,
// stops and elections differently.
#include <cstdint>
#include <string>

#include "memory_optimization/split_mix.h"
#include "scheduler/operations/failover.h"
#include "scheduler/replicated/leader/sandbox.h"
#include "tests/scheduler/lifecycle/fixture.h"
#include "tests/scheduler/lifecycle/memory_simulation.h"

namespace blixard::scheduler::lifecycle {
namespace {

// Each host has 16 GiB and can book 24. Host b has room for the VM of host a, and little more.
class MeasuredMemoryTest : public LifecycleTest, public testing::WithParamInterface<uint64_t> {
 protected:
  static constexpr int kInterval = 10;

  MeasuredMemoryTest() {
    for (const std::string node : {"a", "b"}) {
      Do(calls::AddNode({.name = node,
                         .capacity = {.vcpu_milli = 64000, .memory_mib = 16384},
                         .overcommit = {.memory = 1500}}));
      hosts[node] = {};
    }
    Wait(2);
    Boot("lost", {.vcpus = 8, .node = "a", .priority = 5});
    Boot("base", {.vcpus = 15, .node = "b"});
    UseGib("lost", 8);
    UseGib("base", 4);
  }
  void UseGib(const std::string& vm, uint32_t gib) { hosts.SetDemand(vm, 100, gib * 1024); }
  void WaitIntervals(int at_least) {
    Wait(at_least * kInterval + static_cast<int>(random_.Below(kInterval)));
  }
  void PlaceByLoad() {
    Do(calls::Configure([](stored::Settings& settings) {
      settings.set_load_interval_seconds(kInterval);
      settings.set_load_aware_placement(true);
    }));
    WaitIntervals(4);
  }
  void ElectWithoutSamplesOfB() {
    hosts["b"].reports_load = false;
    Elect();
    WaitIntervals(0);
  }
  void RepairB() {
    hosts["b"].Repair();
    WaitIntervals(5);
  }
  // Host b then lacks memory before it lacks bookings.
  void ReplaceBase(uint32_t gib) {
    Do(calls::Delete("base"));
    Wait(10);
    Boot("busy", {.vcpus = gib, .node = "b"});
    UseGib("busy", gib);
  }
  void SilenceA() {
    hosts["a"].PowerOff();
    Wait(kLease + 5);
    ASSERT_TRUE(Node("a").silent());
  }

  memory::SplitMix random_{GetParam()};
};

TEST_P(MeasuredMemoryTest, RecoveryPreemptsOnce) {
  Boot("victim", {.vcpus = 2, .node = "b", .preemptible = true});
  UseGib("victim", 1);
  PlaceByLoad();
  hosts["b"].stalls_stops = true;
  PowerOffAndFence("a");
  WaitIntervals(1);
  if (GetParam() % 2 == 0) ElectWithoutSamplesOfB();
  hosts["b"].stalls_stops = false;
  Wait(4);
  EXPECT_NE(Try(calls::Submit("rival", {.vcpus = 2})).code, OutcomeCode::kOk);
  RepairB();
  ExpectRunsOnlyOn("lost", "b");
  EXPECT_EQ(hosts.starts("victim"), 1);
}

TEST_P(MeasuredMemoryTest, RecoveryFollowsTheFirstSamplesOfANewLeader) {
  PlaceByLoad();
  Do(calls::Configure([](stored::Settings& all) { all.set_load_interval_seconds(300); }));
  ElectWithoutSamplesOfB();
  PowerOffAndFence("a");
  Wait(20);
  EXPECT_EQ(NodeOf("lost"), "a");
  hosts["b"].Repair();
  Wait(20);
  ExpectRunsOnlyOn("lost", "b");
}

TEST_P(MeasuredMemoryTest, BalancerFreesMeasuredMemoryForARecovery) {
  Boot("small", {.vcpus = 1, .node = "b"});
  Boot("medium", {.vcpus = 2, .node = "b"});
  UseGib("small", 1);
  UseGib("medium", 2);
  AddHosts("c", 4);
  UseGib("base", 8);
  PlaceByLoad();
  Do(calls::Configure(
      [](stored::Settings& all) { all.set_balancer_mode(stored::Settings::APPLY); }));
  PowerOffAndFence("a");
  WaitIntervals(4);
  ExpectRunsOnlyOn("lost", "b");
  EXPECT_EQ(hosts.transfers(), 2U);
}

TEST_P(MeasuredMemoryTest, RecoveryUsesItsReservation) {
  Do(calls::Reserve(1, {.vcpus = 8, .node = "b", .wait_seconds = 3600}));
  PlaceByLoad();
  PowerOffAndFence("a");
  Wait(4);
  ExpectRunsOnlyOn("lost", "b");
}

TEST_P(MeasuredMemoryTest, RecoveryThatAwaitsSamplesKeepsItsRoom) {
  PlaceByLoad();
  ElectWithoutSamplesOfB();
  PowerOffAndFence("a");
  WaitIntervals(0);
  EXPECT_THAT(Try(calls::Submit("rival", {.vcpus = 2})).message, testing::HasSubstr("is held"));
  RepairB();
  ExpectRunsOnlyOn("lost", "b");
}

TEST_P(MeasuredMemoryTest, ElectionAdmitsNoRequestThatWaitsForMemory) {
  UseGib("base", 12);
  PlaceByLoad();
  Do(calls::Submit("queued", {.vcpus = 8, .node = "b", .wait = true}));
  ElectWithoutSamplesOfB();
  WaitIntervals(0);
  RepairB();
  EXPECT_EQ(NodeOf("queued"), "");
  UseGib("base", 4);
  WaitIntervals(3);
  ExpectRunsOnlyOn("queued", "b");
}

TEST_P(MeasuredMemoryTest, LaterWorkLeavesTheMemoryThatALostVmNeeds) {
  ReplaceBase(7);
  PlaceByLoad();
  SilenceA();
  EXPECT_THAT(Try(calls::Submit("large", {.vcpus = 2})).message, testing::HasSubstr("is held"));
  EXPECT_NE(Try(calls::Resize("busy", Size(9))).code, OutcomeCode::kOk);
  Do(calls::Submit("queued", {.vcpus = 2, .wait = true}));
  Boot("small", {.vcpus = 1});
  UseGib("small", 1);
  if (GetParam() % 2 == 0) Elect();
  WaitIntervals(2);
  PowerOffAndFence("a");
  WaitIntervals(0);
  Wait(4);
  ExpectRunsOnlyOn("lost", "b");
  EXPECT_EQ(NodeOf("queued"), "");
}

TEST_P(MeasuredMemoryTest, RecoveredGroupLeavesTheMemoryOfAHigherPriority) {
  ReplaceBase(5);
  Do(calls::Configure([](stored::Settings& all) { all.set_mass_failure_percent(100); }));
  AddHosts("c");
  Do(calls::AddGroup("g", {.kind = GroupRuleKind::kTogether}));
  for (const char* vm : {"x", "y"}) {
    Boot(vm, {.vcpus = 2, .node = "c", .group = "g"});
    hosts.SetDemand(vm, 100, 64);
  }
  PlaceByLoad();
  SilenceA();
  PowerOffAndFence("c");
  for (const char* vm : {"x", "y"}) UseGib(vm, 2);
  WaitIntervals(6);
  PowerOffAndFence("a");
  WaitIntervals(6);
  ExpectRunsOnlyOn("lost", "b");
}

TEST_P(MeasuredMemoryTest, PreemptorLeavesTheMemoryThatALostVmNeeds) {
  ReplaceBase(6);
  Boot("idle", {.vcpus = 10, .node = "b", .preemptible = true});
  UseGib("idle", 1);
  PlaceByLoad();
  SilenceA();
  Do(calls::Submit("rival", {.vcpus = 9, .priority = 1, .wait = true, .preempt = true}));
  UseGib("rival", 9);
  WaitIntervals(2);
  ExpectRunsOnlyOn("idle", "b");
  if (GetParam() % 2 == 0) {
    PowerOffAndFence("a");
    Wait(4);
    return ExpectRunsOnlyOn("lost", "b");
  }
  Do(calls::Stop("lost"));
  WaitIntervals(2);
  ExpectRunsOnlyOn("rival", "b");
}

// The VMs use 8 or 20 GiB together, and must all move to host a.
TEST_P(MeasuredMemoryTest, RolloutIsRefusedOnlyIfTheMeasuredMemoryDoesNotFit) {
  const bool fits = GetParam() % 2 == 0;
  for (const std::string vm : {"base", "lost"}) Do(calls::Delete(vm));
  Wait(10);
  for (const std::string vm : {"w", "x", "y", "z"}) {
    Boot(vm, {.vcpus = 5, .node = "b"});
    UseGib(vm, fits ? 2 : 5);
  }
  PlaceByLoad();
  const uint64_t id = Do(calls::Maintain());
  for (int i = 0; i < 600 && !IsFinished(Op(id)); ++i) Wait(1);
  EXPECT_EQ(Op(id).state(), fits ? stored::Operation::SUCCEEDED : stored::Operation::FAILED)
      << Op(id).reason();
  EXPECT_EQ(hosts.maintained().size(), fits ? 2U : 0U);
}

TEST_P(MeasuredMemoryTest, HoldOutlastsTheSamplesOfTheLostVm) {
  Do(calls::Configure([](stored::Settings& settings) { settings.set_lease_seconds(kInterval); }));
  ReplaceBase(7);
  UseGib("lost", 1);
  PlaceByLoad();
  hosts["a"].PowerOff();
  Wait(kInterval + 3);
  EXPECT_THAT(Try(calls::Submit("rival", {.vcpus = 4, .node = "b"})).message,
              testing::HasSubstr("is held"));
  WaitIntervals(4);
  PowerOffAndFence("a");
  EXPECT_EQ(NodeOf("lost"), "b");
}

TEST_P(MeasuredMemoryTest, HoldOutlastsASpikeButNotItsTimeLimit) {
  ReplaceBase(12);
  UseGib("busy", 7);
  PlaceByLoad();
  SilenceA();
  Do(calls::Submit("queued", {.vcpus = 4, .wait = true}));
  UseGib("busy", 10);
  WaitIntervals(3);
  PowerOffAndFence("a");
  EXPECT_EQ(NodeOf("queued"), "");
  const bool is_spike = GetParam() % 2 == 0;
  if (is_spike) UseGib("busy", 7);
  WaitIntervals(is_spike ? 3 : 60);
  ExpectRunsOnlyOn(is_spike ? "lost" : "queued", "b");
}

TEST_P(MeasuredMemoryTest, HeldMemoryFollowsTheSamples) {
  ReplaceBase(7);
  UseGib("busy", 1);
  PlaceByLoad();
  SilenceA();
  Boot("first", {.vcpus = 1});
  UseGib("first", 1);
  UseGib("busy", 7);
  WaitIntervals(3);
  EXPECT_THAT(Try(calls::Submit("second", {.vcpus = 1})).message, testing::HasSubstr("is held"));
  UseGib("busy", 6);
  WaitIntervals(3);
  EXPECT_EQ(Try(calls::Submit("second", {.vcpus = 1})).code, OutcomeCode::kOk);
}

TEST_P(MeasuredMemoryTest, NoFallbackStopsAVmThatLacksMemoryBesideHeldRoom) {
  ReplaceBase(7);
  Boot("pinned", {.vcpus = 10, .node = "a", .pinned = true});
  AddHosts("c", 10);
  Boot("drained", {.vcpus = 10, .node = "c"});
  PlaceByLoad();
  SilenceA();
  const uint64_t drain = Do(calls::Drain("c", stored::EVICTION_STOP));
  WaitIntervals(1);
  ExpectRunsOnlyOn("drained", "c");
  ExpectBlocked(drain, "drained", "measured memory use");
}

TEST_P(MeasuredMemoryTest, AbsorbedLossIsRecoveredWithoutTheSamplesOfTheLostVm) {
  const auto used_gib = static_cast<uint32_t>(4 + GetParam());
  UseGib("base", used_gib);
  UseGib("lost", 2);
  PlaceByLoad();
  Sandbox sandbox(planner());
  const auto vms = sandbox.ListResidents(Sandbox::Purpose::kFailover);
  const bool is_absorbed =
      PlanFailover(sandbox.engine(), vms, "", [] { return false; }).value().at(0).is_absorbed();
  EXPECT_EQ(is_absorbed, used_gib <= 8);
  SilenceA();
  WaitIntervals(1);
  PowerOffAndFence("a");
  Wait(4);
  EXPECT_EQ(NodeOf("lost"), is_absorbed ? "b" : "a");
}

// A deletion keeps one lost VM from its target for a moment, so it takes that of the other.
TEST(MemorySimulationTest, LostVmsSwapTheirHolds) {
  EXPECT_EQ(SimulateMemoryOvercommit(714008), 2U);
}

INSTANTIATE_TEST_SUITE_P(Seeds, MeasuredMemoryTest, testing::Range<uint64_t>(1, 9));

}  // namespace
}  // namespace blixard::scheduler::lifecycle
