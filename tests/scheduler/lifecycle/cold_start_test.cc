// A cluster that starts on an older copy of its data holds, and any other start changes nothing.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "scheduler/replicated/store/cold_starts.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class ColdStartTest : public LifecycleTest {
 protected:
  ColdStartTest() {
    AddHostsWithTemplate("ab");
    Boot("first", {.node = "a", .template_name = "t"});
  }

  // Returns the ID of a stopped VM on "a" that `copy_` lacks.
  uint64_t LoseStoppedVm() {
    copy_ = Snapshot();
    Boot("payroll", {.node = "a", .template_name = "t"});
    Do(calls::Stop("payroll"));
    Wait(5);
    return VmIdOf("payroll");
  }
  void Define(const std::string& host, uint64_t vm, const std::string& owner_id) {
    stored::UnknownGuest& domain = hosts[host].definitions[vm];
    domain.set_vm(vm);
    domain.set_owner_id(owner_id);
    domain.set_stopped(true);
    hosts[host].agent.acknowledged.clear();
  }
  void RestartAgents() {
    for (auto& [name, host] : hosts.all()) {
      host.agent = {};
      host.position.reset();
    }
  }
  const std::string& owner_id() const { return table().cluster().owner().id(); }
  uint64_t base() const { return table().cluster().generation_base(); }

  std::string copy_;
};

TEST_F(ColdStartTest, CurrentDataChangesNothing) {
  const uint64_t incarnation = Node("a").incarnation();
  for (const char* const name : {"second", "third"}) {
    StartCold(Snapshot());
    Do(calls::Submit(name, {.node = "a", .template_name = "t"}));
    Wait(4);
    ExpectRunsOnlyOn(name, "a");
  }
  EXPECT_EQ(VmIdOf("third"), 3U);
  EXPECT_EQ(Node("a").incarnation(), incarnation);
  EXPECT_EQ(base(), 0U);
}

TEST_F(ColdStartTest, NewVmWaitsOneLeaseForAnAgentThatDoesNotReport) {
  Do(calls::Stop("first"));
  Wait(3);
  hosts["b"].PowerOff();
  StartCold(Snapshot());
  Do(calls::Submit("new", {.node = "a", .template_name = "t"}));
  Do(calls::Start("first"));
  Elect();
  Wait(kLease - 2);
  ExpectRunsOnlyOn("first", "a");
  EXPECT_THAT(hosts.HostsOf("new"), IsEmpty());
  EXPECT_THAT(Status("new").message, HasSubstr("cold start"));
  Wait(6);
  ExpectRunsOnlyOn("new", "a");
}

