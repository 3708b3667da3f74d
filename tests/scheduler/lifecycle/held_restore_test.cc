// A held restore changes no guest that differs from its record.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "scheduler/replicated/format/vm_batch.h"
#include "tests/scheduler/lifecycle/disks_fixture.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

class HeldRestoreTest : public LifecycleTest {
 protected:
  HeldRestoreTest() {
    AddHostsWithTemplate("abc");
    Boot("db", {.node = "a", .template_name = "t"});
    Define("a").set_stopped(true);
  }
  stored::UnknownGuest& Define(const std::string& host) {
    stored::UnknownGuest& guest = hosts[host].definitions[VmIdOf("db")];
    guest.set_vm(VmIdOf("db"));
    guest.set_owner_id(table().cluster().owner().id());
    return guest;
  }
  void Perform(const Call& call) {
    Do(call);
    Wait(15);
  }
  void Hold(const std::string& backup) {
    RestoreAndHold(backup);
    Wait(kLease);
  }
  bool IsListed() const { return IsUnconfirmed(table().vm(VmIdOf("db"))); }
  void ExpectListed(const std::string& message) const {
    EXPECT_TRUE(IsListed());
    EXPECT_THAT(Status("db").message, testing::HasSubstr(message));
  }
  void ExpectDown() const { EXPECT_THAT(hosts.HostsOf("db"), testing::IsEmpty()); }
  bool IsAnyFenceDue() {
    for (int second = 0; second < 5 * kLease; ++second) {
      Wait(1);
      if (NextToFence()) return true;
    }
    return false;
  }
  static Call RecordMove(const std::string& node) {
    return calls::Lifecycle("db", [&](calls::Body& body) {
      body.mutable_migrate()->set_target(node);
      body.mutable_migrate()->set_already_done(true);
    });
  }
};

TEST_F(HeldRestoreTest, MatchingReportsConfirm) {
  Hold(Snapshot());
  EXPECT_FALSE(IsListed());
  ExpectRunsOnlyOn("db", "a");
  Perform(calls::Stop("db"));
  Hold(Snapshot());
  EXPECT_FALSE(IsListed());
  ExpectDown();
  EXPECT_EQ(hosts.starts("db"), 1);
}

TEST_F(HeldRestoreTest, GuestThatWasStartedSinceRunsUntilAnOperatorDecides) {
  Perform(calls::Stop("db"));
  const std::string backup = Snapshot();
  for (const Call& stop : {calls::Stop("db"), calls::Unblock("db")}) {
    Perform(calls::Start("db"));
    Hold(backup);
    ExpectListed("recorded as stopped on a, found running; run blixardctl vm start db");
    ExpectRunsOnlyOn("db", "a");
    ExpectRefused(calls::Migrate("db"), OutcomeCode::kUnsuitable, "unconfirmed");
    Perform(stop);
    ExpectDown();
  }
}

TEST_F(HeldRestoreTest, GuestThatWasStoppedSinceStaysDownUntilAnOperatorDecides) {
  const std::string backup = Snapshot();
  for (const Call& start : {calls::Start("db"), calls::Unblock("db"), calls::Restart("db")}) {
    Perform(calls::Stop("db"));
    Hold(backup);
    ExpectListed("recorded as running on a, found stopped; run blixardctl vm stop db");
    ExpectListed("cluster start-restored");
    ExpectDown();
    Perform(start);
    ExpectRunsOnlyOn("db", "a");
  }
}

TEST_F(HeldRestoreTest, DrainAndUncordonDoNotStartADeletedVm) {
  const std::string backup = Snapshot();
  Perform(calls::Delete("db"));
  hosts["a"].definitions.clear();
  Hold(backup);
  const uint64_t drain = Do(calls::Drain("a", stored::EVICTION_STOP));
  Wait(10);
  ExpectBlocked(drain, "db", "unconfirmed");
  Perform(calls::SetCordoned("a", false));
  ExpectListed("found on no host");
  ExpectDown();
}

