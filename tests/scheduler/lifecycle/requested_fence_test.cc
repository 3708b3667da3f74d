// The leader says when a client's fence must wait.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

using testing::HasSubstr;

class RequestedFenceTest : public LifecycleTest {
 protected:
  RequestedFenceTest() {
    AddHostsWithTemplate("abc");
    Boot("db", {.node = "a", .template_name = "t"});
  }

  std::string SignOfLife() {
    return leases().FindSignOfLife({"a", Node("a").incarnation()}, now());
  }
  void FailFenceCommand(const std::string& error) {
    while (!NextToFence()) Wait(1);
    Do(calls::Lifecycle("a", [&](calls::Body& body) {
      body.mutable_fence_failure()->set_incarnation(Node("a").incarnation());
      body.mutable_fence_failure()->set_error(error);
    }));
  }
};

constexpr char kProbeAnswer[] =
    "the command exited with 1: the host answers, so it keeps its power";

TEST_F(RequestedFenceTest, WaitsUntilTheHeartbeatsAreOverdue) {
  Wait(kLease);
  EXPECT_THAT(SignOfLife(), HasSubstr("not overdue"));
  hosts["a"].PowerOff();
  Wait(14);
  EXPECT_THAT(SignOfLife(), HasSubstr("not overdue"));
  Wait(2);
  EXPECT_EQ(SignOfLife(), "");
}

TEST_F(RequestedFenceTest, NewLeaderListensFirstEvenToASilentNode) {
  hosts["a"].PowerOff();
  Wait(kLease + 5);
  ASSERT_TRUE(Node("a").silent());
  Elect();
  EXPECT_THAT(SignOfLife(), HasSubstr("not listening"));
  Wait(14);
  EXPECT_THAT(SignOfLife(), HasSubstr("not overdue"));
  Wait(3);
  EXPECT_EQ(SignOfLife(), "");
}

TEST_F(RequestedFenceTest, RefusedAgentIsAlive) {
  hosts["a"].is_connected = false;
  Wait(20);
  RefuseAgent("a");
  EXPECT_THAT(SignOfLife(), HasSubstr("its agent is running"));
}

TEST_F(RequestedFenceTest, AnswerToTheProbeCountsUntilTheNextProbe) {
  hosts["a"].is_connected = false;
  FailFenceCommand(kProbeAnswer);
  for (int second = 0; second < kLease + 3; ++second, Wait(1))
    ASSERT_THAT(SignOfLife(), HasSubstr("probe")) << second;
  FailFenceCommand("the command exited with 1: no device responds");
  EXPECT_EQ(SignOfLife(), "");
}

TEST_F(RequestedFenceTest, AnswerCountsForOneLeaseIfNoProbeFollows) {
  hosts["a"].is_connected = false;
  FailFenceCommand(kProbeAnswer);
  Do(calls::Lifecycle("cluster", [](calls::Body& body) { body.set_pause_fencing(true); }));
  Wait(kLease);
  EXPECT_EQ(SignOfLife(), "");
  Elect();
  Wait(kLease - 2);
  EXPECT_THAT(SignOfLife(), HasSubstr("probe"));
  Wait(4);
  EXPECT_EQ(SignOfLife(), "");
}

TEST_F(RequestedFenceTest, LeavesOtherCasesToTheCommand) {
  AddNodes("d");
  EXPECT_EQ(leases().FindSignOfLife({"d", 0}, now()), "");
  EXPECT_EQ(leases().FindSignOfLife({"absent", 1}, now()), "");
  EXPECT_EQ(leases().FindSignOfLife({"a", Node("a").incarnation() + 100}, now()), "");
  PowerOffAndFence("a");
  EXPECT_EQ(SignOfLife(), "");
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
