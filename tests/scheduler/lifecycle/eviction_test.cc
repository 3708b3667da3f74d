// Drains and recovery with pools, mixed CPUs and eviction strategies.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <string>

#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

using namespace calls;
using enum OutcomeCode;
using stored::Operation;
using Kind = Prediction::Effect::Kind;

class EvictionTest : public LifecycleTest {
 protected:
  EvictionTest() {
    for (const char* host : {"a", "b", "c"}) hosts.Install(host, "t");
    AddHosts("abc");
  }
  void BootOnA(const std::string& vm, Wish wish = {}) {
    wish.node = "a";
    wish.template_name = "t";
    Boot(vm, wish);
  }
  // Their budget lets only one of them be unavailable.
  void BootPairOnA(Wish wish = {}) {
    Do(AddGroup("pair", {.kind = GroupRuleKind::kApart, .required = false}));
    Do(SetBudget("pair", 1));
    wish.group = "pair";
    for (const char* vm : {"v0", "v2"}) BootOnA(vm, wish);
  }
  void MakeAFaster() {
    hosts.SetCpu("a", "avx2,base");
    hosts.SetCpu("b", "base");
    hosts.SetCpu("c", "base");
    Wait(2);
  }
  int64_t CountStops(const Call& call) const {
    return std::ranges::count(DryRun(call).effects, Kind::kStop, &Prediction::Effect::kind);
  }
  uint64_t Used(const char* pool) const {
    const PoolTable& pools = state().ledger().fleet().pools();
    return pools.at(pools.Find(pool)).used;
  }
};

TEST_F(EvictionTest, FullPoolDoesNotBlockADrainOrARecovery) {
  Do(SetPool({.name = "san", .capacity = 1000, .is_default_storage = true}));
  BootOnA("v", {.disk_gib = 1000});
  EXPECT_EQ(Try(Submit("w", {.disk_gib = 1})).code, kNoFit);
  Do(Drain("a"));
  Wait(10);
  Elect();
  PowerOffAndFence(NodeOf("v"));
  Wait(10);
  EXPECT_EQ(Status("v").observed, stored::VM_RUNNING);
  EXPECT_EQ(Used("san"), 1000U);
  const Call remove = Lifecycle("san", [](Body& body) { body.set_delete_pool(true); });
  ExpectRefused(remove, kUnsuitable, "san");
  Do(Delete("v"));
  Wait(10);
  Do(remove);
}

TEST_F(EvictionTest, PendingVmStartsWhenItsPoolGetsRoom) {
  ExpectRefused(Submit("v", {.pool = "licences"}), kNoPool, "licences");
  Do(SetPool({.name = "licences", .capacity = 1}));
  BootOnA("v", {.pool = "licences"});
  Boot("w", {.wait = true, .pool = "licences"});
  Boot("x", {.wait = true, .pool = "licences"});
  EXPECT_THAT(Status("w").message, testing::HasSubstr("pool \"licences\""));
  Do(Delete("v"));
  Wait(10);
  EXPECT_NE(NodeOf("w"), "");
  EXPECT_EQ(NodeOf("x"), "");
  Do(SetPool({.name = "licences", .capacity = 2}));
  Wait(2);
  EXPECT_NE(NodeOf("x"), "");
}

TEST_F(EvictionTest, VmWithLocalDisksIsNeitherDrainedNorRecovered) {
  BootOnA("moved", {.local_disks = true});
  const uint64_t drain = Do(Drain("a", stored::EVICTION_RESTART));
  Wait(10);
  ExpectBlocked(drain, "moved", "local disks");
  ExpectRunsOnlyOn("moved", "a");
  const uint64_t recovery = PowerOffAndFence("a");
  Wait(10);
  ExpectBlocked(recovery, "moved", "local disks");
  ExpectRefused(Migrate("moved", "b"), kUnsuitable, "local disks");
  Do(Lifecycle("moved", [](Body& body) {
    body.mutable_migrate()->set_target("b");
    body.mutable_migrate()->set_disks_moved(true);
  }));
  Wait(10);
  ExpectRunsOnlyOn("moved", "b");
}

TEST_F(EvictionTest, QueuedRestartFollowsANewEvictionStrategy) {
  BootPairOnA({.eviction = stored::EVICTION_RESTART});
  const uint64_t drain = Do(Drain("a"));
  ASSERT_NE(Status("v2").target, "");
  for (const char* vm : {"v0", "v2"}) Do(SetEviction(vm, stored::EVICTION_MIGRATE));
  Settle();
  EXPECT_EQ(Op(drain).state(), Operation::SUCCEEDED);
  EXPECT_EQ(hosts.starts("v0"), 2);  // its stop had been ordered
  EXPECT_EQ(hosts.starts("v2"), 1);
}

TEST_F(EvictionTest, QueuedRestartEndsWithItsFallback) {
  MakeAFaster();
  BootPairOnA();
  const uint64_t drain = Do(Drain("a", stored::EVICTION_RESTART));
  ASSERT_NE(Status("v2").target, "");
  Do(Drain("a"));
  Settle();
  ExpectBlocked(drain, "v2", "avx2");
  EXPECT_EQ(hosts.starts("v2"), 1);
}

