// What the cluster does with the status that agents report of their hosts and guests.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/format/short_text.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using Report = calls::Body::Report::Guest;

class AgentStatusTest : public LifecycleTest {
 protected:
  // With template "t". AddHosts adds hosts with old agents.
  void AddNewHosts(const std::string& letters, bool prepares = false) {
    for (const char letter : letters) hosts.Install({letter}, "t", prepares);
    AddHosts(letters);
  }
  void BootOn(const char* vm, const std::string& node, Wish wish = {}) {
    wish.node = node;
    wish.template_name = "t";
    Boot(vm, wish);
  }
  Report& ReportOf(const char* vm) { return hosts[NodeOf(vm)].details[VmIdOf(vm)]; }
  uint64_t Delete(const char* vm) {
    const uint64_t id = VmIdOf(vm);
    Do(calls::Delete(vm));
    return IdsOf(table().index().deletions_by_vm, id).at(0);
  }
  void Crash(const char* vm, Report::Exit exit) {
    ReportOf(vm).set_exit(exit);
    hosts[NodeOf(vm)].running.erase(VmIdOf(vm));
    Wait(30);
  }
};

TEST_F(AgentStatusTest, SecondCopyAfterAMigrationIsKilledAndReported) {
  AddNewHosts("ab");
  BootOn("web", "a");
  hosts["a"].keeps_sent_guests = hosts["a"].stalls_stops = true;
  const uint64_t id = Do(calls::Migrate("web", "b"));
  Wait(10);
  ExpectRunsOnlyOn("web", "b");
  EXPECT_THAT(Status("web").message, HasSubstr("two copies ran"));
  EXPECT_THAT(Op(id).warning(), HasSubstr("two copies of VM \"web\" ran"));
  Do(calls::Start("web"));
  EXPECT_EQ(Status("web").message, "");
}

TEST_F(AgentStatusTest, CopyOnAHostThatComesBackIsKilledAndReported) {
  AddNewHosts("abc");
  BootOn("risky", "a", {.accepts_risk = true});
  hosts["a"].is_connected = false;
  Wait(kLease + 10);
  ASSERT_EQ(hosts.HostsOf("risky").size(), 2);
  hosts["a"].is_connected = hosts["a"].stalls_stops = true;
  Wait(10);
  EXPECT_EQ(hosts.HostsOf("risky").size(), 1);
  EXPECT_THAT(Status("risky").message, HasSubstr("node \"a\" still ran the guest"));
}

TEST_F(AgentStatusTest, UnhealthyHostGetsNoVmAndNoMigration) {
  AddNewHosts("abc");
  BootOn("web", "a");
  BootOn("db", "b");
  hosts["b"].problem = "libvirt is down";
  Wait(2);
  EXPECT_EQ(StateOf(Node("b")), NodeState::kUnhealthy);
  ExpectRefused(calls::Submit("x", {.node = "b"}), OutcomeCode::kNoFit,
                "unhealthy: libvirt is down");
  ExpectRefused(calls::Migrate("web", "b"), OutcomeCode::kUnsuitable, "unhealthy: libvirt is down");
  ExpectRefused(calls::Migrate("db", "c"), OutcomeCode::kUnsuitable, "unhealthy: libvirt is down");
  Do(calls::Drain("a"));
  const uint64_t drain = Do(calls::Drain("b"));
  Wait(10);
  ExpectRunsOnlyOn("web", "c");
  ExpectBlocked(drain, "db", "libvirt is down");
  hosts["b"].Repair();
  Wait(10);
  ExpectRunsOnlyOn("db", "c");
}

TEST_F(AgentStatusTest, LiteralMacAddressServesItsVmsAndNoFurtherOne) {
  AddNewHosts("ab");
  BootOn("web", "a");
  BootOn("db", "a");
  hosts.AddLiteralMac("a", "02:00:00:00:00:09");
  hosts.Install("b", "copy");
  hosts.AddLiteralMac("b", "02:00:00:00:00:01");
  hosts.AddLiteralMac("b", "02:00:00:00:00:09");
  hosts.Install("b", "other");
  hosts.AddLiteralMac("b", "02:00:00:00:00:0a");
  Wait(2);
  for (const char* name : {"t", "copy"}) {
    ExpectRefused(calls::Submit("x", {.template_name = name}), OutcomeCode::kUnsuitable,
                  "literal MAC address 02:00:00:00:00:09");
  }
  Boot("first", {.template_name = "other"});
  Do(calls::Submit("queued", {.wait = true, .template_name = "copy"}));
  Do(calls::Restart("db"));
  Do(calls::Migrate("web", "b"));
  Wait(10);
  ExpectRunsOnlyOn("db", "a");
  ExpectRunsOnlyOn("web", "b");
  EXPECT_THAT(hosts.HostsOf("queued"), IsEmpty());
  Delete("web");
  Delete("db");
  Wait(10);
  ExpectRunsOnlyOn("queued", "b");
}

