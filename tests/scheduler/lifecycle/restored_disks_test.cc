// Disks after a restore: they may have been made, moved or released since the backup.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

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

}  // namespace
}  // namespace blixard::scheduler::lifecycle
