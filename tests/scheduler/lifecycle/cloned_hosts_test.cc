// Hosts that differ only in their boot IDs. The tests play their agents.

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <random>

#include "absl/status/statusor.h"
#include "scheduler/replicated/store/ownership.h"
#include "tests/scheduler/lifecycle/fixture.h"
#include "tests/seed.h"

namespace blixard::scheduler::lifecycle {
namespace {

class ClonedHostsTest : public LifecycleTest {
 protected:
  struct Agent {
    const char* host = "image";
    uint64_t incarnation = 0;
  };

  ClonedHostsTest() {
    AddNodes("a");
    agents_[1] = {};
    RunAgents(2);
    Do(calls::Submit("web", {.node = "a", .pinned = true}));
  }

  void Step(uint64_t boot, Agent& agent) {
    if (leases().Heartbeat("a", agent.incarnation, now()).ok()) return;
    const absl::StatusOr<bool> is_clone = leases().OnJoin("a", {.id = agent.host}, boot, now());
    if (is_clone.ok()) Join(boot, agent, *is_clone);
  }
  void Join(uint64_t boot, Agent& agent, bool is_clone) {
    agent.incarnation = Do(calls::Lifecycle("a", [&](calls::Body& body) {
      body.set_join("");
      body.set_host_id(agent.host);
      body.set_boot_id(boot);
      body.set_is_clone(is_clone);
    }));
    if (agent.incarnation != 0) ++joins_[boot];
  }
  void RunAgents(int seconds) {
    for (; seconds > 0; --seconds, Wait(1)) {
      for (auto& [boot, agent] : agents_) Step(boot, agent);
    }
  }
  void StartHost(uint64_t boot, const char* host = "image") {
    agents_[boot] = {.host = host};
    RunAgents(kLease / 2 + 2);
  }
  void Rebind(const char* host) {
    Do(calls::Lifecycle("a", [&](calls::Body& body) { body.set_rebind(host); }));
    RunAgents(kLease);
  }
  void SetLease(uint32_t seconds) {
    Do(calls::Configure([&](stored::Settings& all) { all.set_lease_seconds(seconds); }));
    Wait(1);
  }
  // As a replica does after a stall.
  void DeliverLateHeartbeats(uint64_t incarnation) {
    for (int i = 0; i < 5; ++i) leases().Heartbeat("a", incarnation, now()).IgnoreError();
  }
  bool IsContested() const { return !FindRefusedHost(Node("a"), state().time().value).empty(); }