TEST(ShortenTextTest, KeepsBothEndsAndWholeCharacters) {
  EXPECT_EQ(ShortenText("abcdefghijklmn", 14), "abcdefghijklmn");
  EXPECT_EQ(ShortenText("abcdefghijklmno", 14), "abc ... jklmno");
  EXPECT_EQ(ShortenText("éééééééééx", 14), "é ... ééx");
}

TEST_F(AgentStatusTest, HostWithoutTheTemplateGetsTheVmOnceItHasIt) {
  AddNewHosts("a");
  hosts.Install("b", "other");
  AddHosts("b");
  BootOn("web", "a");
  ExpectRefused(calls::Submit("x", {.template_name = "typo"}), OutcomeCode::kNoFit,
                "lacks template \"typo\"");
  ExpectRefused(calls::Migrate("web", "b"), OutcomeCode::kUnsuitable, "lacks template \"t\"");
  const uint64_t drain = Do(calls::Drain("a"));
  Do(calls::Submit("queued", {.wait = true, .template_name = "t"}));
  Do(calls::Submit("fits", {.wait = true, .template_name = "other"}));
  Wait(5);
  ExpectBlocked(drain, "web", "node \"b\" lacks template \"t\"");
  ExpectRunsOnlyOn("fits", "b");
  hosts.Install("b", "t");
  Wait(10);
  ExpectRunsOnlyOn("web", "b");
  ExpectRunsOnlyOn("queued", "b");
}

TEST_F(AgentStatusTest, RecoveryAvoidsHostsWithoutTheTemplate) {
  AddNewHosts("ad");
  for (const char* host : {"b", "c"}) hosts.Install(host, "other");
  AddHosts("bc");
  BootOn("web", "a");
  PowerOffAndFence("a");
  Wait(3);
  ExpectRunsOnlyOn("web", "d");
  EXPECT_EQ(hosts.starts("web"), 2);
  EXPECT_THAT(hosts.releases("web"), IsEmpty());
}

TEST_F(AgentStatusTest, OldAgentGetsOnlyVmsThatNeedNoCapability) {
  AddHosts("a");
  BootOn("plain", "a");
  ExpectRunsOnlyOn("plain", "a");
  ExpectRefused(calls::Submit("x", {.template_name = "t", .user_data = "secret"}),
                OutcomeCode::kNoFit, "newer agent for prepare");
  ExpectRefused(
      calls::Submit("x", {.template_name = "t", .restart_policy = stored::GuestConfig::NEVER}),
      OutcomeCode::kNoFit, "newer agent for restart");
  Do(calls::Configure([](stored::Settings& settings) { settings.set_mac_prefix(0x0a1b); }));
  ExpectRefused(calls::Submit("x", {.template_name = "t"}), OutcomeCode::kNoFit,
                "newer agent for MAC");
  EXPECT_EQ(Status("plain").config.mac_prefix(), 0);

  AddNewHosts("b");
  Boot("marked", {.template_name = "t"});
  ExpectRunsOnlyOn("marked", "b");
  hosts.Downgrade("b");
  hosts["b"].running.clear();
  Wait(60);
  EXPECT_EQ(hosts.starts("marked"), 1);
  EXPECT_THAT(Status("marked").message, HasSubstr("newer agent"));
}

TEST_F(AgentStatusTest, ChangedDisksBlockStartsAndMovesUntilUnblocked) {
  AddNewHosts("ab");
  BootOn("db", "a");
  ReportOf("db").mutable_status()->set_changed_disks("vda: overlay");
  Wait(2);
  ExpectRefused(calls::Migrate("db", "b"), OutcomeCode::kUnsuitable, "vda: overlay");
  ExpectRefused(calls::Restart("db"), OutcomeCode::kUnsuitable, "vm unblock");
  // Without a base, blockcommit overwrites the image that the template's VMs share.
  ExpectRefused(calls::Restart("db"), OutcomeCode::kUnsuitable, "blockcommit --base");
  Crash("db", Report::ABORTED);
  ExpectRefused(calls::Start("db"), OutcomeCode::kUnsuitable, "vda: overlay");
  const uint64_t recovery = PowerOffAndFence("a");
  Wait(30);
  ExpectBlocked(recovery, "db", "vda: overlay");
  EXPECT_EQ(hosts.starts("db"), 1);
  Do(calls::Unblock("db"));
  Wait(5);
  ExpectRunsOnlyOn("db", "b");
  ExpectRefused(calls::Unblock("db"), OutcomeCode::kUnsuitable, "nothing blocks");
}

