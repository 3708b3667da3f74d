// The records of disks: what they book, and which hosts may use or release the disks.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "tests/scheduler/lifecycle/disks_fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

TEST_F(DisksTest, ShrinkFreesNothing) {
  SetDiskQuota(95);
  BootWith(90, {.disk_gib = 90});
  Do(SetDisk(1));
  ExpectBooked(90, 90);
  ExpectRefused(calls::Submit("more", {.disk_gib = 6}), OutcomeCode::kQuota, "used 90 GiB");
  ExpectRefused(SetDisk(96), OutcomeCode::kQuota, "requested 6 GiB");
  Do(SetDisk(95));
  ExpectBooked(95, 95);
}

TEST_F(DisksTest, GrowthMustFitAPoolThatTheVmHasNotJoined) {
  DeletePools();
  BootWith(3);
  SetPool("north", "north");
  DoAndWait(calls::Restart("db"));
  Boot("other", {.node = "c", .disk_gib = 90});
  EXPECT_EQ(Try(SetDisk(11)).code, OutcomeCode::kNoFit);
  Do(SetDisk(10));
}

TEST_F(DisksTest, GrowthMustFitTheNodeOfDisksThatAreReportedAsLocal) {
  const uint64_t id = BootWith(3);
  hosts["a"].details[id].mutable_disks()->set_local(true);
  Boot("other", {.node = "a", .disk_gib = 90, .local_disks = true});
  EXPECT_EQ(Try(SetDisk(11)).code, OutcomeCode::kNoFit);
  Do(SetDisk(10));
}

TEST_F(DisksTest, UnreportedDisksCountAsRequested) {
  Boot("db", {.node = "a", .template_name = "t", .disk_gib = 90});
  Do(SetDisk(1));
  ExpectBooked(1, 1);
  EXPECT_EQ(FindDisks(state(), VmIdOf("db")).value().pool(), "north");
}

TEST_F(DisksTest, ExceededQuotaAndPoolStopNoVm) {
  SetDiskQuota(10);
  BootWith(150, {.disk_gib = 5});
  Do(SetDisk(20));
  DoAndWait(calls::Restart("db"));
  DoAndWait(calls::Migrate("db"));
  ExpectRunsOnlyOn("db", "c");
  PowerOffAndFence("c");
  Wait(10);
  ExpectRunsOnlyOn("db", "a");
  ExpectBooked(150, 150);
}

TEST_F(DisksTest, OverfullPoolRefusesDisksWithoutASize) {
  for (const char* host : {"a", "b", "c"}) hosts.Install(host, "made", /*prepares=*/true);
  BootWith(101);
  ExpectRefused(calls::Submit("x", {.node = "c", .template_name = "made"}), OutcomeCode::kNoFit,
                "pool \"north\"");
  Do(calls::Submit("diskless", {.node = "c", .template_name = "t"}));
  Boot("elsewhere", {.template_name = "made"});
  ExpectRunsOnlyOn("elsewhere", "b");
  Boot("next", {.node = "c", .wait = true, .template_name = "made"});
  EXPECT_EQ(NodeOf("next"), "");
  DoAndWait(calls::Delete("db"));
  ExpectRunsOnlyOn("next", "c");
}

TEST_F(DisksTest, OverfullNodeRefusesLocalDisksWithoutASize) {
  hosts.Install("a", "made", /*prepares=*/true);
  BootWith(101, {.local_disks = true});
  for (const char* node : {"a", ""}) {
    EXPECT_EQ(
        Try(calls::Submit("x", {.node = node, .template_name = "made", .local_disks = true})).code,
        OutcomeCode::kNoFit);
  }
  Do(calls::Submit("pooled", {.node = "a", .template_name = "made"}));
  Boot("next", {.wait = true, .template_name = "made", .local_disks = true});
  EXPECT_EQ(NodeOf("next"), "");
  DoAndWait(calls::Delete("db"));
  ExpectRunsOnlyOn("next", "a");
}

TEST_F(DisksTest, PreemptedVmKeepsItsBookingAndReturnsBeyondTheQuota) {
  SetDiskQuota(10);
  Do(calls::SetCordoned("c", true));
  BootWith(30, {.preemptible = true, .disk_gib = 5});
  DoAndWait(calls::Submit("high", {.vcpus = 8, .node = "a", .priority = 1, .preempt = true}));
  ASSERT_EQ(NodeOf("db"), "");
  ExpectBooked(30, 30);
  DoAndWait(calls::SetCordoned("c", false));
  ExpectRunsOnlyOn("db", "c");
  ExpectBooked(30, 30);
}

TEST_F(DisksTest, LocalDisksWaitForTheirHost) {
  const uint64_t id = BootWith(30, {.disk_gib = 20, .local_disks = true});
  Do(SetDisk(1));
  ExpectBooked(30, 0, 30);
  StopAndLoseHost();
  DoAndWait(calls::Delete("db"));
  ExpectBlocked(table().disks(id).operation(), "db", "reach the disks of node \"a\"");
  ExpectBooked(30, 0, 30);
  hosts["a"].Repair();
  Wait(20);
  EXPECT_THAT(hosts.releases("db"), ElementsAre("a"));
  EXPECT_EQ(table().disks(id).state(), stored::Disks::RELEASED);
  ExpectBooked(0, 0);
}