TEST_F(EvictionTest, QueuedLiveMigrationFollowsANewEvictionStrategy) {
  BootPairOnA();
  Do(Drain("a"));
  ASSERT_NE(Status("v2").target, "");
  Do(SetEviction("v2", stored::EVICTION_STOP));
  Settle();
  EXPECT_EQ(NodeOf("v2"), "a");
  EXPECT_TRUE(Status("v2").is_parked);
}

TEST_F(EvictionTest, QueuedRestartSparesAGpuThatHasFailed) {
  for (const char* node : {"a", "b"}) Do(ChangeNode(node, {.devices = {.set = {{"T4", 2}}}}));
  BootPairOnA({.gpus = 1, .eviction = stored::EVICTION_RESTART});
  Do(Drain("a"));
  ASSERT_EQ(Status("v2").target, "b");
  Do(ChangeNode("b", {.fail_devices = 0b10}));
  Settle();
  ExpectRunsOnlyOn("v0", "b");
  ExpectRunsOnlyOn("v2", "a");
  EXPECT_EQ(hosts.starts("v2"), 1);
}

TEST_F(EvictionTest, QueuedMigrationSparesANodeThatWasReserved) {
  BootPairOnA();
  const uint64_t drain = Do(Drain("a"));
  const std::string target = Status("v2").target;
  Do(ChangeNode(target, {.tenants = {.set = {"blue"}}}));
  Settle();
  EXPECT_EQ(Op(drain).state(), Operation::SUCCEEDED);
  EXPECT_NE(NodeOf("v2"), target);
}

TEST_F(EvictionTest, PreemptedVmUsesItsBudgetWheneverItShouldRun) {
  BootPairOnA({.vcpus = 4, .priority = -1, .preemptible = true});
  for (const char* node : {"b", "c"}) Do(SetCordoned(node, true));
  const Wish urgent = {.vcpus = 4, .preempt = true};
  Do(Submit("first", urgent));
  Settle();
  ASSERT_EQ(NodeOf("v2"), "");
  Do(Stop("v2"));
  EXPECT_EQ(DryRun(Submit("second", urgent)).code, kOk);
  Do(Start("v2"));
  EXPECT_EQ(Try(Submit("second", urgent)).code, kNoFit);
}

TEST_F(EvictionTest, RunningGuestWaitsForAHostWithItsCpu) {
  MakeAFaster();
  BootOnA("v0");
  BootOnA("v1");  // with a baseline model
  const uint64_t drain = Do(Drain("a"));
  Wait(10);
  ExpectBlocked(drain, "v0", "avx2");
  ExpectRunsOnlyOn("v0", "a");
  EXPECT_NE(NodeOf("v1"), "a");
  hosts.SetCpu("c", "avx2,avx512,base");
  Wait(10);
  ExpectRunsOnlyOn("v0", "c");
  EXPECT_EQ(hosts.starts("v0"), 1);
}

TEST_F(EvictionTest, MigrationAfterARebootWaitsForTheGuestsNewCpu) {
  hosts.SetCpu("a", "base");
  BootOnA("v0");
  MakeAFaster();
  hosts["a"].PowerOff();
  hosts["a"].Repair();
  Wait(1);  // the agent joins
  const uint64_t id = Do(calls::Migrate("v0", "b"));
  Wait(10);
  EXPECT_THAT(Op(id).last_error(), testing::HasSubstr("avx2"));
  EXPECT_EQ(hosts.incompatible_transfers(), 0U);
  ExpectRunsOnlyOn("v0", "a");
}

TEST_F(EvictionTest, CpuIsCheckedUntilTheTransferStarts) {
  MakeAFaster();
  BootOnA("v1");
  hosts["a"].cpus[VmIdOf("v1")] = "avx2,base";  // restarted by hand
  hosts["b"].is_connected = false;
  const uint64_t id = Do(calls::Migrate("v1", "b"));
  Wait(5);
  EXPECT_THAT(Op(id).last_error(), testing::HasSubstr("avx2"));
  ExpectRunsOnlyOn("v1", "a");
}

TEST_F(EvictionTest, FallbackRestartsOnlyWhatCannotMigrate) {
  MakeAFaster();
  BootOnA("v0");
  BootOnA("v1");
  EXPECT_EQ(CountStops(Drain("a")), 0);
  EXPECT_EQ(CountStops(Drain("a", stored::EVICTION_RESTART)), 1);
  const uint64_t drain = Do(Drain("a", stored::EVICTION_RESTART));
  Wait(15);
  EXPECT_EQ(Op(drain).state(), Operation::SUCCEEDED);
  ExpectRunsOnlyOn("v0", NodeOf("v0"));
  EXPECT_EQ(hosts.starts("v0"), 2);
  EXPECT_EQ(hosts.starts("v1"), 1);
  EXPECT_EQ(table().cpu_features(table().vm(VmIdOf("v0"))), "base");
}

