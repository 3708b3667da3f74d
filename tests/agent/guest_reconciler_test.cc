#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/agent/guest_driver.h"
#include "tests/agent/scripted_hypervisor.h"

namespace blixard::agent {
namespace {

using ::testing::StartsWith;
using enum Action;

class GuestTest : public ::testing::Test {
 protected:
  void TearDown() override { host_.ReleaseAll(); }
  void AwaitCall(const std::string& call) {
    ASSERT_TRUE(Eventually([&] { return host_.count(call) > 0; })) << call;
  }

  ScriptedHypervisor host_;
  GuestDriver guest_{host_};
};

TEST_F(GuestTest, FailedStartIsRetriedOnlyUnderANewGeneration) {
  host_.Fail("Start 1", absl::UnavailableError("no disk"));
  EXPECT_EQ(guest_.Step(Order(kRun, 1)), "failed: no disk");
  host_.Fail("Start 1", absl::OkStatus());
  EXPECT_EQ(guest_.Step(Order(kRun, 1)), "failed: no disk");
  EXPECT_EQ(guest_.Step(Order(kRun, 2)), "running");
}

TEST_F(GuestTest, MigratedGuestThatEndedWhileTheAgentWasDownHasFailed) {
  host_.Set(kVm, GuestState::kStopped);
  Assignment run = Order(kRun, 5);
  run.was_running = true;
  EXPECT_THAT(guest_.Step(run), StartsWith("failed"));
  EXPECT_THAT(guest_.Step(Order(kRun, 5)), StartsWith("failed"));
  EXPECT_EQ(host_.count("Start 1"), 0);
}

TEST_F(GuestTest, StopRepeatsItsRequestAndReportsAKill) {
  host_.Set(kVm, GuestState::kRunning);
  EXPECT_EQ(guest_.Step(Order(kStop, 2)), "stopping");
  AwaitCall("Shutdown 1");
  guest_.Advance(kStopTimeout - std::chrono::seconds(1));
  EXPECT_TRUE(Eventually([&] {
    return guest_.Step(Order(kStop, 2)) == "stopping" && host_.count("Shutdown 1") == 2;
  }));
  guest_.Advance(std::chrono::seconds(1));
  EXPECT_EQ(guest_.Settle(Order(kStop, 2)),
            "stopped: the guest was killed, because it did not shut down within 60 s");
  EXPECT_TRUE(guest_.report().killed);
  EXPECT_EQ(host_.count("Shutdown 1"), 2);
  EXPECT_EQ(host_.state(kVm), GuestState::kStopped);
}

TEST_F(GuestTest, DefaultTimeoutOutlastsThatOfASystemdService) {
  host_.Set(kVm, GuestState::kRunning);
  GuestReconciler guest(host_, host_, {});
  const auto step_at = [&](int seconds) {
    return guest
        .Step(Order(kStop, 2), Clock::time_point(std::chrono::seconds(seconds)),
              [] { return true; })
        .report;
  };
  EXPECT_EQ(Describe(step_at(0)), "stopping");
  AwaitCall("Shutdown 1");
  step_at(119);
  EXPECT_EQ(host_.count("Kill 1"), 0);
  host_.Set(kVm, GuestState::kStopped);
  std::optional<GuestReport> report;
  ASSERT_TRUE(Eventually([&] { return Describe(report = step_at(119)) == "stopped"; }));
  EXPECT_FALSE(report.value_or(GuestReport()).killed);
}

TEST_F(GuestTest, BlockedShutdownDelaysTheReportButNotTheKill) {
  host_.Set(kVm, GuestState::kRunning);
  host_.Hold("Shutdown 1");
  guest_.Step(Order(kStop, 2));
  const int inspections = host_.count("Inspect 1");
  EXPECT_EQ(guest_.Step(Order(kStop, 2)), "stopping");
  EXPECT_EQ(host_.count("Inspect 1"), inspections);  // in libvirt, it would block as well
  guest_.Advance(kStopTimeout);
  EXPECT_EQ(guest_.Step(Order(kStop, 2)), "");
  EXPECT_EQ(host_.state(kVm), GuestState::kStopped);
  EXPECT_EQ(guest_.Step(Order(kRun, 3)), "");
  host_.ReleaseAll();
  EXPECT_EQ(guest_.Settle(Order(kRun, 3)), "running");
}

TEST_F(GuestTest, FailedKillOrRemovalIsNotReportedAsStopped) {
  host_.Set(kVm, GuestState::kDefunct);
  host_.Fail("Kill 1", absl::UnavailableError("busy"));
  host_.Fail("Remove 1", absl::UnavailableError("read-only"));
  EXPECT_EQ(guest_.Step(Order(kDelete, 2)), "unknown: busy");
  host_.Fail("Kill 1", absl::OkStatus());
  EXPECT_EQ(guest_.Step(Order(kDelete, 2)), "stopping: read-only");
}

TEST_F(GuestTest, UnreachableHypervisorYieldsOnlyAMessage) {
  host_.Fail("Inspect 1", absl::UnavailableError("down"));
  for (const Action action : {kRun, kStop, kDelete, kObserve, kReceive, kSend}) {
    EXPECT_EQ(guest_.Step(Order(action, 1)), "unknown: down");
  }
}

TEST_F(GuestTest, WorkOfAnEarlierProcessDelaysEveryOutcome) {
  for (const GuestState state : {GuestState::kBusy, GuestState::kSending, GuestState::kReceiving}) {
    host_.Set(kVm, state);
    for (const Action action : {kRun, kStop, kDelete, kObserve}) {
      EXPECT_THAT(guest_.Step(Order(action, 1)), ::testing::AnyOf("", StartsWith("unknown")));
      EXPECT_EQ(host_.state(kVm), state);
    }
  }
}

TEST_F(GuestTest, VmWithoutTemplateIsNeverStartedAndOnlyItsDeletionIsConfirmed) {
  const std::map<Action, std::string> expected = {{kRun, "unknown"},     {kStop, "unknown"},
                                                  {kObserve, "unknown"}, {kReceive, "failed"},
                                                  {kSend, "failed"},     {kDelete, "stopped"}};
  for (const auto& [action, state] : expected) {
    Assignment adopted = Order(action, 1);
    adopted.template_name.clear();
    EXPECT_THAT(guest_.Step(adopted), StartsWith(state));
  }
  EXPECT_EQ(host_.count("Start 1"), 0);
}

TEST_F(GuestTest, UnsupportedActionChangesNothing) {
  EXPECT_THAT(guest_.Step(Order(kUnsupported, 1)), StartsWith("unknown"));
  EXPECT_EQ(host_.state(kVm), GuestState::kAbsent);
}

class MigrationTest : public GuestTest {
 protected:
  void SetUp() override { ASSERT_EQ(guest_.Step(Order(kRun, 1)), "running"); }
  void BeginTransfer() {
    host_.Hold("Transfer 1");
    guest_.Step(Order(kSend, 2));
    AwaitCall("Transfer 1");
    ASSERT_EQ(guest_.Step(Order(kSend, 2)), "migrating");
  }