TEST_F(DisksTest, OnlyAHostOfThePoolReleases) {
  BootWith(3);
  StopAndLoseHost();
  DoAndWait(calls::Delete("db"));
  EXPECT_THAT(hosts.releases("db"), ElementsAre("c"));
}

TEST_F(DisksTest, DisksWithoutAPoolWaitUntilTheyAreDeclaredShared) {
  DeletePools();
  const uint64_t id = BootWith(3);
  StopAndLoseHost();
  DoAndWait(calls::Delete("db"));
  ExpectBlocked(table().disks(id).operation(), "db", "--default-storage");
  SetPool("north", "north");
  Wait(10);
  EXPECT_THAT(hosts.releases("db"), ElementsAre("c"));
  EXPECT_EQ(table().disks(id).state(), stored::Disks::RELEASED);
}

TEST_F(DisksTest, DisksThatAreReportedAsSharedNeedNoPool) {
  DeletePools();
  const uint64_t id = BootWith(3);
  hosts["a"].details[id].mutable_disks()->set_local(false);
  StopAndLoseHost();
  DoAndWait(calls::Delete("db"));
  EXPECT_EQ(table().disks(id).state(), stored::Disks::RELEASED);
}

TEST_F(DisksTest, OnlyARunningGuestShowsThatItsNewHostHasTheDisks) {
  DeletePools();
  for (const char* vm : {"cold", "live"}) Boot(vm, {.node = "a", .template_name = "t"});
  DoAndWait(calls::Stop("cold"));
  for (const char* vm : {"cold", "live"}) {
    DoAndWait(calls::Migrate(vm, "b"));
    DoAndWait(calls::Delete(vm));
  }
  EXPECT_THAT(hosts.releases("cold"), ElementsAre("a"));
  EXPECT_THAT(hosts.releases("live"), ElementsAre("b"));
}

TEST_F(DisksTest, ReleaseOfUnreportedDisksOnAnotherHostProvesNothing) {
  DeletePools();
  Boot("db", {.node = "a", .template_name = "t"});
  const uint64_t id = VmIdOf("db");
  StopAndLoseHost();
  DoAndWait(calls::Delete("db"));
  EXPECT_EQ(table().disks(id).state(), stored::Disks::KEPT);
  hosts["a"].Repair();
  Wait(20);
  DoAndWait(calls::ReleaseDisks(id));
  EXPECT_THAT(hosts.releases("db"), ElementsAre("b", "a"));
  EXPECT_EQ(table().disks(id).state(), stored::Disks::RELEASED);
}

TEST_F(DisksTest, NewHostDoesNotInheritAnOrderToRelease) {
  hosts["a"] = {.host_id = "first"};
  Wait(5);
  const uint64_t id = BootWith(30, {.local_disks = true});
  DeleteAndKeep();
  hosts["a"].PowerOff();
  DoAndWait(calls::ReleaseDisks(id));
  hosts["a"] = {.host_id = "second"};
  Wait(10);
  EXPECT_THAT(hosts.releases("db"), IsEmpty());
  ExpectBlocked(table().disks(id).operation(), "db", "known to reach");
}

TEST_F(DisksTest, PoolIsFullUntilTheRelease) {
  BootWith(90, {.disk_gib = 60});
  hosts["a"].stalls_stops = true;
  DoAndWait(calls::Delete("db"));
  ExpectBooked(0, 90);
  Do(calls::Submit("next", {.node = "c", .wait = true, .disk_gib = 20}));
  hosts["a"].Repair();
  Wait(10);
  ExpectRunsOnlyOn("next", "c");
}

TEST_F(DisksTest, DisksThatAreReportedAsLocalTieTheVm) {
  const uint64_t id = BootWith(3, {.preemptible = true});
  hosts["a"].details[id].mutable_disks()->set_local(true);
  DoAndWait(calls::Stop("db"));
  ExpectRefused(calls::Migrate("db", "c"), OutcomeCode::kUnsuitable, "local disks");
  ExpectRefused(calls::Submit("high", {.vcpus = 8, .node = "a", .priority = 1, .preempt = true}),
                OutcomeCode::kNoFit, "");
  ExpectBlocked(Do(calls::Drain("a")), "db", "local disks");
  ExpectBooked(3, 0, 3);
}

TEST_F(DisksTest, NoStartOnAHostThatHasLeftThePool) {
  BootWith(3);
  SetPool("north", "east");
  ExpectRefused(calls::Restart("db"), OutcomeCode::kUnsuitable, "does not reach its disks");
  DoAndWait(calls::Stop("db"));
  ExpectRefused(calls::Start("db"), OutcomeCode::kUnsuitable, "does not reach its disks");
}