  std::map<uint64_t, Agent> agents_;  // those that run, by boot ID
  std::map<uint64_t, int> joins_;
};

TEST_F(ClonedHostsTest, CloneNeitherReplacesNorExcusesADeadAgent) {
  StartHost(2);
  EXPECT_TRUE(IsContested());
  agents_.erase(1);
  Elect();
  RunAgents(3 * kLease);
  EXPECT_EQ(joins_[2], 0);
  EXPECT_TRUE(NextToFence());
  Do(calls::Fence("a", Node("a").incarnation()));
  RunAgents(1);
  EXPECT_EQ(joins_[2], 1);
  EXPECT_FALSE(IsContested());
}

TEST_F(ClonedHostsTest, RebootIsNoCloneEvenIfAHeartbeatIsLate) {
  agents_[2] = {};
  RunAgents(3);
  agents_.erase(1);
  StartHost(2);
  EXPECT_EQ(joins_[2], 1);
  EXPECT_FALSE(IsContested());
}

TEST_F(ClonedHostsTest, RebootJoinsUnfencedInARandomSchedule) {
  std::mt19937_64 random(TestSeed());
  for (uint64_t boot = 2; boot < 30; ++boot) {
    SCOPED_TRACE(boot);
    const uint64_t former = Node("a").incarnation();
    agents_ = {{boot, Agent{}}};
    for (int stalled_replicas = 2; stalled_replicas > 0; --stalled_replicas) {
      if (random() % 4 == 0) Elect();
      if (random() % 4 == 0) RefuseAgent("");
      RunAgents(1 + static_cast<int>(random() % (kLease / 2)));
      ASSERT_FALSE(Node("a").silent());
      DeliverLateHeartbeats(former);
    }
    RunAgents(kLease);
    ASSERT_EQ(joins_[boot], 1);
    ASSERT_FALSE(IsContested());
  }
}

TEST_F(ClonedHostsTest, LongLeaseDelaysARebootByAMinute) {
  SetLease(3600);
  agents_ = {{2, Agent{}}};
  RunAgents(62);
  EXPECT_EQ(joins_[2], 1);
  SetLease(kLease);
  agents_ = {{3, Agent{}}};
  RunAgents(62);
  EXPECT_EQ(joins_[3], 1);
}

TEST_F(ClonedHostsTest, CloneIsRefusedUnderALongLease) {
  SetLease(3600);
  Agent original = agents_[1];
  agents_ = {{2, Agent{}}};
  for (int heartbeat = 0; heartbeat < 4; ++heartbeat, RunAgents(30)) Step(1, original);
  EXPECT_EQ(joins_[2], 0);
  EXPECT_TRUE(IsContested());
}

TEST_F(ClonedHostsTest, JoinInFlightDoesNotUndoARebinding) {
  StartHost(2);
  Do(calls::Lifecycle("a", [](calls::Body& body) { body.set_rebind("image"); }));
  Join(2, agents_[2], /*is_clone=*/true);
  EXPECT_EQ(joins_[2], 1);
}

TEST_F(ClonedHostsTest, BackoffOfAHostWithANewIdIsNoSilenceUnderAShortLease) {
  SetLease(2);
  Agent renamed = {.host = "renamed"};
  for (int attempt = 0; attempt < 6; ++attempt) {
    Step(1, renamed);
    Wait(8);
    ASSERT_FALSE(Node("a").silent());
  }
  Wait(10);
  EXPECT_TRUE(NextToFence());
}

TEST_F(ClonedHostsTest, HostWithANewIdIsNotFencedInARandomScheduleOfElections) {
  std::mt19937_64 random(TestSeed());
  SetLease(2);
  Agent renamed = {.host = "renamed"};
  for (int second = 0; second < 400; ++second) {
    if (second % 8 == 0) Step(1, renamed);
    if (random() % 10 == 0) Elect();
    Wait(1);
    ASSERT_FALSE(NextToFence()) << second;
  }
  Elect();
  Wait(20);
  EXPECT_TRUE(NextToFence());
}

TEST_F(ClonedHostsTest, SlowRebootDoesNotWait) {
  Wait(kLease / 2 + 1);
  Step(2, agents_[2] = {});
  EXPECT_EQ(joins_[2], 1);
}

TEST_F(ClonedHostsTest, PausedDetectionDelaysARebootByAtMostALease) {
  agents_ = {{2, Agent{}}};
  for (int second = 0; second < kLease + 2; ++second, RunAgents(1)) RefuseAgent("");
  EXPECT_EQ(joins_[2], 1);
}

TEST_F(ClonedHostsTest, RebindingAdmitsAHostWhileTheFormerStillRuns) {
  StartHost(2);
  Rebind("image");
  EXPECT_TRUE(IsKnownClone(Node("a"), 1));
  StartHost(3, "spare");
  Rebind("spare");
  EXPECT_EQ(joins_, (std::map<uint64_t, int>{{1, 1}, {2, 1}, {3, 1}}));
}

TEST_F(ClonedHostsTest, OnlyTheOriginalJoinsInARandomSchedule) {
  std::mt19937_64 random(TestSeed());
  uint64_t original = 1;
  joins_.clear();
  for (uint64_t boot = 2; boot < 30; ++boot) {
    SCOPED_TRACE(boot);
    const uint64_t fault = random() % 4;
    if (fault == 0) {
      StartHost(boot);
    } else {
      agents_.erase(original);
      if (fault == 1) original = boot;
      if (fault == 2) RestoreBackup(Snapshot());
      if (random() % 2 == 0) Elect();
      RunAgents(1 + static_cast<int>(random() % 60));
      StartHost(original);
      ASSERT_EQ(joins_.erase(original), 1U);
    }
    ASSERT_TRUE(joins_.empty()) << "a clone has joined";
  }
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
