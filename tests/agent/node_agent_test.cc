#include "agent/reconcile/node_agent.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/agent/guest_driver.h"
#include "tests/agent/scripted_control_plane.h"
#include "tests/agent/scripted_hypervisor.h"

namespace blixard::agent {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using State = ScriptedControlPlane::State;
using enum Action;

constexpr VmId kOther{2};
constexpr std::chrono::milliseconds kTick{2};

class NodeAgentTest : public ::testing::Test {
 protected:
  void TearDown() override { host_.ReleaseAll(); }

  void Start() {
    agent_.emplace(plane_, host_, host_,
                   NodeAgentOptions{.reconciler = {.guest = {.stop_timeout = kTick},
                                                   .scan_interval = kTick,
                                                   .poll_interval = kTick,
                                                   .scan_timeout = 100 * kTick},
                                    .retry_interval = kTick});
  }

  void Assign(const std::vector<Assignment>& assignments) {
    plane_.Update([&](State& state) { state.assignments = assignments; });
  }

  // Returns once the reconciler has the listing.
  void Deliver(const std::vector<Assignment>& assignments) {
    const int before = plane_.state().listings;
    Assign(assignments);
    ASSERT_TRUE(Eventually([&] { return plane_.state().listings > before; }));
  }

  bool Reports(const std::string& expected, VmId vm = kVm) {
    return Eventually([&] {
      std::optional<GuestReport> last;
      for (const GuestReport& report : plane_.state().reports) {
        if (report.vm == vm) last = report;
      }
      return Describe(last) == expected;
    });
  }

  bool Calls(const std::string& call, int times = 1) {
    return Eventually([&] { return host_.count(call) >= times; });
  }

  // Gives the agent the chance to do something that it must not do.
  void Idle() { ASSERT_TRUE(Calls("ListActive", host_.count("ListActive") + 20)); }

