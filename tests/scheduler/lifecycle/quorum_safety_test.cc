// Fences and rollouts take down no replica that the quorum needs.
#include <cstdint>

#include "tests/scheduler/lifecycle/rollout_fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

class QuorumSafetyTest : public RolloutSafetyTest {};

TEST_F(QuorumSafetyTest, FenceWaitsForTheQuorumAndDelaysNoOther) {
  Do(calls::Configure([](stored::Settings& settings) { settings.set_mass_failure_percent(100); }));
  automation().replicas[2].is_reachable = false;
  hosts["b"].is_connected = false;
  EXPECT_EQ(FindFenced(), "");
  EXPECT_THAT(Node("b").quorum_wait(), testing::HasSubstr("replica 3 is unreachable"));
  hosts["c"].PowerOff();
  EXPECT_EQ(FindFenced(), "c") << "its voter is lost already";
  automation().replicas[2].is_reachable = true;
  EXPECT_EQ(FindFenced(), "b");
  Wait(5);
  EXPECT_EQ(Node("b").quorum_wait(), "");
}

TEST_F(QuorumSafetyTest, FenceDoesNotCountOnAHostThatIsHandedOver) {
  Do(calls::Maintain({.runs_command = false}));
  AwaitHandOver("a");
  hosts["c"].is_connected = false;
  EXPECT_EQ(FindFenced(), "");
  for (ReplicaHealth& replica : automation().replicas) replica.is_reachable = replica.id != "3";
  EXPECT_EQ(FindFenced(), "c") << "its voter is lost already";
}

TEST_F(QuorumSafetyTest, HandOverWaitsForTheHostOfAReplicaThatMayBeFenced) {
  hosts["c"].is_connected = false;
  Wait(2 * kLease);
  EXPECT_TRUE(Preview({}).blocked());
  const uint64_t id = Do(calls::Maintain());
  Wait(10);
  ExpectBlocked(id, "", R"(node "c", which has failed)");
  hosts["c"].Repair();
  AwaitSuccess(id);
}

TEST_F(QuorumSafetyTest, FenceNamesTheLabelOfARemovedReplica) {
  automation().replicas.pop_back();
  hosts["c"].PowerOff();
  EXPECT_EQ(FindFenced(), "");
  EXPECT_THAT(Node("c").quorum_wait(), testing::HasSubstr("correct or remove it"));
}

TEST_F(QuorumSafetyTest, HostReturnsOnlyWithItsReplica) {
  const uint64_t id = Do(calls::Maintain());
  AwaitHandOver("a");
  automation().replicas = {{"2"}, {.id = "1", .is_reachable = false}, {"3"}};
  Wait(100);
  EXPECT_TRUE(IsCordoned("a"));
  EXPECT_FALSE(Op(id).blocked());
  automation().replicas[1].is_reachable = true;
  AwaitSuccess(id);
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