TEST_F(EvictionTest, DrainEndsOnlyOnceARestartedVmRuns) {
  BootOnA("v", {.eviction = stored::EVICTION_RESTART});
  hosts["b"].fails_starts = hosts["c"].fails_starts = true;
  const uint64_t drain = Do(Drain("a"));
  Wait(15);
  Elect();
  Wait(1);
  ExpectBlocked(drain, "v", "has not started");
  hosts["b"].Repair();
  hosts["c"].Repair();
  Wait(60);
  EXPECT_EQ(Op(drain).state(), Operation::SUCCEEDED);
}

TEST_F(EvictionTest, GrowingGuestKeepsTheCellWithItsPages) {
  const CellSpec cell = {.vcpu_milli = 4000, .memory_mib = 4096};
  Do(AddNode({.name = "d",
              .capacity = Size(8),
              .cells = {cell, cell},
              .cell_resources = {{"hugepages-1Gi", {2, 3}}}}));
  hosts["d"] = {};
  hosts.Install("d", "t");
  Wait(4);
  Boot("v", {.node = "d", .template_name = "t", .huge_page_mib = 1024});
  ExpectRunsOnlyOn("v", "d");
  Do(Resize("v", Size(2)));
  ExpectRefused(Resize("v", Size(3)), kUnsuitable, "stop it first");
  ExpectRefused(Resize("v", Size(1)), kUnsuitable, "giving up huge pages");
  Do(Stop("v"));
  Wait(4);
  Do(Resize("v", Size(3)));
}

TEST_F(EvictionTest, ReportedBlockerBlocksTheDryRun) {
  BootOnA("v");
  hosts["a"].details[VmIdOf("v")].mutable_status()->set_migration_blocker("it has GPUs");
  Wait(2);
  EXPECT_THAT(DryRun(Drain("a")).operations.at(0).reason(), testing::HasSubstr("it has GPUs"));
}

TEST_F(EvictionTest, ThreeAntiAffineVmsOnThreeHostsCanBeMaintained) {
  Do(AddGroup("apart", {.kind = GroupRuleKind::kApart}));
  for (const char* host : {"a", "b", "c"})
    Boot(host, {.node = host, .group = "apart", .template_name = "t"});
  for (const char* host : {"a", "b", "c"}) {
    const uint64_t drain = Do(Drain(host, stored::EVICTION_STOP));
    Wait(10);
    EXPECT_EQ(Op(drain).state(), Operation::SUCCEEDED);
    EXPECT_EQ(Op(drain).stopped(), 1U);
    EXPECT_TRUE(hosts[host].running.empty());
    ExpectRefused(calls::Restart(host), kUnsuitable, "uncordon the node");
    hosts[host].PowerOff();
    Wait(3 * kLease);
    EXPECT_FALSE(NextToFence().has_value());
    Elect();
    hosts[host].Repair();
    Wait(10);
    EXPECT_TRUE(hosts[host].running.empty());
    Do(SetCordoned(host, false));
    Wait(10);
    ExpectRunsOnlyOn(host, host);
    EXPECT_EQ(hosts.starts(host), 2);
  }
}

TEST_F(EvictionTest, StopRespectsTheBudgetAndTheOwnersStop) {
  Do(AddGroup("db", {.kind = GroupRuleKind::kSpread, .required = false}));
  Do(SetBudget("db", 1));
  BootOnA("v", {.group = "db", .eviction = stored::EVICTION_STOP});
  BootOnA("w", {.group = "db", .eviction = stored::EVICTION_STOP});
  const uint64_t drain = Do(Drain("a"));
  Wait(10);
  ASSERT_EQ(hosts["a"].running.size(), 1U);
  EXPECT_THAT(Op(drain).reason(), testing::HasSubstr("budget"));
  const char* const parked = Status("v").is_parked ? "v" : "w";
  Do(Stop(parked));
  Do(SetCordoned("a", false));
  Wait(10);
  EXPECT_THAT(hosts.HostsOf(parked), testing::IsEmpty());
}

TEST_F(EvictionTest, GuestThatCouldNotStartAgainIsNotStopped) {
  Boot("v", {.node = "a", .eviction = stored::EVICTION_STOP});
  const uint64_t drain = Do(Drain("a"));
  Wait(10);
  ExpectBlocked(drain, "v", "no template");
  ExpectRunsOnlyOn("v", "a");
}

TEST_F(EvictionTest, OlderAgentGetsNoVmWithHugePages) {
  Do(AddNode({.name = "d", .capacity = Size(8), .others = {{"hugepages-1Gi", 4}}}));
  Boot("owned", {.node = "d", .huge_page_mib = 1024});
  Do(Stop("owned"));
  hosts["d"] = {};
  Wait(4);
  EXPECT_EQ(Try(Submit("v", {.huge_page_mib = 1024})).code, kNoFit);
  Do(Start("owned"));
  Wait(4);
  EXPECT_EQ(hosts.starts("owned"), 0);
  EXPECT_THAT(Status("owned").message, testing::HasSubstr("newer agent for huge pages"));
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