  ScriptedControlPlane plane_;
  ScriptedHypervisor host_;
  std::optional<NodeAgent> agent_;
};

TEST_F(NodeAgentTest, ReportsEachChangeOnce) {
  Start();
  Assign({Order(kRun, 1)});
  ASSERT_TRUE(Reports("running"));
  host_.Set(kVm, GuestState::kStopped);
  ASSERT_TRUE(Reports("failed: the guest has ended"));
  ASSERT_TRUE(Eventually([&] { return !plane_.state().unknown.empty(); }));
  Idle();
  EXPECT_EQ(plane_.state().reports.size(), 2u);
  EXPECT_THAT(plane_.state().unknown, ElementsAre(IsEmpty()));
  EXPECT_EQ(host_.count("Start 1"), 1);
}

TEST_F(NodeAgentTest, NewLeaderGetsLoadSamplesOutOfTurn) {
  Start();
  Deliver({});
  for (const uint64_t term : {1, 2}) {
    plane_.Update([&](State& state) { state.term = term; });
    ASSERT_TRUE(Eventually([&] { return plane_.state().load_reports.size() == term; }));
  }
  Idle();
  EXPECT_THAT(plane_.state().load_reports, ElementsAre(1, 2));
}

TEST_F(NodeAgentTest, IgnoresAnOlderGeneration) {
  Start();
  Assign({Order(kStop, 5)});
  ASSERT_TRUE(Reports("stopped"));
  Deliver({Order(kRun, 4)});
  Idle();
  EXPECT_EQ(host_.count("Start 1"), 0);
}

TEST_F(NodeAgentTest, StopIsNotConfirmedWhileAStartIsInProgress) {
  host_.Hold("Start 1");
  Start();
  Assign({Order(kRun, 1)});
  ASSERT_TRUE(Calls("Start 1"));
  Assign({Order(kStop, 2), Order(kRun, 1, kOther)});
  ASSERT_TRUE(Reports("running", kOther));
  EXPECT_EQ(plane_.state().reports.size(), 1u);
  host_.ReleaseAll();
  ASSERT_TRUE(Reports("stopped: the guest was killed, because it did not shut down within 0 s"));
  EXPECT_EQ(host_.state(kVm), GuestState::kStopped);
}

TEST_F(NodeAgentTest, BlockedHypervisorDoesNotStopHeartbeats) {
  for (const char* call : {"ReadHost", "ListActive", "Inspect 1"}) host_.Hold(call);
  Start();
  Assign({Order(kRun, 1)});
  ASSERT_TRUE(Calls("Inspect 1"));
  const int before = plane_.state().heartbeats;
  EXPECT_TRUE(Eventually([&] { return plane_.state().heartbeats > before + 2; }));
  host_.ReleaseAll();
  EXPECT_TRUE(Eventually([&] { return plane_.state().registrations == 1; }));
}

TEST_F(NodeAgentTest, FencedAgentDropsItsListing) {
  host_.Hold("Inspect 1");
  Start();
  Assign({Order(kRun, 1)});
  ASSERT_TRUE(Calls("Inspect 1"));
  plane_.Update([](State& state) {
    ++state.incarnation;
    state.assignments.reset();
  });
  ASSERT_TRUE(Eventually([&] { return plane_.state().incarnation == 3; }));
  host_.ReleaseAll();
  Idle();
  EXPECT_EQ(host_.count("Start 1"), 0);
  EXPECT_THAT(plane_.state().unknown, IsEmpty());
}

TEST_F(NodeAgentTest, NewIncarnationReportsEverythingAgain) {
  Start();
  Assign({Order(kRun, 1)});
  ASSERT_TRUE(Eventually([&] { return plane_.state().unknown.size() == 1; }));
  plane_.Update([](State& state) { ++state.incarnation; });
  ASSERT_TRUE(Eventually([&] { return plane_.state().unknown.size() == 2; }));
  EXPECT_EQ(plane_.state().reports.size(), 2u);
  EXPECT_EQ(host_.count("Start 1"), 1);
}

TEST_F(NodeAgentTest, ExpiredLeaseStartsAndStopsNothing) {
  host_.Hold("Inspect 1");
  Start();
  Assign({Order(kRun, 1), Order(kRun, 1, kOther)});
  ASSERT_TRUE(Reports("running", kOther));
  plane_.Update([](State& state) { state.down = true; });
  std::this_thread::sleep_for(plane_.state().lease);
  host_.ReleaseAll();
  Idle();
  EXPECT_EQ(host_.count("Start 1"), 0);
  EXPECT_EQ(host_.state(kOther), GuestState::kRunning);
  plane_.Update([](State& state) { state.down = false; });
  EXPECT_TRUE(Reports("running"));
  EXPECT_EQ(plane_.state().incarnation, 1);
}

TEST_F(NodeAgentTest, GuestsUnknownAfterARestoreAreReportedAndKept) {
  Start();
  Assign({Order(kRun, 1)});
  ASSERT_TRUE(Reports("running"));
  plane_.Update(
      [](State& state) { state = {.incarnation = 100, .assignments = std::vector<Assignment>()}; });
  ASSERT_TRUE(Eventually([&] { return !plane_.state().unknown.empty(); }));
  Idle();
  EXPECT_THAT(plane_.state().unknown, ElementsAre(ElementsAre(kVm)));
  agent_.reset();
  EXPECT_EQ(host_.state(kVm), GuestState::kRunning);
}

TEST_F(NodeAgentTest, ReportIsIncompleteWhileAnUnknownGuestIsLeaving) {
  host_.Set(kVm, GuestState::kSending);
  Start();
  Deliver({});
  Idle();
  EXPECT_THAT(plane_.state().unknown, IsEmpty());
  host_.Set(kVm, GuestState::kStopped);
  EXPECT_TRUE(Eventually([&] { return !plane_.state().unknown.empty(); }));
}

TEST_F(NodeAgentTest, ReportIsCompleteOnlyAfterEveryGuestWasExamined) {
  std::vector<Assignment> assignments;
  for (uint64_t vm = 1; vm <= 100; ++vm) assignments.push_back(Order(kRun, 1, VmId{vm}));
  host_.Fail("Inspect 1", absl::UnavailableError("down"));
  Start();
  Assign(assignments);
  ASSERT_TRUE(Eventually([&] { return plane_.state().reports.size() == 100; }));
  Idle();
  EXPECT_THAT(plane_.state().unknown, IsEmpty());
  host_.Fail("Inspect 1", absl::OkStatus());
  ASSERT_TRUE(Eventually([&] { return !plane_.state().unknown.empty(); }));
  EXPECT_EQ(plane_.state().reports.size(), 101u);
}

TEST_F(NodeAgentTest, ReportWithUnknownOutcomeIsCorrected) {
  Start();
  Assign({Order(kRun, 1)});
  ASSERT_TRUE(Reports("running"));
  Idle();
  plane_.Update([](State& state) { state.loses_responses = true; });
  for (const char* call : {"Inspect 1", "ListActive"}) host_.Fail(call, absl::UnknownError("down"));
  ASSERT_TRUE(Reports("unknown: down"));
  for (const char* call : {"Inspect 1", "ListActive"}) host_.Fail(call, absl::OkStatus());
  EXPECT_TRUE(Reports("running"));
}

TEST_F(NodeAgentTest, ReportsAHypervisorThatIsDownOrHangs) {
  const auto becomes = [&](const std::string& problem) {
    return Eventually(
        [&] { return plane_.state().host.templates && plane_.state().host.problem == problem; });
  };
  Start();
  Assign({});
  ASSERT_TRUE(becomes(""));
  host_.Fail("ListActive", absl::UnavailableError("down"));
  EXPECT_TRUE(becomes("down"));
  host_.Fail("ListActive", absl::OkStatus());
  host_.Hold("ListActive");
  EXPECT_TRUE(becomes("the hypervisor or the template directory does not respond"));
  host_.ReleaseAll();
  EXPECT_TRUE(becomes(""));
}

TEST_F(NodeAgentTest, ReportsItsStorageEvenWhileTheHypervisorHangs) {
  const auto becomes = [&](const std::string& problem, const std::string& low_space) {
    return Eventually([&] {
      const HostStatus host = plane_.state().host;
      return host.problem == problem && host.low_space == low_space;
    });
  };
  Start();
  Assign({Order(kRun, 1)});
  ASSERT_TRUE(Reports("running"));
  host_.SetStorage({.low_space = "full"});
  EXPECT_TRUE(becomes("", "full"));
  host_.Hold("ListActive");
  ASSERT_TRUE(becomes("the hypervisor or the template directory does not respond", "full"));
  host_.SetStorage({.problem = "hung"});
  EXPECT_TRUE(becomes("hung; the hypervisor or the template directory does not respond", ""));
  host_.ReleaseAll();
  EXPECT_TRUE(becomes("hung", ""));
  host_.SetStorage({});
  EXPECT_TRUE(becomes("", ""));
  EXPECT_EQ(host_.count("Shutdown 1") + host_.count("Kill 1"), 0);
}

TEST_F(NodeAgentTest, ReportsAChangedDefinition) {
  Start();
  Assign({Order(kRun, 1)});
  ASSERT_TRUE(Reports("running"));
  host_.Change(kVm, [](Guest& guest) { guest.status.changed_disks = "vda: overlay"; });
  EXPECT_TRUE(Eventually(
      [&] { return plane_.state().reports.back().status->changed_disks == "vda: overlay"; }));
}

}  // namespace
}  // namespace blixard::agent