TEST_F(HeldRestoreTest, RecordFollowsAMovedGuestOnlyIfItShouldRun) {
  const std::string running = Snapshot();
  Perform(calls::Stop("db"));
  const std::string stopped = Snapshot();
  Perform(calls::Migrate("db", "b"));
  hosts["a"].definitions.clear();
  Perform(calls::Start("db"));
  Hold(running);
  EXPECT_FALSE(IsListed());
  ExpectRunsOnlyOn("db", "b");

  Hold(stopped);
  ExpectRefused(calls::Start("db"), OutcomeCode::kUnsuitable,
                "vm migrate db --to b --already-done");
  Perform(RecordMove("b"));
  ExpectListed("recorded as stopped on b, found running");
  Perform(calls::Start("db"));
  EXPECT_FALSE(IsListed());
  ExpectRunsOnlyOn("db", "b");
  EXPECT_EQ(hosts.starts("db"), 2);
}

TEST_F(HeldRestoreTest, StoppedDomainOnAnotherHostIsListed) {
  Perform(calls::Stop("db"));
  hosts["a"].definitions.clear();
  Define("b").set_stopped(true);
  Hold(Snapshot());
  ExpectListed("found stopped on b");
  Perform(RecordMove("b"));
  EXPECT_FALSE(IsListed());
  ExpectDown();
}

TEST_F(HeldRestoreTest, VmStartsWhereItLastRanUnlessItsStorageIsKnownToBeShared) {
  const std::string backup = Snapshot();
  Perform(calls::Stop("db"));
  hosts["a"].definitions.clear();
  Define("b").set_stopped(true);
  Hold(backup);
  for (const Call& call : {calls::Start("db"), calls::Restart("db"), calls::Stop("db")})
    ExpectRefused(call, OutcomeCode::kUnsuitable, "vm migrate db --to b --already-done");
  Perform(RecordMove("b"));
  Perform(calls::Start("db"));
  ExpectRunsOnlyOn("db", "b");
}

TEST_F(HeldRestoreTest, SecondDomainIsNotTakenForAMove) {
  Perform(calls::Stop("db"));
  Define("b").set_stopped(true);
  Hold(Snapshot());
  ExpectListed("both hosts have its domain");
}

TEST_F(HeldRestoreTest, LaterReportConfirms) {
  hosts["b"].claimed_vm = VmIdOf("db");
  Hold(Snapshot());
  ExpectListed("several nodes");
  Elect();
  Wait(5);
  hosts["b"].claimed_vm = 0;
  Wait(5);
  EXPECT_FALSE(IsListed());
}

TEST_F(HeldRestoreTest, OnlyAnOperatorFencesAnUnheardHostAndStartsItsVms) {
  hosts["a"].PowerOff();
  Hold(Snapshot());
  EXPECT_FALSE(IsAnyFenceDue());
  ExpectRefused(calls::Start("db"), OutcomeCode::kUnsuitable, "waiting for node \"a\"");
  PowerOffAndFence("a");
  Wait(kLease);
  ExpectListed("which is fenced");
  ExpectDown();
  Perform(calls::Start("db"));
  EXPECT_THAT(hosts.HostsOf("db"), testing::SizeIs(1));
}

TEST_F(HeldRestoreTest, HostIsFencedOnlyOnceItsRunningGuestsAreConfirmed) {
  Perform(calls::Stop("db"));
  const std::string backup = Snapshot();
  Perform(calls::Start("db"));
  Hold(backup);
  hosts["a"].is_connected = false;
  EXPECT_FALSE(IsAnyFenceDue());
  Do(calls::Start("db"));
  EXPECT_TRUE(IsAnyFenceDue());
}

TEST_F(HeldRestoreTest, NodeWithoutAnAgentIsConfirmedAtOnce) {
  AddNodes("d");
  Do(calls::Submit("owned", {.node = "d"}));
  RestoreAndHold(Snapshot());
  EXPECT_FALSE(IsUnconfirmed(table().vm(VmIdOf("owned"))));
  EXPECT_FALSE(Node("d").unconfirmed());
  EXPECT_TRUE(IsListed());
}