TEST_F(DisksTest, CrashedVmWaitsForAHostOfItsPool) {
  BootWith(3);
  SetPool("north", "east");
  Wait(10);
  ExpectRunsOnlyOn("db", "a");
  hosts["a"].running.clear();
  Wait(60);
  EXPECT_EQ(hosts.starts("db"), 1);
  EXPECT_THAT(Status("db").message, testing::HasSubstr("does not reach its disks"));
  AddHost("d", "east");
  Wait(60);
  ExpectRunsOnlyOn("db", "d");
}

TEST_F(DisksTest, UncordonStartsNoVmOutsideItsPool) {
  BootWith(3, {.eviction = stored::EVICTION_STOP});
  DoAndWait(calls::Drain("a"));
  SetPool("north", "east");
  DoAndWait(calls::SetCordoned("a", false));
  EXPECT_EQ(hosts.starts("db"), 1);
  SetPool("north", "north");
  Wait(60);
  ExpectRunsOnlyOn("db", "a");
}

TEST_F(DisksTest, MigrationEndsWhenItsTargetLeavesThePool) {
  BootWith(3);
  const uint64_t id = Do(calls::Migrate("db", "c"));
  SetPool("north", "east");
  Wait(10);
  EXPECT_THAT(Op(id).last_error(), testing::HasSubstr("does not reach its disks"));
  ExpectRunsOnlyOn("db", "a");
}

TEST_F(DisksTest, KeptDisksStayBookedUntilTheirRelease) {
  const uint64_t id = BootWith(30, {.disk_gib = 5});
  ExpectRefused(calls::ReleaseDisks(id), OutcomeCode::kUnsuitable, "in use");
  ExpectRefused(calls::ForgetDisks(id), OutcomeCode::kUnsuitable, "in use");
  DeleteAndKeep();
  Call foreign = calls::ReleaseDisks(id);
  foreign.tenant = "blue";
  ExpectRefused(foreign, OutcomeCode::kNotFound, "not found");
  EXPECT_EQ(DryRun(calls::ReleaseDisks(id)).operations.at(0).state(), stored::Operation::SUCCEEDED);
  ExpectBooked(30, 30);
  EXPECT_THAT(hosts.releases("db"), IsEmpty());
  EXPECT_EQ(Op(Do(calls::ReleaseDisks(id))).vm(), id);
  ExpectRefused(calls::ForgetDisks(id), OutcomeCode::kUnsuitable, "belong to operation");
  Wait(10);
  EXPECT_THAT(hosts.releases("db"), ElementsAre("a"));
  ExpectBooked(0, 0);
  ExpectRefused(calls::ReleaseDisks(id), OutcomeCode::kUnsuitable, "released already");
}

TEST_F(DisksTest, ForgettingWakesTheQueueAndDestroysNothing) {
  SetDiskQuota(30);
  const uint64_t id = BootWith(30);
  DeleteAndKeep();
  Boot("next", {.node = "b", .wait = true, .disk_gib = 1});
  EXPECT_EQ(NodeOf("next"), "");
  DoAndWait(calls::ForgetDisks(id));
  ExpectRunsOnlyOn("next", "b");
  EXPECT_THAT(hosts.releases("db"), IsEmpty());
  ExpectBooked(1, 0);
}

TEST_F(DisksTest, KeptDisksOutliveTheirPool) {
  BootWith(30);
  DeleteAndKeep();
  Do(calls::Lifecycle("north", [](calls::Body& body) { body.set_delete_pool(true); }));
  SetPool("north", "north");
  ExpectBooked(30, 30);
}

TEST_F(DisksTest, NamesakeOfARemovedNodeDoesNotGetItsDisks) {
  const uint64_t id = BootWith(30, {.local_disks = true});
  DeleteAndKeep();
  Do({.op = RequestOp::kRemoveNode, .name = "a"});
  AddHost("a", "north");
  ExpectBooked(30, 0);
  ExpectRefused(calls::ReleaseDisks(id), OutcomeCode::kUnsuitable, "known to reach");
  Do(calls::ForgetDisks(id));
  ExpectBooked(0, 0);
}

TEST_F(DisksTest, AnotherHostOfTheNodeDoesNotReleaseLocalDisks) {
  const auto join_from = [&](const char* host) {
    hosts["a"] = {.host_id = host};
    Wait(10);
  };
  join_from("first");
  const uint64_t id = BootWith(30, {.local_disks = true});
  DeleteAndKeep();
  join_from("second");
  ExpectRefused(calls::ReleaseDisks(id), OutcomeCode::kUnsuitable, "known to reach");
  join_from("first");
  DoAndWait(calls::ReleaseDisks(id));
  EXPECT_THAT(hosts.releases("db"), ElementsAre("a"));
}

TEST_F(DisksTest, KeptDisksOfAGuestThatHasLeftAreNotReleased) {
  const uint64_t id = BootWith(30);
  Do(calls::KeepDisks("db"));
  Do(calls::Delete("db"));
  hosts["a"].details[id].mutable_status()->set_departure("gone");
  Wait(10);
  ExpectRefused(calls::ReleaseDisks(id), OutcomeCode::kUnsuitable, "may still run");
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
