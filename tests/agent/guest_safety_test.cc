// The rules that keep a guest from running twice or losing data.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>

#include "tests/agent/guest_driver.h"
#include "tests/agent/scripted_hypervisor.h"

namespace blixard::agent {
namespace {

class GuestSafetyTest : public ::testing::Test {
 protected:
  void TearDown() override { host_.ReleaseAll(); }

  static Assignment Removing(Removal removal, uint64_t generation = 2) {
    Assignment order = Order(Action::kDelete, generation);
    order.removal = removal;
    return order;
  }
  static Assignment Running(uint64_t generation) { return Order(Action::kRun, generation); }

  ScriptedHypervisor host_;
  GuestDriver guest_{host_};
};

TEST_F(GuestSafetyTest, SupersededCopyIsKilledAtOnceAndReported) {
  host_.Set(kVm, GuestState::kRunning);
  EXPECT_EQ(guest_.Step(Removing(Removal::kSuperseded)), "stopped");
  EXPECT_EQ(guest_.report().exit, Exit::kAborted);
  EXPECT_EQ(host_.count("Shutdown 1") + host_.count("Release 1"), 0);
  host_.Set(kVm, GuestState::kDefunct);
  EXPECT_EQ(guest_.Step(Removing(Removal::kSuperseded, 3)), "stopped");
  EXPECT_EQ(guest_.report().exit, Exit::kNone);
}

TEST_F(GuestSafetyTest, GuestThatLeftWithoutAnOrderIsNotRestartedUntilItIsUnblocked) {
  uint64_t generation = 0;
  for (const GuestState left : {GuestState::kStopped, GuestState::kAbsent}) {
    Assignment run = Running(++generation);
    ASSERT_EQ(guest_.Step(run), "running");
    const int starts = host_.count("Start 1");
    host_.Change(kVm, [&](Guest& guest) {
      guest = {.state = left, .has_migrated = left == GuestState::kStopped};
    });
    run.was_running = true;
    guest_.RestartAgent();
    EXPECT_THAT(guest_.Step(run), ::testing::StartsWith("unknown: the guest"));
    EXPECT_NE(guest_.status().departure, "");
    EXPECT_EQ(host_.count("Start 1"), starts);
    run = Running(++generation);
    run.unblocked = true;
    EXPECT_EQ(guest_.Step(run), "running");
    EXPECT_EQ(guest_.status().departure, "");
  }
}

TEST_F(GuestSafetyTest, ChangedDisksBlockAStartAndATransfer) {
  ASSERT_EQ(guest_.Step(Running(1)), "running");
  host_.Change(kVm, [](Guest& guest) { guest.status.changed_disks = "vda: overlay"; });
  EXPECT_EQ(guest_.Settle(Order(Action::kSend, 2)),
            "failed: its disks were changed on the host (vda: overlay)");
  host_.Set(kVm, GuestState::kStopped);
  Assignment run = Running(3);
  EXPECT_THAT(guest_.Step(run), ::testing::StartsWith("unknown: not started"));
  EXPECT_EQ(host_.count("Start 1") + host_.count("Send 1"), 1);
  run.unblocked = true;
  EXPECT_EQ(guest_.Step(run), "running");
}

TEST_F(GuestSafetyTest, OnlyAnIoErrorIsResumedWithoutARequest) {
  Assignment run = Running(1);
  ASSERT_EQ(guest_.Step(run), "running");
  for (const Pause pause : {Pause::kPaused, Pause::kSuspended, Pause::kIoError}) {
    host_.Change(kVm, [&](Guest& guest) { guest.status.pause = pause; });
    guest_.Step(run);
    EXPECT_EQ(guest_.status().pause, pause);
    guest_.Advance(std::chrono::seconds(10));
    guest_.Step(run);
    EXPECT_EQ(host_.count("Resume 1"), pause == Pause::kIoError ? 1 : 0);
  }
  run = Running(2);
  run.resume = true;
  for (int i = 0; i < 2; ++i) {
    host_.Change(kVm, [](Guest& guest) { guest.status.pause = Pause::kPaused; });
    guest_.Settle(run);
    EXPECT_EQ(host_.count("Resume 1"), 2);
  }
}

TEST_F(GuestSafetyTest, PowerOffIsToldFromACrashAndFromAFailedStart) {
  const auto power_off = [](Guest& guest) {
    guest.state = GuestState::kStopped;
    guest.has_powered_off = true;
  };
  guest_.Step(Running(1));
  host_.Set(kVm, GuestState::kStopped);
  guest_.Step(Running(1));
  EXPECT_EQ(guest_.report().exit, Exit::kAborted);
  guest_.Step(Running(2));
  host_.Change(kVm, power_off);
  guest_.Step(Running(2));
  EXPECT_EQ(guest_.report().exit, Exit::kPoweredOff);
  host_.Fail("Start 1", absl::UnavailableError("no bridge"));
  EXPECT_EQ(guest_.Step(Running(3)), "failed: no bridge");
  EXPECT_EQ(guest_.report().exit, Exit::kNone);
}

TEST_F(GuestSafetyTest, FirstBootWaitsUntilTheClusterKnowsOfTheDisks) {
  host_.AddPrograms();
  Assignment run = Running(1);
  run.never_ran = true;
  EXPECT_EQ(guest_.Settle(run), "unknown");
  EXPECT_TRUE(guest_.report().prepared);
  EXPECT_EQ(host_.count("Start 1"), 0);
  run.never_ran = false;
  EXPECT_EQ(guest_.Settle(run), "running");
  EXPECT_EQ(host_.count("Prepare 1"), 1);
}

TEST_F(GuestSafetyTest, FailedPrepareStartsNothingAndAStopCancelsOne) {
  host_.AddPrograms();
  host_.Fail("Prepare 1", absl::AbortedError("no image"));
  EXPECT_EQ(guest_.Settle(Running(1)), "failed: no image");
  EXPECT_FALSE(guest_.report().prepared);
  host_.Hold("Prepare 1");
  guest_.Step(Running(2));
  EXPECT_EQ(guest_.Settle(Order(Action::kStop, 3)), "stopped");
  EXPECT_EQ(host_.count("Start 1"), 0);
}

TEST_F(GuestSafetyTest, OnlyAReleaseOrderReleasesAndNeverUnderARunningGuest) {
  host_.AddPrograms();
  uint64_t generation = 0;
  for (const Removal removal : {Removal::kUnspecified, Removal::kSuperseded, Removal::kDeleted})
    EXPECT_EQ(guest_.Settle(Removing(removal, ++generation)), "stopped");
  host_.Set(kVm, GuestState::kRunning);
  EXPECT_EQ(guest_.Settle(Removing(Removal::kRelease, 4)),
            "failed: a copy of the guest still runs");
  EXPECT_EQ(host_.count("Release 1"), 0);
  host_.Set(kVm, GuestState::kAbsent);
  EXPECT_EQ(guest_.Settle(Removing(Removal::kRelease, 5)), "stopped");
  EXPECT_TRUE(guest_.report().released);
  host_.Fail("Release 1", absl::AbortedError("busy"));
  EXPECT_EQ(guest_.Settle(Removing(Removal::kRelease, 6)), "failed: busy");
  EXPECT_FALSE(guest_.report().released);
}

TEST_F(GuestSafetyTest, GuestThatHasVanishedIsReportedAlsoUnderAStopOrDeletion) {
  uint64_t generation = 0;
  for (Assignment order : {Order(Action::kStop, 0), Removing(Removal::kDeleted)}) {
    order.expects_guest = true;
    for (const GuestState state : {GuestState::kStopped, GuestState::kAbsent}) {
      host_.Set(kVm, state);
      order.generation = ++generation;
      EXPECT_EQ(guest_.Step(order), "stopped");
      EXPECT_EQ(guest_.status().departure.empty(), state == GuestState::kStopped);
    }
  }
}

}  // namespace
}  // namespace blixard::agent