TEST_F(AgentStatusTest, LocalFirmwareAllowsOnlyLiveMovesAndRestartsInPlace) {
  AddNewHosts("ab");
  BootOn("win", "a");
  ReportOf("win").mutable_status()->set_local_state("firmware variables");
  Wait(2);
  Do(calls::Migrate("win", "b"));
  Wait(10);
  ExpectRunsOnlyOn("win", "b");
  Crash("win", Report::ABORTED);
  ExpectRunsOnlyOn("win", "b");
  Do(calls::Stop("win"));
  Wait(2);
  const uint64_t drain = Do(calls::Drain("b"));
  Wait(5);
  ExpectBlocked(drain, "win", "firmware variables would stay");
  Do(calls::Unblock("win"));
  Wait(5);
  EXPECT_EQ(NodeOf("win"), "a");
}

TEST_F(AgentStatusTest, VictimThatTurnsOutToHaveLocalStateIsSpared) {
  AddNewHosts("a");
  BootOn("low", "a", {.vcpus = 8, .preemptible = true});
  Do(calls::Submit("high", {.vcpus = 8, .priority = 1, .wait = true, .preempt = true}));
  ReportOf("low").mutable_status()->set_local_state("TPM keys");
  Wait(10);
  ExpectRunsOnlyOn("low", "a");
  EXPECT_EQ(Status("high").observed, stored::VM_PENDING);
}

TEST_F(AgentStatusTest, DepartureOutlastsTheHostsMemoryAndKeepsTheDisks) {
  AddNewHosts("ab");
  BootOn("web", "a");
  ReportOf("web").mutable_status()->set_departure("it has left");
  Crash("web", Report::EXIT_UNSPECIFIED);
  ReportOf("web").mutable_status()->clear_departure();
  Wait(60);
  EXPECT_EQ(hosts.starts("web"), 1);
  EXPECT_THAT(Status("web").message, HasSubstr("may run elsewhere"));
  const uint64_t id = Delete("web");
  Wait(5);
  EXPECT_EQ(Op(id).state(), stored::Operation::FAILED);
  EXPECT_THAT(hosts.releases("web"), IsEmpty());
}

TEST_F(AgentStatusTest, PausedGuestUsesItsBudgetAndAStartResumesIt) {
  AddNewHosts("ab");
  Do(calls::AddGroup("g", {.kind = GroupRuleKind::kSpread, .required = false}));
  Do(calls::SetBudget("g", 1));
  BootOn("one", "a", {.group = "g"});
  BootOn("two", "b", {.group = "g"});
  ReportOf("two").mutable_status()->set_pause(1);
  ReportOf("two").set_message("paused");
  Wait(2);
  const uint64_t drain = Do(calls::Drain("a"));
  Wait(5);
  ExpectBlocked(drain, "one", "budget");
  Do(calls::Start("two"));
  EXPECT_TRUE(ListAssignments(state(), IdOf("b")).back().resumes);
  ReportOf("two").mutable_status()->clear_pause();
  ReportOf("two").clear_message();
  Wait(10);
  EXPECT_EQ(Status("two").message, "");
  ExpectRunsOnlyOn("one", "b");
}

TEST_F(AgentStatusTest, RestartPolicyDecidesWhetherAnEndedGuestStartsAgain) {
  using Config = stored::GuestConfig;
  AddNewHosts("a");
  int number = 0;
  for (const Config::RestartPolicy policy : {Config::ALWAYS, Config::ON_FAILURE, Config::NEVER}) {
    for (const Report::Exit exit : {Report::POWERED_OFF, Report::ABORTED}) {
      const std::string vm = absl::StrCat("vm", ++number);
      BootOn(vm.c_str(), "a", {.restart_policy = policy});
      Crash(vm.c_str(), exit);
      const bool restarts =
          policy == Config::ALWAYS || (policy == Config::ON_FAILURE && exit == Report::ABORTED);
      EXPECT_EQ(Status(vm.c_str()).observed, restarts ? stored::VM_RUNNING : stored::VM_STOPPED)
          << vm;
    }
  }
}

