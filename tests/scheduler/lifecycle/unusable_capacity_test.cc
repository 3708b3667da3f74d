// Capacity that only looks free: hosts without storage, unreachable pools and lingering claims.
#include <cstdint>

#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

class UnusableCapacityTest : public LifecycleTest {
 protected:
  UnusableCapacityTest() {
    Do(calls::Configure([](stored::Settings& all) { all.set_mass_failure_percent(100); }));
  }
};

TEST_F(UnusableCapacityTest, HostWithoutStorageTakesNoVms) {
  AddHostsWithTemplate("ab");
  const auto set_pause = [&](const char* vm, uint32_t pause) {
    hosts["a"].details[VmIdOf(vm)].mutable_status()->set_pause(pause);
    Wait(2);
  };
  Boot("x", {.node = "a", .template_name = "t"});
  set_pause("x", 2);
  Boot("y", {.node = "a", .template_name = "t"});
  set_pause("y", 2);
  ExpectRefused(calls::Submit("new", {.node = "a"}), OutcomeCode::kNoFit, "lost its storage");
  Wait(100);
  ExpectRunsOnlyOn("x", "a");
  set_pause("y", 0);
  EXPECT_EQ(StateOf(Node("a")), NodeState::kReady);
  set_pause("y", 2);
  Do(calls::Drain("a", stored::EVICTION_RESTART));
  Wait(30);
  ExpectRunsOnlyOn("x", "b");
}

TEST_F(UnusableCapacityTest, FailedStartConfirmsThatTheOnlyGuestHasLostItsStorage) {
  AddHostsWithTemplate("ab");
  Boot("x", {.node = "a", .template_name = "t"});
  hosts["a"].details[VmIdOf("x")].mutable_status()->set_pause(2);
  hosts["a"].fails_starts = true;
  Boot("y", {.node = "a", .template_name = "t"});
  Wait(20);
  ExpectRunsOnlyOn("y", "b");
  EXPECT_EQ(StateOf(Node("a")), NodeState::kUnhealthy);
}

TEST_F(UnusableCapacityTest, GuestOfAnUnsettledMigrationShowsLostStorageToo) {
  AddHostsWithTemplate("ab");
  Boot("x", {.node = "a", .template_name = "t"});
  Boot("y", {.node = "b", .template_name = "t"});
  hosts.SetTransferSeconds(3);
  Do(calls::Migrate("y", "a"));
  for (int i = 0; i < 20 && hosts["b"].sending.empty(); ++i) Wait(1);
  hosts["b"].is_connected = false;
  Wait(10);
  ASSERT_THAT(hosts.HostsOf("y"), testing::ElementsAre("a"));
  ASSERT_EQ(NodeOf("y"), "b");
  for (const char* vm : {"x", "y"}) hosts["a"].details[VmIdOf(vm)].mutable_status()->set_pause(2);
  Wait(2);
  EXPECT_EQ(StateOf(Node("a")), NodeState::kUnhealthy);
}

TEST_F(UnusableCapacityTest, VmWithATemplateStaysWithinReachOfItsDisks) {
  for (const char* name : {"a", "b"})
    Do(calls::AddNode({.name = name, .capacity = Size(8), .labels = {{"site", name}}}));
  Do(calls::Submit("older", {.node = "a", .preemptible = true, .template_name = "t"}));
  Do(calls::SetPool({.name = "san",
                     .selector = {{"site", LabelOperator::kIn, {"a"}}},
                     .is_default_storage = true}));
  Do(calls::Submit("newer", {.node = "a", .template_name = "t"}));
  Do(calls::Submit("diskless", {.node = "a"}));
  const PoolTable& pools = state().ledger().fleet().pools();
  EXPECT_EQ(pools.at(pools.Find("san")).claims, 1U);
  for (const char* vm : {"older", "newer"})
    ExpectRefused(calls::Migrate(vm), OutcomeCode::kUnsuitable, "\"san\" not reachable");
  Do(calls::Migrate("diskless"));
  Do(calls::Submit("urgent", {.vcpus = 6, .node = "a", .priority = 1, .preempt = true}));
  Do(calls::Confirm("older"));
  Wait(2);
  EXPECT_EQ(NodeOf("urgent"), "a");
  EXPECT_EQ(NodeOf("older"), "");
}

TEST_F(UnusableCapacityTest, DeletedVmKeepsItsLicenceUntilItsGuestHasStopped) {
  AddHosts("ab");
  Do(calls::SetPool({.name = "licence", .capacity = 1}));
  Boot("old", {.node = "a", .pool = "licence"});
  hosts["a"].is_connected = false;
  Do(calls::Delete("old"));
  const Call create = calls::Submit("new", {.pool = "licence"});
  ExpectRefused(create, OutcomeCode::kNoFit, "a deleted VM that claims it is still stopping");
  Wait(kLease + 5);
  ExpectRefused(create, OutcomeCode::kNoFit, "until node \"a\" is back or fenced");
  Boot("new", {.node = "b", .wait = true, .pool = "licence"});
  EXPECT_EQ(NodeOf("new"), "");
  hosts["a"].Repair();
  Wait(5);
  EXPECT_EQ(NodeOf("new"), "b");
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
