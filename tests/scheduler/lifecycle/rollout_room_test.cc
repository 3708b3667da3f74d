// Whether a rolling maintenance may take host "a" down while host "z" is dead.
#include <cstdint>
#include <string>

#include "tests/scheduler/lifecycle/fixture.h"
#include "tests/scheduler/lifecycle/rollout_simulation.h"

namespace blixard::scheduler::lifecycle {
namespace {

class RolloutRoomTest : public LifecycleTest {
 protected:
  using Event = calls::Body::MaintenanceEvent;
  static constexpr int kInterval = 10;

  RolloutRoomTest() {
    Do(calls::Configure([](stored::Settings& all) { all.set_lease_seconds(kInterval); }));
    AddHosts("z", 32);
  }
  void AddMaintainedHost(uint32_t vcpus) {
    Do(calls::AddNode({.name = "a", .capacity = Size(vcpus), .labels = {{"old", "yes"}}}));
    hosts["a"] = {};
    Wait(2);
  }
  // Host "b" can book the lost VM, but has only 4 GiB of unused memory.
  void OvercommitB(uint32_t gib_used_by_lost) {
    AddMaintainedHost(8);
    Do(calls::AddNode({.name = "b",
                       .capacity = {.vcpu_milli = 64000, .memory_mib = 16384},
                       .overcommit = {.memory = 1500}}));
    hosts["b"] = {};
    Wait(2);
    Boot("busy", {.vcpus = 12, .node = "b"});
    Boot("lost", {.vcpus = 8, .node = "z"});
    hosts.SetDemand("busy", 100, 12 * 1024);
    hosts.SetDemand("lost", 100, gib_used_by_lost * 1024);
    Do(calls::Configure([](stored::Settings& all) {
      all.set_load_interval_seconds(kInterval);
      all.set_load_aware_placement(true);
    }));
    Wait(4 * kInterval);
  }
  void LoseZDuringPause() {
    Do(calls::Maintain({.selector = {{.key = "old", .values = {"yes"}}}, .runs_command = false}));
    Do(calls::Steer(Event::PAUSE));
    Wait(2);
    hosts["z"].PowerOff();
    while (!Node("z").silent()) Wait(1);
  }
  void ExpectRecovery() {
    const uint64_t id = PowerOffAndFence("z");
    Wait(4);
    EXPECT_EQ(Op(id).state(), stored::Operation::SUCCEEDED) << Op(id).reason();
  }
};

// Once "moved" is booked on "c", a new packing would put "first" there, and leave "second" out.
TEST_F(RolloutRoomTest, DrainThatSparesTheHeldRoomIsNotWithdrawn) {
  AddMaintainedHost(16);
  AddHosts("bc");
  Do(calls::AddGroup("g", {.kind = GroupRuleKind::kApart}));
  Boot("moved", {.vcpus = 4, .node = "a"});
  Boot("peer", {.vcpus = 3, .node = "b", .group = "g"});
  Boot("first", {.vcpus = 2, .node = "z", .priority = 1});
  Boot("second", {.vcpus = 4, .node = "z", .group = "g"});
  Boot("fits-nowhere", {.vcpus = 20, .node = "z"});
  LoseZDuringPause();
  const uint64_t last_id = table().cluster().last_id();
  Do(calls::Steer(Event::RESUME));
  for (int i = 0; i < 10; ++i) {
    ASSERT_LT(table().cluster().last_id(), last_id + 10) << "it keeps starting drains";
    Wait(1);
  }
  EXPECT_TRUE(Node("a").in_maintenance());
  Do(calls::Delete("fits-nowhere"));
  ExpectRecovery();
}

TEST_F(RolloutRoomTest, NodeStaysForAVmThatWouldTakeTheRoomOfAnother) {
  AddMaintainedHost(4);
  AddHosts("b");
  Boot("small", {.vcpus = 4, .node = "z", .priority = 1});
  Boot("large", {.vcpus = 8, .node = "z"});
  LoseZDuringPause();
  Do(calls::Steer(Event::RESUME));
  Wait(5);
  ExpectRecovery();
}

TEST_F(RolloutRoomTest, NodeThatARestoreLeftCordonedReturnsForALostVm) {
  AddMaintainedHost(8);
  Boot("lost", {.vcpus = 8, .node = "z"});
  Do(calls::Maintain({.selector = {{.key = "old", .values = {"yes"}}}, .runs_command = false}));
  Wait(5);
  RestoreBackup(Snapshot());
  Wait(10);
  LoseZDuringPause();
  ASSERT_TRUE(Op(PowerOffAndFence("z")).blocked());
  Do(calls::Steer(Event::RESUME));
  Wait(5);
  ExpectRunsOnlyOn("lost", "a");
}

// If victims never stopped in the first check, their preemptor could choose others without end.
TEST_F(RolloutRoomTest, FirstCheckLetsPreemptedVmsStop) {
  AddMaintainedHost(4);
  Boot("moved", {.vcpus = 4, .node = "a"});
  Boot("victim", {.vcpus = 32, .node = "z", .preemptible = true});
  hosts["z"].stalls_stops = true;
  Do(calls::Submit("urgent", {.vcpus = 8, .priority = 1, .preempt = true}));
  const uint64_t id = Do(calls::Maintain({.selector = {{.key = "old", .values = {"yes"}}}}));
  RunAutomation();
  hosts["z"].Repair();
  Wait(200);
  EXPECT_EQ(Op(id).state(), stored::Operation::SUCCEEDED) << Op(id).reason();
}

// Until its victim has stopped, the preemptor also books the room of the lost VM.
TEST_F(RolloutRoomTest, NodeStaysWhileAPreemptionHidesTheRoomOfALostVm) {
  AddMaintainedHost(8);
  hosts.Install("b", "other");  // so that it can take only the victim
  AddHosts("b", 16);
  Boot("victim", {.vcpus = 4, .node = "a", .preemptible = true});
  Boot("lost", {.vcpus = 3, .node = "z", .template_name = "t"});
  LoseZDuringPause();
  Do(calls::Steer(Event::RESUME));
  hosts["a"].stalls_stops = true;
  const uint64_t last_id = table().cluster().last_id();
  Boot("urgent", {.vcpus = 5, .priority = 1, .preempt = true, .template_name = "t"});
  ASSERT_LT(table().cluster().last_id(), last_id + 10) << "it keeps starting drains";
  EXPECT_FALSE(Op(table().FindMaintenance()).blocked());
  Wait(310);
  ExpectBlocked(table().FindMaintenance(), "urgent", "preempting VMs on node \"a\"");
  hosts["a"].Repair();
  Wait(5);
  ExpectRunsOnlyOn("urgent", "a");
  ExpectRecovery();
}

TEST_F(RolloutRoomTest, WaitsNameTheSilentTargetOfALostVm) {
  Do(calls::Configure([](stored::Settings& all) { all.set_mass_failure_percent(100); }));
  AddMaintainedHost(8);
  AddHosts("b");
  Boot("lost", {.vcpus = 8, .node = "b"});
  hosts["b"].stalls_transfers = true;
  Do(calls::Migrate("lost", "z"));
  Wait(5);
  LoseZDuringPause();
  PowerOffAndFence("b");
  Do(calls::Steer(Event::RESUME));
  Wait(5);
  const std::string way_out = "node \"z\", which is silent; once its host is powered off";
  EXPECT_THAT(Op(table().FindMaintenance()).reason(), testing::HasSubstr(way_out));
  ExpectRefused(calls::Submit("new"), OutcomeCode::kNoFit, way_out);
  PowerOffAndFence("z");
  EXPECT_EQ(NodeOf("lost"), "a");
}

// In this schedule, the greedy packing holds a target that a lost VM fits only by its samples.
TEST(RolloutSimulationTest, LostVmsArePackedAgainOnceTheirSamplesExpire) {
  EXPECT_GT(SimulateRolloutWithDeadHost(6001212), 0U);
}

// In these schedules, an empty host never reports samples. The simulation checks the recovery.
TEST(RolloutSimulationTest, NewLeaderPrefersMemoryThatIsKnownToBeFree) {
  for (const uint64_t seed : {8000240, 9005370, 9006292, 9016151, 9018614, 9019865})
    EXPECT_GT(SimulateRolloutWithDeadHost(seed), 0U) << seed;
}

TEST_F(RolloutRoomTest, NodeStaysForAVmThatFitsElsewhereOnlyUntilItsSamplesExpire) {
  OvercommitB(1);
  LoseZDuringPause();
  Do(calls::Steer(Event::RESUME));
  Wait(5 * kInterval);
  ExpectRecovery();
}

TEST_F(RolloutRoomTest, NodeStaysWhileANewLeaderAwaitsTheSamplesOfTheOthers) {
  OvercommitB(8);
  LoseZDuringPause();
  hosts["b"].reports_load = false;
  Elect();
  Wait(1);
  Do(calls::Steer(Event::RESUME));
  Wait(kInterval);
  hosts["b"].Repair();
  Wait(4 * kInterval);
  ExpectRecovery();
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
