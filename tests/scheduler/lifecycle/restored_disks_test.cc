// Disks after a restore: they may have been made, moved or released since the backup.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "tests/scheduler/lifecycle/disks_fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

using ::testing::ElementsAre;

class RestoredDisksTest : public DisksTest {
 protected:
  // Gives the host a stopped domain with the ID of "db".
  void Define(const std::string& host, absl::string_view mark) {
    stored::UnknownGuest& guest = hosts[host].definitions[VmIdOf("db")];
    guest.set_vm(VmIdOf("db"));
    guest.set_stopped(true);
    guest.set_owner_id(std::string(mark));
  }
  // Backs up the stopped VM "db" on host a, and restores it after `host` has had its guest.
  uint64_t RestoreAfterRunOn(const std::string& host) {
    DoAndWait(calls::Stop("db"));
    RestoreBackup(Snapshot());
    if (!host.empty()) Define(host, table().cluster().owner().id());
    Wait(20);
    return VmIdOf("db");
  }
};

TEST_F(RestoredDisksTest, CancellationAndRestoreLeaveKeptDisks) {
  const uint64_t id = BootWith(30);
  Do(calls::Delete("db"));
  const std::string backup = Snapshot();
  DoAndWait(calls::Cancel(table().disks(id).operation()));
  EXPECT_EQ(table().disks(id).state(), stored::Disks::KEPT);
  RestoreBackup(backup);
  ExpectBooked(30, 30);
  Wait(20);
  DoAndWait(calls::ReleaseDisks(id));
  EXPECT_THAT(hosts.releases("db"), ElementsAre("a"));
}

