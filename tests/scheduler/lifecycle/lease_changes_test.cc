// Changes of lease-seconds, which an agent learns only from the response to its next heartbeat.

#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <map>
#include <random>
#include <string>

#include "absl/status/status.h"
#include "tests/scheduler/lifecycle/fixture.h"
#include "tests/seed.h"

namespace blixard::scheduler::lifecycle {
namespace {

class LeaseChangesTest : public LifecycleTest {
 protected:
  static constexpr int kShortLease = 4;

  // Adds an agent for each letter, which sends exactly four heartbeats per lease.
  void AddAgents(const std::string& letters) {
    AddHosts(letters);
    for (const char letter : letters) {
      hosts[{letter}].is_connected = false;
      seconds_to_heartbeat_[{letter}] = 0;
    }
    SendHeartbeats();
  }
  void Join(const std::string& node) {
    Do(calls::Lifecycle(node, [](calls::Body& body) { body.mutable_join(); }));
  }
  void SendHeartbeats() {
    for (auto& [name, seconds] : seconds_to_heartbeat_) {
      if (--seconds <= 0)
        seconds = leases().Heartbeat(name, Node(name).incarnation(), now()).value().count() / 4;
    }
  }
  // Fails if a node becomes overdue while its agent runs.
  void RunAgents(int seconds) {
    for (; seconds > 0; --seconds) {
      Wait(1);
      for (const auto& [name, unused] : seconds_to_heartbeat_)
        ASSERT_FALSE(IsOverdue(Node(name))) << name;
      SendHeartbeats();
    }
  }
  void SetLease(int seconds) {
    Do(calls::Configure([&](stored::Settings& all) { all.set_lease_seconds(seconds); }));
  }
  // Kills the agent, and returns how long its fence takes to become due.
  int SecondsToFence(const std::string& node) {
    seconds_to_heartbeat_.erase(node);
    int seconds = 0;
    for (; seconds < 1000 && !NextToFence(); ++seconds) RunAgents(1);
    return seconds;
  }

  std::map<std::string, int64_t> seconds_to_heartbeat_;
};

TEST_F(LeaseChangesTest, NewLeaderWaitsForAgentsThatStillUseTheLongerLease) {
  AddAgents("abc");
  SetLease(kShortLease);
  RunAgents(1);
  Elect();
  RunAgents(kLease);
}

TEST_F(LeaseChangesTest, ShorterLeaseAppliesToANodeOnceItsAgentUsesIt) {
  SetLease(600);
  AddAgents("abc");
  SetLease(kShortLease);
  seconds_to_heartbeat_["a"] = 0;
  RunAgents(kShortLease);
  EXPECT_LE(SecondsToFence("a"), 2 * kShortLease + 1);
}

TEST_F(LeaseChangesTest, LateHeartbeatDoesNotShowThatTheAgentKnowsTheShorterLease) {
  AddAgents("abc");
  SetLease(kShortLease);
  for (int stalled_replicas = 2; stalled_replicas > 0; --stalled_replicas) {
    RunAgents(1);
    for (int i = 0; i < 5; ++i)
      ASSERT_TRUE(leases().Heartbeat("a", Node("a").incarnation(), now()).ok());
  }
  RunAgents(kLease);
}

TEST_F(LeaseChangesTest, SecondChangeCountsFromTheLatestHeartbeat) {
  SetLease(600);
  AddAgents("abc");
  SetLease(500);
  RunAgents(600 / 4 + 500 / 4 + 1);
  SetLease(kShortLease);
  RunAgents(200);
}

TEST_F(LeaseChangesTest, HeartbeatsBeforeASecondChangeDoNotCountForIt) {
  SetLease(600);
  AddAgents("a");
  SetLease(200);
  RunAgents(600 / 4 + 200 / 4 + 1);
  SetLease(kShortLease);
  RunAgents(1);
  ASSERT_TRUE(leases().Heartbeat("a", Node("a").incarnation(), now()).ok());  // a late one
  RunAgents(100);
}

TEST_F(LeaseChangesTest, FenceByHandWaitsForAnAgentThatMayUseTheLongerLease) {
  SetLease(120);
  AddAgents("a");
  SetLease(kLease);
  RunAgents(15);
  EXPECT_TRUE(absl::IsAborted(leases().FindLastHeartbeat("a").status()));
  seconds_to_heartbeat_.erase("a");
  RunAgents(120 / 2);
  EXPECT_TRUE(leases().FindLastHeartbeat("a").ok());
}

TEST_F(LeaseChangesTest, AgentMayTakeItsFirstIntervalFromTheJoin) {
  AddNodes("a");
  Wait(1);
  Join("a");
  seconds_to_heartbeat_["a"] = kLease / 4;
  SetLease(kShortLease);
  RunAgents(kLease);
}

TEST_F(LeaseChangesTest, AgentThatJoinsBeforeTheNextPollGetsNoExtension) {
  AddNodes("abc");
  Wait(1);
  SetLease(kShortLease);
  for (const char* node : {"a", "b", "c"}) {
    Join(node);
    seconds_to_heartbeat_[node] = 0;
  }
  SendHeartbeats();
  EXPECT_LE(SecondsToFence("a"), 2 * kShortLease + 2);
}

TEST_F(LeaseChangesTest, NodeThatNeverLearnsTheShorterLeaseGetsHalfOfTheLongerOne) {
  AddAgents("abc");
  SetLease(kShortLease);
  EXPECT_NEAR(SecondsToFence("a"), 20 + 2 * kShortLease + 1, 1);
}

TEST_F(LeaseChangesTest, ExtensionEndsOnceAllAgentsHaveLearnedTheShorterLease) {
  SetLease(600);
  AddAgents("abc");
  SetLease(kShortLease);
  RunAgents(600 / 4 + kShortLease);
  Elect();
  EXPECT_LE(SecondsToFence("a"), 2 * kShortLease + 2);
}

TEST_F(LeaseChangesTest, FencedNodeDoesNotProlongTheExtension) {
  AddAgents("abcdef");
  seconds_to_heartbeat_.erase("f");
  PowerOffAndFence("f");
  SetLease(kShortLease);
  RunAgents(kLease / 4 + kShortLease);
  Elect();
  EXPECT_LE(SecondsToFence("a"), 2 * kShortLease + 2);
}

TEST_F(LeaseChangesTest, SilentNodeDoesNotProlongTheExtension) {
  AddAgents("abcdef");
  seconds_to_heartbeat_.erase("f");
  RunAgents(kLease + 3);
  ASSERT_TRUE(Node("f").silent());
  SetLease(kShortLease);
  Elect();
  RunAgents(kLease / 4 + kShortLease);
  EXPECT_EQ(table().cluster().former_lease_seconds(), 0U);
}

TEST_F(LeaseChangesTest, NoRunningAgentIsOverdueInARandomSchedule) {
  constexpr std::array kLeases = {kShortLease, kLease, 160, 200};
  std::mt19937_64 random(TestSeed());
  AddAgents("abc");
  for (int step = 0; step < 1000 && !HasFailure(); ++step) {
    SCOPED_TRACE(step);
    if (random() % 4 != 0) SetLease(kLeases[random() % kLeases.size()]);
    if (random() % 8 == 0) Elect();
    if (random() % 8 == 0) {  // an agent restarts
      seconds_to_heartbeat_[{static_cast<char>('a' + random() % 3)}] = 0;
      SendHeartbeats();
    }
    RunAgents(static_cast<int>(random() % (random() % 4 == 0 ? 3 : 120)));
  }
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
