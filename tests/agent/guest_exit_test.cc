// Guests that KVM has stopped, and guests that end during a migration.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <libvirt/libvirt.h>

#include "absl/status/status.h"
#include "agent/libvirt/domain_state.h"
#include "tests/agent/guest_driver.h"
#include "tests/agent/scripted_hypervisor.h"

namespace blixard::agent {
namespace {

class GuestExitTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_EQ(guest_.Step(run_), "running"); }

  void PauseFor(int reason) {
    host_.Change(kVm, [&](Guest& guest) { guest = ClassifyIdleDomain(VIR_DOMAIN_PAUSED, reason); });
  }
  void DemandReset() {
    host_.Fail("Resume 1", ClassifyResume(absl::UnavailableError(
                               "cannot resume the domain: internal error: unable to execute QEMU "
                               "command 'cont': Resetting the Virtual Machine is required")));
  }

  ScriptedHypervisor host_;
  GuestDriver guest_{host_};
  Assignment run_ = Order(Action::kRun, 1);
};

TEST_F(GuestExitTest, GuestThatNeedsAResetHasCrashed) {
  PauseFor(VIR_DOMAIN_PAUSED_UNKNOWN);
  DemandReset();
  host_.Fail("Kill 1", absl::UnavailableError("down"));
  EXPECT_EQ(guest_.Step(run_), "unknown: down");
  host_.Fail("Kill 1", absl::OkStatus());
  EXPECT_THAT(guest_.Settle(run_), testing::StartsWith("failed: the guest crashed"));
  EXPECT_EQ(guest_.report().exit, Exit::kAborted);
  EXPECT_EQ(guest_.Step(Order(Action::kRun, 2)), "running");
}

TEST_F(GuestExitTest, EachPauseWithoutAReasonIsResumed) {
  for (int pauses = 1; pauses <= 2; ++pauses) {
    PauseFor(VIR_DOMAIN_PAUSED_UNKNOWN);
    EXPECT_EQ(guest_.Settle(run_), "running");
    EXPECT_EQ(host_.count("Resume 1"), pauses);
  }
}

TEST_F(GuestExitTest, OtherFailureOfTheResumeIsNotRetriedAndKillsNothing) {
  PauseFor(VIR_DOMAIN_PAUSED_UNKNOWN);
  host_.Fail("Resume 1", ClassifyResume(absl::UnavailableError("Failed to get \"write\" lock")));
  EXPECT_THAT(guest_.Settle(run_), testing::StartsWith("running: Failed to get"));
  EXPECT_EQ(guest_.Settle(run_), "running: the guest is paused");
  EXPECT_EQ(host_.count("Resume 1"), 1);
  EXPECT_EQ(host_.count("Kill 1"), 0);
}

TEST_F(GuestExitTest, PauseWithAReasonIsLeftAlone) {
  DemandReset();
  for (const int reason : {VIR_DOMAIN_PAUSED_USER, VIR_DOMAIN_PAUSED_WATCHDOG,
                           VIR_DOMAIN_PAUSED_SNAPSHOT, VIR_DOMAIN_PAUSED_DUMP}) {
    PauseFor(reason);
    EXPECT_EQ(guest_.Settle(run_), "running: the guest is paused");
  }
  EXPECT_EQ(host_.count("Resume 1"), 0);
  run_.resume = true;
  EXPECT_THAT(guest_.Settle(run_), testing::StartsWith("running: cannot resume"));
  EXPECT_EQ(host_.count("Kill 1"), 0);
}

TEST_F(GuestExitTest, GuestThatIsOnlyObservedIsNotResumed) {
  PauseFor(VIR_DOMAIN_PAUSED_UNKNOWN);
  EXPECT_EQ(guest_.Settle(Order(Action::kObserve, 2)), "running: the guest is paused");
  EXPECT_EQ(host_.count("Resume 1"), 0);
}

TEST_F(GuestExitTest, ObservationReportsAPowerOffOnlyDuringAMigration) {
  const auto exit_after = [&](int reason, const Assignment& order) {
    host_.Change(kVm,
                 [&](Guest& guest) { guest = ClassifyIdleDomain(VIR_DOMAIN_SHUTOFF, reason); });
    EXPECT_EQ(guest_.Settle(order), "stopped");
    return guest_.report().exit;
  };
  Assignment order = Order(Action::kObserve, 2);
  EXPECT_EQ(exit_after(VIR_DOMAIN_SHUTOFF_SHUTDOWN, order), Exit::kNone);
  order.is_migrating = true;
  EXPECT_EQ(exit_after(VIR_DOMAIN_SHUTOFF_SHUTDOWN, order), Exit::kPoweredOff);
  EXPECT_EQ(exit_after(VIR_DOMAIN_SHUTOFF_CRASHED, order), Exit::kNone);
  order.action = Action::kSend;
  EXPECT_EQ(exit_after(VIR_DOMAIN_SHUTOFF_SHUTDOWN, order), Exit::kPoweredOff);
}

}  // namespace
}  // namespace blixard::agent