TEST_F(ColdStartTest, LongLeaseDoesNotExtendTheWait) {
  Do(calls::Configure([](stored::Settings& all) { all.set_lease_seconds(86'400); }));
  hosts["b"].PowerOff();
  StartCold(Snapshot());
  Do(calls::Submit("new", {.node = "a", .template_name = "t"}));
  Wait(kLease - 2);
  EXPECT_THAT(hosts.HostsOf("new"), IsEmpty());
  Wait(6);
  ExpectRunsOnlyOn("new", "a");
}

TEST_F(ColdStartTest, PositionRevealsALostStopEvenAfterNewWrites) {
  StartCold(Snapshot());
  const std::string copy = Snapshot();
  Do(calls::Stop("first"));
  Wait(5);
  StartCold(copy);
  for (int i = 0; i < 30; ++i) Do(calls::Relabel("first"));
  Wait(2 * kLease);
  EXPECT_THAT(hosts.HostsOf("first"), IsEmpty());
  EXPECT_THAT(Status("first").message, HasSubstr("recorded as running on a"));
}

TEST_F(ColdStartTest, GuestRevealsALostVmAndItsIdIsNotUsedAgain) {
  const uint64_t lost = LoseStoppedVm();
  Define("a", lost, owner_id());
  RestartAgents();
  StartCold(copy_);
  Wait(20);
  Boot("shop", {.node = "a", .template_name = "t"});
  EXPECT_GT(VmIdOf("shop"), lost);
  ExpectRunsOnlyOn("shop", "a");
  ExpectRunsOnlyOn("first", "a");
}

TEST_F(ColdStartTest, VmThatGotALostIdBeforeTheEvidenceGetsANewOne) {
  const uint64_t lost = LoseStoppedVm();
  Define("a", lost, owner_id());
  RestartAgents();
  hosts["a"].is_connected = false;
  StartCold(copy_);
  Do(calls::Submit("shop", {.node = "b", .template_name = "t"}));
  ASSERT_EQ(VmIdOf("shop"), lost);
  Wait(kLease / 2);
  EXPECT_EQ(hosts.starts("shop"), 0);
  hosts["a"].Repair();
  Wait(20);
  EXPECT_GT(VmIdOf("shop"), lost);
  ExpectRunsOnlyOn("shop", "b");
  EXPECT_EQ(Node("a").unknown_guests(0).vm(), lost);
}

TEST_F(ColdStartTest, RestoredDirectoryThatIsUsedAgainGivesOutNewIds) {
  RestoreBackup(Snapshot(), {}, RestoreMode::kHold);
  const std::string restored = Snapshot();
  Wait(20);
  const uint64_t lost = LoseStoppedVm();
  Define("a", lost, owner_id());
  RestartAgents();
  StartCold(restored);
  while (OwesReport(Node("a"))) Wait(1);
  Do(calls::Submit("shop", {.node = "a", .template_name = "t"}));
  Wait(20);
  EXPECT_GT(VmIdOf("shop"), lost);
  ExpectRunsOnlyOn("shop", "a");
  ExpectRunsOnlyOn("first", "a");
}

TEST_F(ColdStartTest, DeletingSuchAVmDoesNotTouchTheLostOnesDisks) {
  const uint64_t lost = LoseStoppedVm();
  hosts["a"].is_connected = hosts["b"].is_connected = false;
  StartCold(copy_);
  Do(calls::Submit("shop", {.node = "a", .template_name = "t"}));
  Do(calls::Delete("shop"));
  EXPECT_EQ(ListAssignments(state(), IdOf("a")).size(), 1U);
  hosts["a"].is_connected = hosts["b"].is_connected = true;
  Wait(2 * kLease);
  EXPECT_THAT(hosts.releases("shop"), IsEmpty());
  EXPECT_FALSE(table().Has(RecordKind::kDisks, lost));
}

TEST_F(ColdStartTest, LateAgentDoesNotCancelTheRecoveryAfterAHold) {
  LoseStoppedVm();
  hosts["b"].is_connected = false;
  StartCold(copy_);
  Wait(10);
  const uint64_t held = base();
  ASSERT_GT(held, 0U);
  PowerOffAndFence("a");
  hosts["b"].Repair();
  Wait(20);
  EXPECT_EQ(base(), held);
  EXPECT_TRUE(Node("a").fenced());
}

TEST_F(ColdStartTest, GuestFarAheadCausesOneHold) {
  constexpr uint64_t kFarAhead = uint64_t{1} << 50;
  Define("a", kFarAhead, owner_id());
  Wait(20);
  const uint64_t held = base();
  EXPECT_GT(held, kFarAhead);
  Define("a", kFarAhead, owner_id());
  Wait(20);
  EXPECT_EQ(base(), held);
}

TEST_F(ColdStartTest, OnlyTheOwnOwnerIdCounts) {
  const std::string inherited = "00000000000000aa";
  RestoreAndHold(Snapshot());
  Wait(20);
  Do(calls::Lifecycle(
      "cluster", [&](calls::Body& body) { body.mutable_inherit_owners()->add_ids(inherited); }));
  const uint64_t restored = base();
  for (const std::string& mark : {inherited, std::string(), std::string("00000000000000bb")}) {
    Define("a", restored * 2, mark);
    hosts["b"].position->set_owner_id(mark);
    hosts["b"].position->set_applied_index(restored * 2);
    hosts["b"].agent = {};
    Wait(5);
    EXPECT_EQ(base(), restored) << mark;
  }
}

TEST_F(ColdStartTest, AgentFromBeforeARestoreHasNoEvidence) {
  for (const RestoreMode mode : {RestoreMode::kHold, RestoreMode::kEnforce}) {
    const std::string backup = Snapshot();
    Do(calls::Relabel("first"));
    Wait(2);
    hosts["b"].position->set_applied_index(UINT64_MAX);
    RestoreBackup(backup, {}, mode);
    const uint64_t restored = base();
    Wait(20);
    EXPECT_EQ(base(), restored);
  }
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