TEST_F(HeldRestoreTest, PendingRequestWaitsForItsRelease) {
  Do(calls::Submit("large", {.vcpus = 16, .wait = true}));
  Hold(Snapshot());
  AddHosts("d", 16);
  Wait(kLease);
  EXPECT_THAT(Status("large").message, testing::HasSubstr("release-restored"));
  Perform(calls::Lifecycle("cluster", [](calls::Body& body) { body.set_release_restored(true); }));
  ExpectRunsOnlyOn("large", "d");
}

TEST_F(HeldRestoreTest, VmThatHasNeverRunStartsOnRequestOnceAllHostsHaveReported) {
  for (const char* host : {"a", "b", "c"}) hosts.Install(host, "disk", /*prepares=*/true);
  Wait(2);
  for (const RestoreMode mode : {RestoreMode::kEnforce, RestoreMode::kHold}) {
    Do(calls::Submit("spare", {.node = "a", .template_name = "disk"}));
    Perform(calls::Stop("spare"));
    RestoreBackup(Snapshot(), {}, mode);
    PowerOffAndFence("c");
    Wait(kLease);
    ExpectRefused(calls::Start("spare"), OutcomeCode::kUnsuitable, "may have made its disks");
    hosts["c"].Repair();
    Wait(kLease);
    Perform(calls::Start("spare"));
    ExpectRunsOnlyOn("spare", "a");
    Perform(calls::Delete("spare"));
  }
}

class HeldDisksTest : public DisksTest {};

TEST_F(HeldDisksTest, DeletingAHeldPreemptedVmKeepsItsDisks) {
  Do(calls::SetCordoned("c", true));
  const uint64_t id = BootWith(30, {.preemptible = true, .disk_gib = 5});
  DoAndWait(calls::Submit("high", {.vcpus = 8, .node = "a", .priority = 1, .preempt = true}));
  ASSERT_EQ(NodeOf("db"), "");
  RestoreAndHold(Snapshot());
  Wait(kLease);
  DoAndWait(calls::Delete("db"));
  EXPECT_THAT(hosts.releases("db"), testing::IsEmpty());
  EXPECT_EQ(table().disks(id).state(), stored::Disks::KEPT);
}

TEST_F(HeldDisksTest, AdoptedGuestJoinsTheDefaultPool) {
  const std::string backup = Snapshot();
  const uint64_t id = BootWith(3);
  RestoreAndHold(backup);
  Wait(kLease);
  DoAndWait(calls::Lifecycle("db", [&](calls::Body& body) {
    VmBatchWriter(1, 1, *body.mutable_adopt_guest()->mutable_batch())
        .Add({.name = "db", .resources = {1000, 1024, 3}, .node = "a", .runs = true});
    body.mutable_adopt_guest()->set_vm(id);
    body.mutable_adopt_guest()->mutable_options()->set_template_name("t");
  }));
  ExpectRunsOnlyOn("db", "a");
  ExpectBooked(3, 3);
}

TEST_F(HeldDisksTest, VmThatMovedWithinItsPoolStartsOnItsRecordedNode) {
  const uint64_t id = BootWith(3);
  const std::string backup = Snapshot();
  DoAndWait(calls::Stop("db"));
  stored::UnknownGuest& guest = hosts["c"].definitions[id];
  guest.set_vm(id);
  guest.set_owner_id(table().cluster().owner().id());
  guest.set_stopped(true);
  RestoreAndHold(backup);
  Wait(kLease);
  EXPECT_THAT(Status("db").message, testing::HasSubstr("found stopped on c"));
  DoAndWait(calls::Start("db"));
  ExpectRunsOnlyOn("db", "a");
}

}  // namespace

}  // namespace blixard::scheduler::lifecycle