TEST_F(RestoredDisksTest, RestoresInQuickSuccessionReuseNoVmId) {
  const std::string first = Snapshot();
  RestoreBackup(first);
  set_restore_gap(100'000);
  const std::string second = Snapshot();
  uint64_t last = 0;
  for (const std::string& backup : {second, second, first}) {
    RestoreBackup(backup);
    Wait(20);
    Do(calls::Submit("db", {.node = "a", .template_name = "t"}));
    EXPECT_GT(VmIdOf("db"), last);  // a guest with a higher ID could not be adopted
    last = VmIdOf("db");
  }
}

TEST_F(RestoredDisksTest, OnlyVmsFromBeforeTheLatestRestoreAreInDoubt) {
  const auto release = [&] {
    const uint64_t id = VmIdOf("db");
    DoAndWait(calls::Delete("db"));
    return table().disks(id).state();
  };
  for (int restores = 0; restores < 3; ++restores) {
    Do(calls::Submit("db", {.node = "a", .template_name = "t"}));
    EXPECT_EQ(release(), stored::Disks::RELEASED) << restores;
    Do(calls::Submit("db", {.node = "a", .template_name = "t"}));
    RestoreAfterRunOn("");
    EXPECT_EQ(release(), stored::Disks::KEPT) << restores;
    set_restore_gap(100'000);
  }
}

TEST_F(RestoredDisksTest, BackupDoesNotProveThatAVmHasNeverRun) {
  for (const std::string host : {"", "a", "b", "c"}) {
    SCOPED_TRACE(host);
    Do(calls::Submit("db", {.node = "a", .template_name = "t"}));
    const uint64_t id = RestoreAfterRunOn(host);
    EXPECT_EQ(Status("db").config.never_ran(), host.empty());
    DoAndWait(calls::Delete("db"));
    EXPECT_EQ(table().disks(id).state(),
              host == "a" || host == "c" ? stored::Disks::RELEASED : stored::Disks::KEPT);
  }
  Do(calls::Submit("new", {.node = "a", .template_name = "t"}));
  const uint64_t id = VmIdOf("new");
  DoAndWait(calls::Delete("new"));
  EXPECT_EQ(table().disks(id).state(), stored::Disks::RELEASED);
}

TEST_F(RestoredDisksTest, LocalDisksThatHaveMovedSinceTheBackupAreNotReportedReleased) {
  BootWith(30, {.local_disks = true});
  const uint64_t id = RestoreAfterRunOn("c");
  Try(calls::Unblock("db"));
  DoAndWait(calls::Delete("db"));
  EXPECT_EQ(table().disks(id).state(), stored::Disks::KEPT);
  EXPECT_THAT(Op(table().disks(id).operation()).reason(), testing::HasSubstr("node \"c\""));
}

TEST_F(RestoredDisksTest, RestoredVmWaitsUntilTheMoveOfItsDisksIsRecorded) {
  BootWith(30, {.local_disks = true});
  RestoreAfterRunOn("c");
  ExpectRefused(calls::Start("db"), OutcomeCode::kUnsuitable, "node \"c\"");
  DoAndWait(calls::Lifecycle("db", [](calls::Body& body) {
    body.mutable_migrate()->set_target("c");
    body.mutable_migrate()->set_already_done(true);
    body.mutable_migrate()->set_disks_moved(true);
  }));
  DoAndWait(calls::Start("db"));
  EXPECT_THAT(hosts.HostsOf("db"), ElementsAre("c"));
}

TEST_F(RestoredDisksTest, DomainBlocksARestoredVmOnlyOnOtherStorageAndOnlyOnce) {
  BootWith(30);
  RestoreAfterRunOn("c");
  DoAndWait(calls::Start("db"));
  RestoreAfterRunOn("b");
  ExpectRefused(calls::Start("db"), OutcomeCode::kUnsuitable, "node \"b\"");
  Do(calls::Unblock("db"));
  hosts["b"].agent = {};
  Wait(10);
  DoAndWait(calls::Start("db"));
  EXPECT_THAT(hosts.HostsOf("db"), ElementsAre("a"));
}

TEST_F(RestoredDisksTest, LeftoverDomainDoesNotBlockARunningVm) {
  const uint64_t id = BootWith(30, {.local_disks = true});
  for (const char* host : {"a", "c"}) Define(host, table().cluster().owner().id());
  for (const char* late : {"a", "c"}) {
    hosts[late].is_connected = false;
    RestoreBackup(Snapshot());
    Wait(5);
    hosts[late].is_connected = true;
    Wait(20);
    EXPECT_FALSE(IsBlocked(table().vm(id))) << late;
  }
}

TEST_F(RestoredDisksTest, LocalDisksAreInDoubtIfTheirDomainHasGoneSinceTheBackup) {
  const uint64_t id = BootWith(30, {.local_disks = true});
  Define("a", table().cluster().owner().id());
  RestoreAfterRunOn("a");
  EXPECT_FALSE(IsBlocked(table().vm(id)));
  hosts["a"].definitions.clear();
  RestoreAfterRunOn("");
  ExpectRefused(calls::Start("db"), OutcomeCode::kUnsuitable, "since the backup");
  DoAndWait(calls::Delete("db"));
  EXPECT_EQ(table().disks(id).state(), stored::Disks::KEPT);
}

TEST_F(RestoredDisksTest, ForeignDomainBlocksOnlyARestoredVmWithAClaim) {
  DeletePools();
  Do(calls::Submit("db", {.node = "a", .template_name = "t"}));
  Define("b", "0123456789abcdef");
  const uint64_t id = RestoreAfterRunOn("");
  EXPECT_FALSE(IsBlocked(table().vm(id)));
  // An agent of 0.3.0 gives a claim to all VMs so far.
  Do(calls::Lifecycle("b", [](calls::Body& body) { body.set_join(""); }));
  RestoreAfterRunOn("");
  ExpectRefused(calls::Start("db"), OutcomeCode::kUnsuitable, "node \"b\"");
}

TEST_F(RestoredDisksTest, FencedHostThatReturnsWithoutTheDomainBootsNoStaleCopy) {
  BootWith(30, {.local_disks = true});
  for (const bool has_domain : {true, false}) {
    RestoreBackup(Snapshot());
    PowerOffAndFence("a");
    Wait(20);
    hosts["a"].Repair();
    if (has_domain) Define("a", table().cluster().owner().id());
    Wait(60);
    EXPECT_EQ(hosts.HostsOf("db").size(), has_domain ? 1U : 0U);
  }
}

TEST_F(RestoredDisksTest, LocalDisksWithoutADomainInTheBackupMayHaveMovedAgain) {
  BootWith(30, {.local_disks = true});
  DoAndWait(calls::Stop("db"));
  DoAndWait(calls::Lifecycle("db", [](calls::Body& body) {
    body.mutable_migrate()->set_target("c");
    body.mutable_migrate()->set_disks_moved(true);
  }));
  // The second backup has the operator's word, which is as old as the backup.
  for (int restores = 0; restores < 2; ++restores) {
    RestoreAfterRunOn("");
    ASSERT_TRUE(IsBlocked(table().vm(VmIdOf("db"))));
    Do(calls::Unblock("db"));
  }
  DoAndWait(calls::Start("db"));
  ExpectRunsOnlyOn("db", "c");
}

// The guest may have run since, and its host would report a new cause in the same words.
TEST_F(RestoredDisksTest, NoUnblockOutlastsARestore) {
  for (const std::string cause : {"departure", "changed disks", "local state"}) {
    const uint64_t id = BootWith(3);
    stored::GuestStatus& status = *hosts["a"].details[id].mutable_status();
    if (cause == "departure") status.set_departure("it has left");
    if (cause == "changed disks") status.set_changed_disks("vda");
    if (cause == "local state") status.set_local_state("TPM state");
    DoAndWait(calls::Stop("db"));
    Do(calls::Unblock("db"));
    ASSERT_FALSE(IsTiedToNode(table().vm(id))) << cause;
    RestoreAfterRunOn("");
    EXPECT_TRUE(IsTiedToNode(table().vm(id))) << cause;
    DeleteAndKeep();
  }
}

TEST_F(RestoredDisksTest, RestoreStopsNoGuestWhoseUnblockItEnds) {
  const uint64_t id = BootWith(3);
  hosts["a"].details[id].mutable_status()->set_changed_disks("vda");
  Wait(3);
  DoAndWait(calls::Unblock("db"));
  RestoreBackup(Snapshot());
  Wait(20);
  ExpectRunsOnlyOn("db", "a");
  EXPECT_EQ(hosts.starts("db"), 1);
}

TEST_F(RestoredDisksTest, TemporaryStopIsCancelledForAGuestThatCouldNotStartAgain) {
  for (const char* host : {"b", "c"}) DoAndWait(calls::Drain(host));
  const std::vector<std::pair<std::string, Call>> stops = {
      {"restart", calls::Restart("db")},
      {"preemption",
       calls::Submit("high", {.vcpus = 8, .priority = 1, .wait = true, .preempt = true})},
      {"drain", calls::Drain("a", stored::EVICTION_STOP)}};
  for (const auto& [cause, stop] : stops) {
    SCOPED_TRACE(cause);
    const uint64_t id = BootWith(3, {.preemptible = true});
    hosts["a"].details[id].mutable_status()->set_changed_disks("vda");
    Wait(3);
    DoAndWait(calls::Unblock("db"));
    hosts["a"].is_connected = false;
    Do(stop);
    Wait(1);
    ASSERT_EQ(table().vm(id).observed(), stored::VM_STOPPING);
    RestoreBackup(Snapshot());
    hosts["a"].is_connected = true;
    Wait(20);
    EXPECT_TRUE(IsBlocked(table().vm(id)));
    ExpectRunsOnlyOn("db", "a");
    if (cause == "preemption") {
      EXPECT_EQ(Status("high").observed, stored::VM_PENDING);
      DoAndWait(calls::Delete("high"));
    }
    DeleteAndKeep();
  }
}

// A live migration takes the state along, and leaves no domain behind.
TEST_F(RestoredDisksTest, FirmwareStateThatMayHaveMovedSinceTheBackupBlocksAStart) {
  for (const std::string domains : {"a", "c", "ac", ""}) {
    SCOPED_TRACE(domains);
    const uint64_t id = BootWith(3);  // hosts a and c share its pool
    hosts["a"].details[id].mutable_status()->set_local_state("TPM keys");
    DoAndWait(calls::Stop("db"));
    RestoreBackup(Snapshot());
    if (domains.find('a') == std::string::npos) hosts["a"].details.erase(id);
    for (const char host : domains) Define({host}, table().cluster().owner().id());
    Wait(20);
    if (domains != "a") {
      ExpectRefused(calls::Start("db"), OutcomeCode::kUnsuitable, "vm unblock");
      Do(calls::Unblock("db"));
    }
    DoAndWait(calls::Start("db"));
    ExpectRunsOnlyOn("db", "a");
    DeleteAndKeep();
  }
}

TEST_F(RestoredDisksTest, RecordedMoveOfFirmwareStateEndsTheBlock) {
  const uint64_t id = BootWith(3);
  hosts["a"].details[id].mutable_status()->set_local_state("TPM keys");
  DoAndWait(calls::Stop("db"));
  hosts["a"].details.erase(id);
  RestoreAfterRunOn("c");
  ExpectRefused(calls::Start("db"), OutcomeCode::kUnsuitable, "node \"c\"");
  DoAndWait(calls::Lifecycle("db", [](calls::Body& body) {
    body.mutable_migrate()->set_target("c");
    body.mutable_migrate()->set_already_done(true);
  }));
  DoAndWait(calls::Start("db"));
  ExpectRunsOnlyOn("db", "c");
}

TEST_F(RestoredDisksTest, GuestWithFirmwareStateIsRebookedWhereItRuns) {
  const uint64_t id = BootWith(3);
  hosts["a"].details[id].mutable_status()->set_local_state("TPM keys");
  Wait(3);
  const std::string backup = Snapshot();
  DoAndWait(calls::Migrate("db", "c"));
  Wait(10);
  hosts["a"].details.erase(id);
  RestoreBackup(backup);
  Wait(20);
  ExpectRunsOnlyOn("db", "c");
  EXPECT_FALSE(IsBlocked(table().vm(id)));
  EXPECT_EQ(hosts.starts("db"), 1);
}

TEST_F(RestoredDisksTest, DeletionBeforeTheHostsReportProvesAReleaseOnlyInAPool) {
  for (const std::string storage : {"pool", "local", "undeclared"}) {
    if (storage == "undeclared") DeletePools();
    const uint64_t id = BootWith(3, {.local_disks = storage == "local"});
    DoAndWait(calls::Stop("db"));
    RestoreBackup(Snapshot());
    Do(calls::Delete("db"));
    Wait(30);
    EXPECT_EQ(table().disks(id).state(),
              storage == "pool" ? stored::Disks::RELEASED : stored::Disks::KEPT)
        << storage;
  }
}

TEST_F(RestoredDisksTest, HostWithoutTheDomainIsNotKnownToHaveUndeclaredDisks) {
  DeletePools();
  for (const std::string evidence : {"none", "domain", "start"}) {
    BootWith(3);
    const uint64_t id = RestoreAfterRunOn(evidence == "domain" ? "a" : "");
    if (evidence == "start") DoAndWait(calls::Start("db"));
    DoAndWait(calls::Delete("db"));
    EXPECT_EQ(table().disks(id).state(),
              evidence == "none" ? stored::Disks::KEPT : stored::Disks::RELEASED)
        << evidence;
  }
}

// The backup has "db" on host a, before its prepare program has run.
class RestoredNewVmTest : public RestoredDisksTest {
 protected:
  void Create() {
    for (const char* host : {"a", "b", "c"}) hosts.Install(host, "made", /*prepares=*/true);
    Wait(3);
    Do(calls::Submit("db", {.node = "a", .template_name = "made"}));
  }
};

TEST_F(RestoredNewVmTest, GetsNoSecondDiskWhenItsHostIsFenced) {
  DeletePools();
  Create();
  RestoreBackup(Snapshot());
  PowerOffAndFence("a");
  Wait(60);
  ASSERT_EQ(hosts.starts("db"), 0);
  DoAndWait(calls::Unblock("db"));
  EXPECT_EQ(hosts.starts("db"), 1);
}

TEST_F(RestoredNewVmTest, WaitsUntilAHostReportsItsDomain) {
  DeletePools();
  for (const char* host : {"a", "c"}) {
    Create();
    RestoreBackup(Snapshot());
    Wait(60);
    EXPECT_THAT(Status("db").message, testing::HasSubstr("since the backup"));
    Define(host, table().cluster().owner().id());
    hosts[host].agent = {};
    Wait(60);
    ExpectRunsOnlyOn("db", "a");
    DoAndWait(calls::Delete("db"));
  }
}

TEST_F(RestoredNewVmTest, StartsIfItsDisksCanBeOnOnlyOnePool) {
  for (const bool books_pool : {true, false}) {
    if (!books_pool) DeletePools();
    Create();
    if (!books_pool)
      Do(calls::SetPool({.name = "all", .capacity = 100, .is_default_storage = true}));
    RestoreBackup(Snapshot());
    Wait(60);
    ExpectRunsOnlyOn("db", "a");
    DoAndWait(calls::Delete("db"));
  }
}

TEST_F(RestoredNewVmTest, ClaimsNoUnmarkedDomainWhileItWaits) {
  DeletePools();
  Create();
  RestoreBackup(Snapshot());
  for (const Call& call : {calls::Stop("db"), calls::Delete("db")}) {
    Do(call);
    EXPECT_FALSE(ListAssignments(state(), IdOf("a")).at(0).claims.domain);
  }
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
