// The list of problems, on virtual time.
#include "rpc/monitoring/problem_finder.h"

#include <chrono>
#include <string>
#include <vector>

#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class ProblemFinderTest : public LifecycleTest {
 protected:
  // Takes a second, so that no result is reused.
  std::vector<std::string> List() {
    Sleep(1);
    finder.ForecastLosses(now(), [] { return false; });
    std::vector<std::string> all;
    const auto found = finder.Find(now());
    for (const v1::Problem& problem : found->problems()) {
      all.push_back(v1::Problem::Kind_Name(problem.kind()));
      for (const auto& subject : problem.subjects()) all.back() += " " + subject.name();
    }
    return all;
  }

  // A drain stops it.
  void BootOnA(const std::string& vm) {
    hosts.Install("a", "debian");
    Wait(2);
    Boot(vm, {.node = "a", .template_name = "debian", .eviction = stored::EVICTION_STOP});
  }

  rpc::ProblemFinder finder{planner()};
};

TEST_F(ProblemFinderTest, StepGetsFiveMinutesWithoutAnyWriteOrReader) {
  AddHosts("a");
  BootOnA("restarts");
  Boot("stops", {});
  Do(calls::Restart("restarts"));
  Do(calls::Stop("stops"));
  Do(calls::Place("plain"));
  Do(calls::Submit("queued", {.vcpus = 8, .wait = true}));
  finder.TimeSteps(now());
  Sleep(298);
  EXPECT_THAT(List(), IsEmpty());
  EXPECT_THAT(List(), ElementsAre("DOWN_VM restarts plain"));
  Wait(5);
  Do(calls::Restart("restarts"));
  EXPECT_THAT(List(), IsEmpty());
}

TEST_F(ProblemFinderTest, FailedAttemptsDoNotEndAnOutage) {
  AddHosts("a");
  hosts["a"].fails_starts = true;
  BootOnA("v");
  EXPECT_THAT(List(), ElementsAre("FAILED_VM v"));
  Wait(400);
  EXPECT_THAT(List(), ElementsAre("FAILED_VM v", "DOWN_VM v"));
}

TEST_F(ProblemFinderTest, GuestWithoutItsDiskIsDown) {
  AddHosts("a");
  BootOnA("broken");
  BootOnA("sleeps");
  hosts["a"].details[VmIdOf("broken")].mutable_status()->set_pause(v1::GuestStatus::IO_ERROR);
  hosts["a"].details[VmIdOf("sleeps")].mutable_status()->set_pause(v1::GuestStatus::SUSPENDED);
  Wait(2);
  EXPECT_THAT(List(), ElementsAre("PAUSED_VM broken sleeps", "DOWN_VM broken"));
}

TEST_F(ProblemFinderTest, UnmanagedVmIsDownOnlyAfterItsHostWas) {
  AddHosts("ab");
  Do(calls::Adopt("v", "a"));
  const auto decline = [&](const std::string& node) {
    Do(calls::Lifecycle(node, [&](calls::Body& body) {
      body.mutable_report()->set_incarnation(Node(node).incarnation());
      body.mutable_report()->set_sequence(Node(node).report_sequence() + 1);
      calls::Body::Report::Guest& guest = *body.mutable_report()->add_guests();
      guest.set_vm(VmIdOf("v"));
      guest.set_generation(GenerationOf(table(), table().vm(VmIdOf("v"))));
      guest.set_message("the VM has no template");
    }));
    List();
    Sleep(300);
  };
  decline("a");
  EXPECT_THAT(List(), IsEmpty());
  PowerOffAndFence("a");
  ASSERT_EQ(NodeOf("v"), "b");
  decline("b");
  EXPECT_THAT(List(), ElementsAre("FENCED_NODE a", "DOWN_VM v"));
}

TEST_F(ProblemFinderTest, DrainedHostMayBeOff) {
  AddHosts("ab");
  BootOnA("v");
  Do(calls::Drain("a"));
  Settle();
  hosts["a"].PowerOff();
  finder.TimeSteps(now());
  Wait(400);
  EXPECT_THAT(List(), IsEmpty());
  Do(calls::SetCordoned("a", false));
  EXPECT_THAT(List(), ElementsAre("SILENT_NODE a", "DOWN_VM v"));
}

TEST_F(ProblemFinderTest, FailedMaintenanceLastsUntilTheUncordon) {
  AddHosts("ab");
  BootOnA("v");
  Do(calls::Maintain({.runs_command = false}));
  Settle();
  EXPECT_THAT(List(), testing::Each(testing::StartsWith("BLOCKED_OPERATION")));
  Do(calls::Steer(calls::Body::MaintenanceEvent::CONFIRM_FAILURE, "a"));
  EXPECT_THAT(List(), ElementsAre("DOWN_VM v", "FAILED_MAINTENANCE a"));
  Do(calls::SetCordoned("a", false));
  EXPECT_THAT(List(), IsEmpty());
}

TEST_F(ProblemFinderTest, FenceErrorEndsWithTheSilence) {
  AddHosts("abc");
  Boot("v", {.node = "a", .pinned = true});
  hosts["a"].is_connected = false;
  Wait(2 * kLease);
  Do(calls::FailFence("a", Node("a").incarnation()));
  EXPECT_THAT(List(), ElementsAre("SILENT_NODE a", "FAILED_FENCE a"));
  hosts["a"].is_connected = true;
  Wait(kLease);
  EXPECT_EQ(Node("a").fence_error(), "");
  PowerOffAndFence("a");
  EXPECT_THAT(List(), testing::Contains("DOWN_VM v"));
}

TEST_F(ProblemFinderTest, ScatteredReserveDoesNotAbsorbALargeVm) {
  AddNodes("abc");
  Boot("large", {.vcpus = 8, .node = "a"});
  Boot("pinned", {.node = "b", .pinned = true});
  Boot("small", {.node = "c"});
  EXPECT_THAT(List(), IsEmpty());
  Do(calls::SetFailoverReserve(34));
  EXPECT_THAT(List(), ElementsAre("UNABSORBED_LOSS a"));
  Do(calls::Delete("small"));
  EXPECT_THAT(List(), IsEmpty());
}

TEST_F(ProblemFinderTest, LocalFileSystemIsListedUntilItIsDeclared) {
  AddHostsWithTemplate("a");
  Boot("found", {.template_name = "t"});
  Boot("declared", {.template_name = "t", .local_disks = true});
  Boot("pinned", {.pinned = true, .template_name = "t"});
  Boot("shared", {.template_name = "t"});
  for (const std::string vm : {"found", "declared", "pinned", "shared"})
    hosts["a"].details[VmIdOf({"", vm})].set_on_local_file_system(vm != "shared");
  Wait(2);
  EXPECT_THAT(List(), IsEmpty());  // no other host could recover it
  AddHostsWithTemplate("b");
  EXPECT_THAT(List(), ElementsAre("UNRECOVERABLE_VM found"));
  Do(calls::SetPool({.name = "san", .is_default_storage = true}));
  EXPECT_THAT(List(), IsEmpty());
}

TEST_F(ProblemFinderTest, LowSpaceIsListedWhileItsHostCanClearIt) {
  AddHostsWithTemplate("abc");
  for (const char* host : {"a", "b"}) hosts.SetLowSpace(host, "almost full");
  Wait(2);
  EXPECT_THAT(List(), ElementsAre("LOW_STORAGE_SPACE a b"));
  hosts["a"].PowerOff();
  hosts.SetLowSpace("b", "");
  Wait(kLease + 10);
  EXPECT_THAT(List(), ElementsAre("SILENT_NODE a"));
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
