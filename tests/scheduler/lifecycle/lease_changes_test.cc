// Changes of lease-seconds, which an agent learns only from the response to its next heartbeat.

#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <map>
#include <random>
#include <string>

#include "absl/status/status.h"
#include "scheduler/replicated/format/feature_levels.h"
#include "tests/scheduler/lifecycle/fixture.h"
#include "tests/seed.h"

namespace blixard::scheduler::lifecycle {
namespace {

// Elect starts a leader that has only the stored state.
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

TEST_F(LeaseChangesTest, SilentNodeThatHasJustReturnedKeepsTheExtension) {
  SetLease(600);
  AddAgents("a");
  seconds_to_heartbeat_.erase("a");
  while (!Node("a").silent()) Wait(1);
  ASSERT_EQ(leases().Heartbeat("a", Node("a").incarnation(), now()).value().count(), 600);
  Wait(kShortLease + 1);  // less than the interval of the scans
  SetLease(kShortLease);
  Wait(2);
  EXPECT_FALSE(Node("a").silent());
  EXPECT_EQ(table().cluster().former_lease_seconds(), 600U);
  Elect();
  for (int seconds = 0; seconds < 100; ++seconds) {
    Wait(1);
    ASSERT_FALSE(NextToFence()) << seconds;
  }
}

// Agents lose the network for a while. No fence is due while one waits for its interval, and a node
// that is cut off is listed within the manual's bound.
TEST_F(LeaseChangesTest, NoWaitingAgentIsFencedInARandomScheduleOfOutages) {
  constexpr std::array kLeases = {kShortLease, kLease, 160, 600};
  std::mt19937_64 random(TestSeed());
  Do(calls::Configure([&](stored::Settings& all) { all.set_mass_failure_percent(100); }));
  AddAgents("ab");
  std::map<std::string, uint64_t> outage;  // seconds left
  std::map<std::string, int> quiet;        // seconds since a heartbeat, an election or a change
  int lease = kLease;
  int busy_seconds = 0;  // changes and elections are frequent just after an agent has returned
  for (int second = 0; second < 60'000; ++second) {
    const bool is_busy = busy_seconds-- > 0;
    if (random() % (is_busy ? 10 : 300) == 0) {
      SetLease(lease = kLeases[random() % kLeases.size()]);
      quiet.clear();
    }
    if (random() % (is_busy ? 20 : 600) == 0) {
      Elect();
      quiet.clear();
    }
    Wait(1);
    for (auto& [name, seconds] : seconds_to_heartbeat_) {
      const bool is_waiting = --seconds > 0;
      ASSERT_FALSE(is_waiting && IsFenceDue({name, Node(name).incarnation()})) << second;
      const bool must_be_listed = ++quiet[name] > kLeases.back() / 2 + lease * 21 / 20 + 3;
      ASSERT_TRUE(!must_be_listed || IsOverdue(Node(name))) << second;
      if (outage[name] == 0 && random() % 500 == 0) outage[name] = random() % 1500;
      if (outage[name] > 0) {
        if (--outage[name] == 0) busy_seconds = 40;
      } else if (!is_waiting) {
        seconds = leases().Heartbeat(name, Node(name).incarnation(), now()).value().count() / 4;
        quiet[name] = 0;
      }
    }
  }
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
