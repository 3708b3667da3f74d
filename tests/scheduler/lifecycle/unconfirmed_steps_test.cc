// A start or stop blocks a drain only if its node has said why it is stuck.
#include <string>

#include "tests/scheduler/lifecycle/rollout_fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

class UnconfirmedStepTest : public RolloutSafetyTest {
 protected:
  UnconfirmedStepTest() { hosts["a"].stalls_transfers = hosts["a"].stalls_stops = true; }

  void ExpectPossibleRolloutDespite(const std::string& message) const {
    ASSERT_THAT(Status("x").message, testing::HasSubstr(message));
    const stored::Operation predicted = Preview({.fallback = kStop});
    EXPECT_EQ(predicted.state(), stored::Operation::SUCCEEDED) << predicted.reason();
  }
};

TEST_F(UnconfirmedStepTest, StopThatEndedAMigrationIsNotStuck) {
  Add("x", {.node = "a"});
  Do(calls::Migrate("x", "b"));
  Wait(5);
  Do(calls::Stop("x"));
  Wait(6);
  ExpectPossibleRolloutDespite("was stopped");
}

TEST_F(UnconfirmedStepTest, StartAfterAFenceIsNotStuck) {
  Add("x", {.node = "d", .pinned = true});
  PowerOffAndFence("d");
  Wait(5);
  hosts["d"].Repair();
  WaitUntil([&] { return Status("x").observed == stored::VM_STARTING; });
  ExpectPossibleRolloutDespite("was fenced");
}

TEST_F(UnconfirmedStepTest, MessageOfTheAgentBlocksADrain) {
  Add("x", {.node = "a"});
  Do(calls::Stop("x"));
  hosts["a"].details[VmIdOf("x")].set_message("the device is busy");
  Wait(3);
  ExpectBlocked(Do(calls::Drain("a")), "x", "not confirmed: the device is busy");
}

TEST_F(UnconfirmedStepTest, MessageOfAnOperatorBlocksADrain) {
  AddNodes("z");
  Boot("x", {.node = "z"});
  Do(calls::Stop("x"));
  Do(calls::Lifecycle("x", [](calls::Body& body) {
    body.mutable_confirm()->set_failed(true);
    body.mutable_confirm()->set_message("the device is busy");
  }));
  ExpectBlocked(Do(calls::Drain("z")), "x", "not confirmed: the device is busy");
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