  ScriptedHypervisor target_host_;
  GuestDriver target_{target_host_};
};

TEST_F(MigrationTest, GuestMovesWithoutBeingStarted) {
  EXPECT_EQ(target_.Step(Order(kReceive, 2)), "migrating");
  BeginTransfer();
  target_host_.Set(kVm, GuestState::kReceiving);
  target_.RestartAgent();
  EXPECT_EQ(target_.Step(Order(kReceive, 2)), "migrating");
  host_.ReleaseAll();
  target_host_.Set(kVm, GuestState::kRunning);
  EXPECT_EQ(target_.Step(Order(kReceive, 2)), "migrating");
  EXPECT_EQ(guest_.Settle(Order(kSend, 2)), "stopped");
  EXPECT_EQ(target_.Step(Order(kObserve, 3)), "running");
  EXPECT_EQ(target_.Step(Order(kRun, 4)), "running");
  EXPECT_EQ(target_host_.count("Start 1"), 0);
  EXPECT_EQ(host_.state(kVm), GuestState::kStopped);
  EXPECT_EQ(guest_.Step(Order(kDelete, 4)), "stopped");
  EXPECT_EQ(host_.state(kVm), GuestState::kAbsent);
}

TEST_F(MigrationTest, FailedTransferIsReportedAndNotRepeated) {
  host_.Fail("Transfer 1", absl::UnavailableError("connection reset"));
  EXPECT_EQ(guest_.Settle(Order(kSend, 2)), "failed: connection reset");
  EXPECT_EQ(guest_.Settle(Order(kSend, 2)), "failed: connection reset");
  EXPECT_EQ(host_.count("Send 1"), 1);
  EXPECT_EQ(guest_.Step(Order(kObserve, 3)), "running");
}

TEST_F(MigrationTest, ObserveWaitsForATransferThatHasNotBegunAndCancelsIt) {
  host_.Hold("Send 1");
  host_.Hold("Transfer 1");
  guest_.Step(Order(kSend, 2));
  EXPECT_EQ(guest_.Step(Order(kObserve, 3)), "");
  host_.Release("Send 1");
  EXPECT_EQ(guest_.Settle(Order(kObserve, 3)), "running");
  EXPECT_GE(host_.count("CancelSend 1"), 1);
}

TEST_F(MigrationTest, LateCancellationReportsThatTheGuestHasLeft) {
  BeginTransfer();
  host_.Fail("CancelSend 1", absl::UnavailableError("too late"));
  EXPECT_EQ(guest_.Step(Order(kObserve, 3)), "");
  host_.ReleaseAll();
  EXPECT_EQ(guest_.Settle(Order(kObserve, 3)), "stopped");
}

TEST_F(MigrationTest, RestartedAgentFollowsTheTransferInProgress) {
  for (const GuestState end : {GuestState::kStopped, GuestState::kRunning}) {
    host_.Set(kVm, GuestState::kSending);
    guest_.RestartAgent();
    EXPECT_EQ(guest_.Step(Order(kSend, 2)), "migrating");
    host_.Set(kVm, end);
    EXPECT_THAT(guest_.Step(Order(kSend, 2)),
                StartsWith(end == GuestState::kStopped ? "stopped" : "failed"));
  }
  EXPECT_EQ(host_.count("Send 1") + host_.count("CancelSend 1"), 0);
}

TEST_F(MigrationTest, AbandonedSourceCopyIsRebootedAndNeverResumed) {
  host_.Set(kVm, GuestState::kDefunct);
  EXPECT_EQ(guest_.Step(Order(kObserve, 3)), "stopped");
  EXPECT_EQ(host_.count("Kill 1"), 0);
  EXPECT_EQ(guest_.Step(Order(kRun, 4)), "running");
  EXPECT_EQ(host_.count("Kill 1"), 1);
  EXPECT_EQ(host_.count("Start 1"), 2);
}

TEST_F(MigrationTest, TargetRefusesWithAReason) {
  target_host_.Fail("CheckReceive 1", absl::NotFoundError("no template"));
  EXPECT_EQ(target_.Step(Order(kReceive, 2)), "failed: no template");
  target_host_.Set(kVm, GuestState::kRunning);
  EXPECT_THAT(target_.Step(Order(kReceive, 3)), StartsWith("failed: the guest is already active"));
}

TEST_F(MigrationTest, TargetAdmitsAGuestOncePerMigration) {
  uint64_t generation = 0;
  for (const GuestState state :
       {GuestState::kAbsent, GuestState::kReceiving, GuestState::kRunning}) {
    generation += 10;
    target_host_.Set(kVm, GuestState::kAbsent);
    EXPECT_EQ(target_.Step(Order(kReceive, generation)), "migrating");
    target_host_.Set(kVm, state);
    EXPECT_EQ(target_.Step(Order(kReceive, generation + 1)), "migrating");
    EXPECT_EQ(target_.report().generation, generation + 1);
  }
  EXPECT_EQ(target_host_.count("CheckReceive 1"), 3);
  EXPECT_THAT(target_.Step(Order(kReceive, generation + 3)),
              StartsWith("failed: the guest is already active"));
}

TEST_F(MigrationTest, TransferShowsItsProgressAndIsAbortedOnceItStalls) {
  BeginTransfer();
  const auto pass = [&](int seconds, uint64_t bytes) {
    host_.Change(kVm, [&](Guest& guest) {
      guest.sent_bytes = bytes;
      guest.status.migration_percent = bytes;
    });
    guest_.Advance(std::chrono::seconds(seconds));
    return guest_.Step(Order(kSend, 2));
  };
  EXPECT_EQ(pass(100, 0), "migrating");
  EXPECT_EQ(pass(100, 40), "migrating");
  EXPECT_EQ(guest_.status().migration_percent, 40);
  EXPECT_EQ(pass(14, 40), "migrating");
  EXPECT_EQ(host_.count("CancelSend 1"), 0);
  pass(1, 40);
  EXPECT_EQ(guest_.Settle(Order(kSend, 2)), "failed: the transfer has stalled for 15 s");
}

TEST_F(MigrationTest, GuestThatWasLostInAnOrderedMigrationRestarts) {
  Assignment observe = Order(kObserve, 3);
  observe.is_migrating = true;
  host_.Change(kVm,
               [](Guest& guest) { guest = {.state = GuestState::kStopped, .has_migrated = true}; });
  EXPECT_EQ(guest_.Step(observe), "stopped");
  EXPECT_EQ(guest_.Step(Order(kRun, 5)), "running");
}

}  // namespace
}  // namespace blixard::agent
