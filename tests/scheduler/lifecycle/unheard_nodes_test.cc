// Nodes without heartbeats while replicas refuse agents.

#include <gtest/gtest.h>

#include <cstddef>
#include <string>

#include "scheduler/replicated/store/node_failures.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

class UnheardNodesTest : public LifecycleTest {
 protected:
  UnheardNodesTest() { AddHosts("abcde"); }

  void RefuseFor(int seconds, const std::string& node) {
    for (; seconds > 0; --seconds, Wait(1)) RefuseAgent(node);
  }
  bool IsDoubtListed() const { return table().cluster().replicas().has_doubt(); }
};

TEST_F(UnheardNodesTest, RefusalExcusesOnlyItsOwnNode) {
  Boot("vm", {.node = "a"});
  hosts["a"].is_connected = false;
  hosts["b"].PowerOff();
  RefuseFor(3 * kLease, "a");
  EXPECT_EQ(StateOf(Node("a")), NodeState::kUnheard);
  EXPECT_TRUE(Node("a").has_refusal());
  EXPECT_NE(Try(calls::Submit("new", {.node = "a"})).code, OutcomeCode::kOk);
  EXPECT_FALSE(IsDoubtListed());
  EXPECT_EQ(NextToFence().value().node, "b");
  EXPECT_FALSE(NextToFence());

  Elect();
  Wait(3);
  EXPECT_EQ(StateOf(Node("a")), NodeState::kUnheard) << "only a heartbeat removes the mark";
  hosts["a"].is_connected = true;
  Wait(3);
  EXPECT_EQ(StateOf(Node("a")), NodeState::kReady);
  ExpectRunsOnlyOn("vm", "a");
}

TEST_F(UnheardNodesTest, SilentNodeIsOnlyUnheardWhileItIsRefused) {
  hosts["a"].is_connected = false;
  Wait(kLease + 3);
  ASSERT_EQ(StateOf(Node("a")), NodeState::kSilent);
  RefuseFor(3, "");
  EXPECT_EQ(StateOf(Node("a")), NodeState::kSilent) << "that is no sign of life";
  RefuseFor(3, "a");
  EXPECT_EQ(StateOf(Node("a")), NodeState::kUnheard);
  Wait(kLease + 3);
  EXPECT_EQ(StateOf(Node("a")), NodeState::kSilent);
}

TEST_F(UnheardNodesTest, HeartbeatThatARestoreHasOutdatedIsASignOfLife) {
  const uint64_t incarnation = Node("a").incarnation();
  hosts["a"].is_connected = false;
  RestoreBackup(Snapshot());
  for (int i = 0; i < 3 * kLease; ++i, Wait(1))
    EXPECT_FALSE(leases().Heartbeat("a", incarnation, now()).ok());
  EXPECT_EQ(StateOf(Node("a")), NodeState::kUnheard);
  EXPECT_FALSE(NextToFence());
  Wait(2 * kLease + 3);
  EXPECT_TRUE(NextToFence());
}

TEST_F(UnheardNodesTest, NewLeaderKeepsTheReasonsUntilItKnowsBetter) {
  hosts["a"].is_connected = false;
  RefuseFor(kLease + 3, "a");
  RefuseFor(3, "");
  const auto since = Node("a").refusal().since();
  Elect();
  Wait(3);
  EXPECT_TRUE(IsDoubtListed());
  RefuseFor(kLease, "a");
  EXPECT_EQ(Node("a").refusal().since(), since);
  EXPECT_FALSE(IsDoubtListed());
}

TEST_F(UnheardNodesTest, BriefOverloadsDelayAFenceWithoutRestartingItsWait) {
  hosts["a"].PowerOff();
  for (int burst = 0; burst < 3; ++burst) {
    EXPECT_FALSE(NextToFence());
    RefuseFor(5, "");
    Wait(kLease - 5);
  }
  EXPECT_EQ(NextToFence().value().node, "a");
}

TEST_F(UnheardNodesTest, LastingOverloadIsLoggedOnceAndCountsTowardAMassFailure) {
  for (const char* node : {"a", "b", "c"}) hosts[node].PowerOff();
  RefuseFor(kLease + 3, "");
  EXPECT_TRUE(HasMassFailure(state()));
  EXPECT_TRUE(IsDoubtListed());
  const raft::LogIndex marked = machine().applied_index();
  RefuseFor(3 * kLease, "");
  EXPECT_EQ(machine().applied_index(), marked);
  EXPECT_EQ(StateOf(Node("a")), NodeState::kUnheard);
}

TEST_F(UnheardNodesTest, MarksThatExceedOneDecisionAreNotDelayed) {
  constexpr size_t kNodes = 400;
  for (size_t i = 0; i < kNodes; ++i) {
    Do(calls::AddNode({.name = std::to_string(i), .capacity = Size(1)}));
    hosts[std::to_string(i)] = {};
  }
  Wait(2);
  for (int second = 0; second < 2 * kLease && table().index().unheard.empty(); ++second, Wait(1)) {
    for (size_t i = 0; i < kNodes; ++i) {
      hosts[std::to_string(i)].is_connected = false;
      leases().OnRefusal(std::to_string(i), std::string(100, 'x'), now());
    }
  }
  EXPECT_EQ(table().index().unheard.size(), kNodes);
}

TEST_F(UnheardNodesTest, MemberThatAnswersWithoutReportingDefersFences) {
  hosts["a"].PowerOff();
  for (int poll = 0; poll < kLease; ++poll, Wait(3)) leases().OnAnswers({raft::ReplicaId{3}});
  EXPECT_FALSE(NextToFence());
  EXPECT_TRUE(IsDoubtListed());
  EXPECT_TRUE(leases().FindLastHeartbeat("a").ok()) << "a fence by hand needs no --force";
  leases().OnAnswers({});
  Wait(2 * kLease + 3);
  EXPECT_FALSE(IsDoubtListed());
  EXPECT_EQ(NextToFence().value().node, "a");
}

TEST_F(UnheardNodesTest, ChosenFenceLapsesWithAnySignOfLifeOrDelay) {
  const auto choose = [&] {
    hosts["a"].is_connected = false;
    Wait(2 * kLease + 3);
    LifecycleDriver::FenceTarget target = NextToFence().value();
    EXPECT_TRUE(IsFenceDue(target));
    return target;
  };
  for (const char* refused : {"a", ""}) {
    const auto target = choose();
    RefuseAgent(refused);
    EXPECT_FALSE(IsFenceDue(target));
  }
  auto target = choose();
  Sleep(kLease);
  EXPECT_FALSE(IsFenceDue(target));
  target = choose();
  hosts["a"].is_connected = true;
  Wait(1);
  EXPECT_FALSE(IsFenceDue(target));
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
