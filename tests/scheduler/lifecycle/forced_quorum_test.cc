// After a forced quorum, no ID or generation of the lost history is used again, and the cluster
// holds.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "scheduler/replicated/store/rewinds.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

class ForcedQuorumTest : public LifecycleTest {
 protected:
  ForcedQuorumTest() {
    AddHostsWithTemplate("abc");
    Boot("db", {.node = "a", .template_name = "t"});
  }
  // The join that the node's agent would send next.
  calls::Body NextJoinOf(const std::string& node) const {
    calls::Body join;
    join.set_former_incarnation(Node(node).incarnation());
    join.set_former_registration(
        static_cast<uint64_t>(state().ledger().fleet().registration(IdOf(node))));
    return join;
  }
};

TEST_F(ForcedQuorumTest, LostStartsAndStopsAreNotUndone) {
  Boot("standby", {.node = "b", .template_name = "t"});
  Do(calls::Stop("standby"));
  Wait(5);
  const std::string survivor = Snapshot();
  Do(calls::Stop("db"));
  Do(calls::Start("standby"));
  Wait(5);
  ForceQuorum(survivor);
  Wait(2 * kLease);
  EXPECT_THAT(hosts.HostsOf("db"), testing::IsEmpty());
  EXPECT_THAT(hosts.HostsOf("standby"), testing::ElementsAre("b"));
  EXPECT_THAT(Status("standby").message, testing::HasSubstr("recorded as stopped on b, found run"));
  Do(calls::Start("db"));
  Wait(5);
  ExpectRunsOnlyOn("db", "a");
}

TEST_F(ForcedQuorumTest, HoldOfManyVmsOutlastsAnElectionAndRefusesWrites) {
  constexpr int kVms = 2500;
  AddHosts("d", kVms);
  hosts["d"].is_connected = false;
  for (int i = 0; i < kVms; ++i)
    Do(calls::Place("a-vm-whose-name-fills-the-entry-" + std::to_string(i), {.node = "d"}));
  const uint64_t drain = Do(calls::Drain("a"));
  ForceQuorum(Snapshot());
  Do({.body = leases().Poll(now()).value()});
  ASSERT_FALSE(table().index().unconfirmed_by_node.empty());
  ExpectRefused(calls::Stop("db"), OutcomeCode::kBusy, "a quorum was forced");
  Elect();
  Wait(2);
  EXPECT_FALSE(table().cluster().has_pending_hold());
  EXPECT_EQ(table().index().unconfirmed_by_node.size(), kVms + 1);
  EXPECT_EQ(Op(drain).state(), stored::Operation::CANCELLED);
  EXPECT_EQ(Op(drain).reason(), "a quorum was forced");
}

TEST_F(ForcedQuorumTest, FirstRequestGetsANewIdEachTime) {
  for (int round = 0; round < 3; ++round) {
    const std::string survivor = Snapshot();
    Do(calls::Place("lost"));
    const uint64_t lost = VmIdOf("lost");
    ForceQuorum(survivor);
    Do({.body = leases().Poll(now()).value()});
    Do(calls::Place("new"));
    EXPECT_GT(VmIdOf("new"), lost);
    Do(calls::Delete("new"));
    if (round == 1) RestoreBackup(Snapshot());
    Wait(20);
  }
}

TEST_F(ForcedQuorumTest, IdleClusterSkipsOnceAndKeepsItsGuests) {
  const uint64_t incarnation = Node("a").incarnation();
  ForceQuorum(Snapshot());
  Wait(10);
  EXPECT_GT(Node("a").incarnation(), incarnation);
  const uint64_t generation = Status("db").generation;
  Elect();
  AddHosts("d");
  EXPECT_EQ(Status("db").generation, generation);
  ExpectRunsOnlyOn("db", "a");
  EXPECT_EQ(hosts.starts("db"), 1);
}

TEST_F(ForcedQuorumTest, GuestSurvivesTheLossOfItsTransfer) {
  Boot("watched", {.node = "a", .template_name = "t"});
  Do(calls::Migrate("watched", "b"));
  const std::string survivor = Snapshot();
  Wait(20);
  ForceQuorum(survivor);
  Wait(20);
  ExpectRunsOnlyOn("watched", "b");
  EXPECT_EQ(hosts.starts("watched"), 1);
}

TEST_F(ForcedQuorumTest, HostInMaintenanceKeepsItsPower) {
  Do(calls::SetEviction("db", stored::EVICTION_STOP));
  Do(calls::Drain("a"));
  Wait(10);
  hosts["a"].PowerOff();
  ForceQuorum(Snapshot());
  for (int second = 0; second < 5 * kLease; ++second) {
    Wait(1);
    ASSERT_FALSE(NextToFence());
  }
}

TEST_F(ForcedQuorumTest, OnlyANodeOfTheLostHistoryMayRegisterAgain) {
  const std::string survivor = Snapshot();
  hosts["c"].agent = {};
  AddHosts("d");
  const calls::Body kept = NextJoinOf("c");
  const calls::Body lost = NextJoinOf("d");
  EXPECT_FALSE(IsLostNode(table(), lost));
  hosts.all().erase("d");
  ForceQuorum(survivor);
  Wait(1);
  EXPECT_TRUE(IsLostNode(table(), lost));
  RestoreAndHold(Snapshot());
  EXPECT_TRUE(IsLostNode(table(), lost));
  EXPECT_FALSE(IsLostNode(table(), kept));
  AddHosts("d");
  EXPECT_FALSE(IsLostNode(table(), NextJoinOf("d")));
  RestoreBackup(survivor);
  EXPECT_FALSE(IsLostNode(table(), lost));
}

}  // namespace

}  // namespace blixard::scheduler::lifecycle
