// VMs whose agent reports a disk on a local file system.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "tests/scheduler/lifecycle/disks_fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

class LocalFileSystemTest : public DisksTest {
 protected:
  LocalFileSystemTest() { DeletePools(); }

  uint64_t BootLocal(const Wish& wish = {}) {
    const uint64_t id = BootWith(3, wish);
    hosts["a"].details[id].set_on_local_file_system(true);
    Wait(2);
    return id;
  }
  static Call Preempt() {
    return calls::Submit("high", {.vcpus = 8, .node = "a", .priority = 1, .preempt = true});
  }
  static Call MoveDisksTo(const std::string& node) {
    return calls::Lifecycle("db", [&](calls::Body& body) {
      body.mutable_migrate()->set_target(node);
      body.mutable_migrate()->set_disks_moved(true);
    });
  }
};

TEST_F(LocalFileSystemTest, ReportChangesNeitherTheGuestNorABooking) {
  const uint64_t id = BootWith(30, {.disk_gib = 20});
  const uint64_t generation = Status("db").generation;
  hosts["a"].details[id].set_on_local_file_system(true);
  Wait(10);
  ExpectRunsOnlyOn("db", "a");
  EXPECT_EQ(Status("db").generation, generation);
  EXPECT_EQ(state().ledger().fleet().view(IdOf("a")).used.disk_gib, 20U);
  EXPECT_EQ(state().ledger().tenants().used({}).disk_gib, 30U);
}

TEST_F(LocalFileSystemTest, DrainNeitherRestartsItElsewhereNorAdvisesThat) {
  const uint64_t id = BootLocal();
  hosts["a"].details[id].mutable_status()->set_migration_blocker("it is not on shared storage");
  Wait(2);
  const uint64_t drain = Do(calls::Drain("a"));
  ExpectBlocked(drain, "db", "pool set NAME --nodes SELECTOR --default-storage");
  ExpectBlocked(drain, "db", "--eviction stop");
  DoAndWait(calls::SetEviction("db", stored::EVICTION_RESTART));
  ExpectRunsOnlyOn("db", "a");
  DoAndWait(calls::Stop("db"));
  ExpectBlocked(drain, "db", "local disks");
  EXPECT_EQ(NodeOf("db"), "a");
}

TEST_F(LocalFileSystemTest, ReportEndsARestartThatADrainHasBegun) {
  const uint64_t id = BootWith(3, {.eviction = stored::EVICTION_RESTART});
  const uint64_t drain = Do(calls::Drain("a"));
  hosts["a"].details[id].set_on_local_file_system(true);
  Wait(30);
  ExpectRunsOnlyOn("db", "a");
  ExpectBlocked(drain, "db", "local disks");
}

TEST_F(LocalFileSystemTest, ConsolidationAndFailedStartsDoNotMoveIt) {
  Boot("other", {.vcpus = 4, .node = "b", .pinned = true});
  const uint64_t id = BootWith(3);
  DoAndWait(calls::Stop("db"));
  ASSERT_EQ(calls::PlanSteps(planner(), RebalanceGoal::kConsolidate).size(), 1U);
  hosts["a"].details[id].set_on_local_file_system(true);
  Wait(2);
  EXPECT_THAT(calls::PlanSteps(planner(), RebalanceGoal::kConsolidate), testing::IsEmpty());
  hosts["a"].fails_starts = true;
  Do(calls::Start("db"));
  Wait(300);
  EXPECT_EQ(NodeOf("db"), "a");
}

TEST_F(LocalFileSystemTest, RecoveryWaitsUntilTheStorageIsDeclaredShared) {
  BootLocal({.disk_gib = 3});
  const uint64_t recovery = PowerOffAndFence("a");
  Wait(10);
  ExpectBlocked(recovery, "db", "pool set NAME --nodes SELECTOR --default-storage");
  SetPool("north", "north");
  Wait(10);
  ExpectRunsOnlyOn("db", "c");
}

TEST_F(LocalFileSystemTest, DefaultPoolLetsItMoveOnlyWithinThatPool) {
  BootLocal({.disk_gib = 3});
  DoAndWait(calls::Stop("db"));
  SetPool("north", "north");
  ExpectRefused(calls::Migrate("db", "b"), OutcomeCode::kUnsuitable, "pool");
  DoAndWait(calls::Migrate("db", "c"));
  EXPECT_EQ(NodeOf("db"), "c");
}

TEST_F(LocalFileSystemTest, OwnPoolLiftsIt) {
  BootLocal({.disk_gib = 3});
  Do(calls::SetPool({.name = "san"}));
  ExpectRefused(calls::Migrate("db", "b"), OutcomeCode::kUnsuitable, "local disks");
  Do(calls::Patch("db", {.storage_pool = "san"}));
  DoAndWait(calls::Migrate("db", "b"));
  ExpectRunsOnlyOn("db", "b");
}

TEST_F(LocalFileSystemTest, PrepareProgramLiftsIt) {
  hosts["a"].details[BootLocal()].mutable_disks()->set_local(false);
  Wait(2);
  DoAndWait(calls::Migrate("db", "b"));
  ExpectRunsOnlyOn("db", "b");
}

TEST_F(LocalFileSystemTest, LaterReportLiftsItButSilenceDoesNot) {
  const uint64_t id = BootLocal();
  hosts["a"].details[id].clear_on_local_file_system();
  DoAndWait(calls::Stop("db"));
  const uint64_t drain = Do(calls::Drain("a"));
  ExpectBlocked(drain, "db", "local disks");
  hosts["a"].details[id].set_on_local_file_system(false);
  Wait(10);
  EXPECT_EQ(Op(drain).state(), stored::Operation::SUCCEEDED);
}

TEST_F(LocalFileSystemTest, ItStaysWithDisksThatAnOperatorHasMoved) {
  BootLocal();
  ExpectRefused(MoveDisksTo("b"), OutcomeCode::kUnsuitable, "stop it before");
  DoAndWait(calls::Stop("db"));
  DoAndWait(MoveDisksTo("b"));
  ExpectBlocked(Do(calls::Drain("b")), "db", "local disks");
  DoAndWait(calls::Delete("db"));
  EXPECT_THAT(hosts.releases("db"), testing::ElementsAre("b"));
}

TEST_F(LocalFileSystemTest, PreemptionFollowsThePoolsOfItsNode) {
  BootLocal({.preemptible = true});
  const auto may_preempt = [&] { return DryRun(Preempt()).code == OutcomeCode::kOk; };
  const auto move_a_to = [&](const std::string& zone) {
    NodePatch patch;
    patch.labels.set = {{"zone", zone}};
    Do(calls::ChangeNode("a", patch));
  };
  EXPECT_FALSE(may_preempt());
  SetPool("east", "east");
  EXPECT_FALSE(may_preempt());
  move_a_to("east");
  EXPECT_TRUE(may_preempt());
  SetPool("south", "south");
  EXPECT_TRUE(may_preempt());
  move_a_to("north");
  ExpectRefused(Preempt(), OutcomeCode::kNoFit, "");
  SetPool("north", "north");
  Do(Preempt());
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