TEST_F(AgentStatusTest, RestartAndAStartDuringAStopWaitForTheGuestToStop) {
  AddNewHosts("a");
  BootOn("web", "a");
  for (const Call& first : {calls::Restart("web"), calls::Stop("web")}) {
    const int starts = hosts.starts("web");
    hosts["a"].stalls_stops = true;
    Do(first);
    Do(calls::Start("web"));
    Wait(5);
    EXPECT_EQ(Status("web").observed, stored::VM_STOPPING);
    hosts["a"].Repair();
    Wait(5);
    ExpectRunsOnlyOn("web", "a");
    EXPECT_EQ(hosts.starts("web"), starts + 1);
  }
}

TEST_F(AgentStatusTest, ReleaseWaitsForTheGuestAndMovesToAnotherHost) {
  AddNewHosts("ab");
  BootOn("web", "a");
  hosts["a"].stalls_stops = hosts["a"].fails_releases = true;
  const uint64_t id = Delete("web");
  Wait(30);
  EXPECT_THAT(Op(id).reason(), HasSubstr("to remove the guest"));
  hosts["a"].stalls_stops = false;
  Wait(30);
  EXPECT_EQ(Op(id).state(), stored::Operation::SUCCEEDED);
  EXPECT_THAT(hosts.releases("web"), ElementsAre("b"));
}

TEST_F(AgentStatusTest, ReleaseWaitsForTheFenceOfASilentHost) {
  AddNewHosts("abc");
  BootOn("web", "a");
  hosts["a"].is_connected = false;
  const uint64_t id = Delete("web");
  Wait(kLease + 10);
  ExpectBlocked(id, "web", "once its host is powered off, run blixardctl node fence a");
  PowerOffAndFence("a");
  Wait(5);
  EXPECT_THAT(hosts.releases("web"), ElementsAre("b"));
}

TEST_F(AgentStatusTest, RestoreAndCancellationKeepTheDisks) {
  AddNewHosts("a");
  BootOn("one", "a");
  BootOn("two", "a");
  const uint64_t restored = Delete("one");
  Do(calls::Cancel(Delete("two")));
  RestoreBackup(Snapshot());
  Wait(30);
  EXPECT_EQ(Op(restored).state(), stored::Operation::CANCELLED);
  EXPECT_THAT(hosts.releases("one"), IsEmpty());
  EXPECT_THAT(hosts.releases("two"), IsEmpty());
}

TEST_F(AgentStatusTest, PreemptionKeepsDisksAndUserDataUntilTheVmIsDeleted) {
  AddNewHosts("a", /*prepares=*/true);
  BootOn("low", "a", {.vcpus = 8, .preemptible = true, .user_data = "secret"});
  const uint64_t low = VmIdOf("low");
  EXPECT_EQ(FindUserData(table(), IdOf("a"), low).value(), "secret");
  Do(calls::Submit("high", {.vcpus = 8, .priority = 1, .preempt = true}));
  Wait(10);
  ASSERT_EQ(Status("low").observed, stored::VM_PENDING);
  EXPECT_FALSE(Status("low").config.never_ran());
  EXPECT_FALSE(FindUserData(table(), IdOf("a"), low).ok());
  EXPECT_EQ(table().index().user_data.size(), 1);
  EXPECT_THAT(hosts.releases("low"), IsEmpty());
  Do(calls::Delete("low"));
  Wait(5);
  EXPECT_THAT(hosts.releases("low"), ElementsAre("a"));
  EXPECT_THAT(table().index().user_data, IsEmpty());
}

TEST_F(AgentStatusTest, GangSharesItsUserData) {
  AddNewHosts("a", /*prepares=*/true);
  Do(calls::SubmitGang({"x", "y"}, {.template_name = "t", .user_data = "secret"}));
  Do(calls::Delete("x"));
  Elect();
  EXPECT_EQ(FindUserData(table(), IdOf("a"), VmIdOf("y")).value(), "secret");
  ExpectRefused(calls::Submit("z", {.user_data = "secret"}), OutcomeCode::kBadArgument,
                "need a template");
}

TEST_F(AgentStatusTest, RestartLeavesAGuestAloneThatCouldNotStartAgain) {
  AddNewHosts("a");
  BootOn("web", "a");
  hosts.Downgrade("a");
  hosts.Install("a", "other");
  Wait(5);
  ExpectRefused(calls::Restart("web"), OutcomeCode::kUnsuitable, "lacks template");
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
