// What a change takes from a running guest stays booked, or the change is refused.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <fstream>
#include <iterator>
#include <string>

#include "scheduler/replicated/format/feature_levels.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

class ChangedGuestsTest : public LifecycleTest {
 protected:
  // The VM "v" of the tenant "t" runs with 6 of the 16 vCPUs of host "a".
  void BootSix() {
    AddHosts("a", 16);
    Boot("v", {.vcpus = 6, .tenant = "t"});
  }
  static Call OfTenant(Call call) {
    call.tenant = "t";
    return call;
  }
  static Call ResizeTo(uint32_t vcpus) { return OfTenant(calls::Resize("v", Size(vcpus))); }
  void LimitTo(uint64_t vcpus) {
    Call call = {.op = RequestOp::kSetQuota, .name = "t"};
    TenantQuota quota;
    quota.amounts.vcpu_milli = vcpus * 1000;
    quota.amounts.memory_mib = vcpus * 1024;
    EncodeQuota(quota, call.body);
    Do(call);
  }
  void ExpectCharged(uint64_t vcpus) const {
    const TenantAmounts want = {.vms = 1, .vcpu_milli = vcpus * 1000, .memory_mib = vcpus * 1024};
    EXPECT_EQ(state().ledger().tenants().Find("t")->used, want);
  }

  // Host "a" has two cells of 4 vCPUs, a GPU, licences and huge pages. "v" runs there with `needs`.
  void BootWith(const VmPatch& needs) {
    const CellSpec cell = {.vcpu_milli = 4000, .memory_mib = 4096};
    Do(calls::AddNode({.name = "a",
                       .capacity = Size(8),
                       .others = {{"hugepages-1Gi", 4}, {"licences", 2}},
                       .cells = {cell, cell},
                       .devices = {{"T4", 1}}}));
    hosts["a"] = {};
    Wait(2);
    Boot("v", {.vcpus = 4});
    StopGuest();
    Do(calls::Patch("v", needs));
    Do(calls::Start("v"));
    Wait(3);
    ExpectRunsOnlyOn("v", "a");
  }
  void StopGuest() {
    Do(calls::Stop("v"));
    Wait(3);
  }
  void ExpectRefusedUntilStopped(const VmPatch& patch) {
    ExpectRefused(calls::Patch("v", patch), OutcomeCode::kUnsuitable, "stop it");
    StopGuest();
    Do(calls::Patch("v", patch));
  }
  int32_t FreeVcpuMilliOfCell(size_t cell) const {
    return state().ledger().fleet().parts(Fleet::RowOf(IdOf("a"))).cells[cell].free_vcpu_milli;
  }
};

TEST_F(ChangedGuestsTest, QuotaCountsTheFormerSizeUntilTheGuestStops) {
  LimitTo(8);
  BootSix();
  Do(ResizeTo(1));
  ExpectCharged(6);
  ExpectRefused(calls::Submit("w", {.vcpus = 6, .tenant = "t"}), OutcomeCode::kQuota, "used 6");
  Elect();
  ExpectCharged(6);
  Do(calls::Submit("w", {.vcpus = 6, .tenant = "t", .wait = true}));
  Wait(3);
  EXPECT_EQ(NodeOf({"t", "w"}), "");
  Do(OfTenant(calls::Stop("v")));
  Wait(4);
  EXPECT_EQ(NodeOf({"t", "w"}), "a");
}

TEST_F(ChangedGuestsTest, QuotaCountsADeletedVmUntilItsGuestStops) {
  LimitTo(8);
  BootSix();
  hosts["a"].stalls_stops = true;
  Do(calls::Delete("v", "t"));
  Wait(3);
  Elect();
  ExpectCharged(6);
  ExpectRefused(calls::Submit("w", {.vcpus = 6, .tenant = "t"}), OutcomeCode::kQuota,
                "a deleted VM counts until its guest has stopped");
  EXPECT_THAT(Try(calls::Place("w", {.vcpus = 6, .tenant = "t"})).message,
              testing::HasSubstr("a deleted VM counts until its guest has stopped"));
  Do(calls::Submit("w", {.vcpus = 6, .tenant = "t", .wait = true}));
  Wait(3);
  EXPECT_EQ(NodeOf({"t", "w"}), "");
  hosts["a"].Repair();
  Wait(4);
  EXPECT_EQ(NodeOf({"t", "w"}), "a");
  ExpectCharged(6);
}

TEST_F(ChangedGuestsTest, DeletedVmFreesItsQuotaOnceItsNodeIsNotReady) {
  LimitTo(8);
  BootSix();
  Boot("late", {.tenant = "t"});
  AddHosts("bc", 16);
  hosts["a"].is_connected = false;
  Do(calls::Delete("v", "t"));
  Do(calls::Submit("w", {.vcpus = 6, .node = "b", .tenant = "t", .wait = true}));
  Wait(kLease / 2);
  EXPECT_EQ(NodeOf({"t", "w"}), "");
  Wait(kLease);
  EXPECT_EQ(NodeOf({"t", "w"}), "b");
  Do(calls::Delete("late", "t"));
  ExpectCharged(6);
}

TEST_F(ChangedGuestsTest, OnlyGrowthBeyondTheGuestsSizeNeedsQuota) {
  BootSix();
  LimitTo(1);
  for (const uint32_t vcpus : {4U, 2U, 5U, 6U, 3U}) {
    Do(ResizeTo(vcpus));
    ExpectCharged(6);
  }
  ExpectRefused(ResizeTo(7), OutcomeCode::kQuota, "requested 1, used 6");
  LimitTo(7);
  Do(ResizeTo(7));
  ExpectCharged(7);
}

TEST_F(ChangedGuestsTest, ChargeFollowsAMigrationAndEndsWithTheVm) {
  BootSix();
  Do(ResizeTo(1));
  AddHosts("b");
  Observe([&] { ExpectCharged(6); });
  Do(OfTenant(calls::Migrate("v")));
  Wait(10);
  Observe([] {});
  EXPECT_EQ(NodeOf({"t", "v"}), "b");
  Do(calls::Delete("v", "t"));
  ExpectCharged(6);
  Wait(3);
  EXPECT_EQ(state().ledger().tenants().Find("t"), nullptr);
  Boot("v", {.vcpus = 2, .tenant = "t"});
  ExpectCharged(2);
}

TEST_F(ChangedGuestsTest, ChargeFollowsAMigrationThatAnOperatorRecords) {
  BootSix();
  Do(ResizeTo(1));
  AddHosts("b");
  const uint64_t id = VmIdOf({"t", "v"});
  hosts["b"].running[id] = "v";
  hosts["b"].sizes[id] = Size(6);
  hosts["a"].running.clear();
  hosts["a"].is_connected = false;
  Wait(2);
  Do(OfTenant(calls::Lifecycle("v", [](calls::Body& body) {
    body.mutable_migrate()->set_target("b");
    body.mutable_migrate()->set_already_done(true);
  })));
  EXPECT_EQ(UsedVcpus("b"), 6U);
  ExpectCharged(6);
}

TEST_F(ChangedGuestsTest, NodeWithoutAnAgentFreesAtOnce) {
  Do(calls::AddNode({.name = "a", .capacity = Size(8), .devices = {{"T4", 1}}}));
  Do(calls::Submit("v", {.vcpus = 6, .tenant = "t", .gpus = 1}));
  Do(OfTenant(calls::Patch("v", {.devices = DeviceWish{}})));
  Do(ResizeTo(1));
  ExpectCharged(1);
}

TEST_F(ChangedGuestsTest, GuestKeepsItsGpu) {
  BootWith({.devices = DeviceWish{.count = 1}});
  ExpectRefusedUntilStopped({.devices = DeviceWish{}});
}

TEST_F(ChangedGuestsTest, GuestKeepsItsShareOfAGpu) {
  BootWith({.devices = DeviceWish{.count = 1, .share = 500}});
  Do(calls::Patch("v", {.devices = DeviceWish{.count = 1, .share = 600}}));
  ExpectRefusedUntilStopped({.devices = DeviceWish{.count = 1, .share = 100}});
}

TEST_F(ChangedGuestsTest, GuestKeepsItsCell) {
  BootWith({.cells = 1});
  ExpectRefused(calls::Patch("v", {.cells = 2}), OutcomeCode::kUnsuitable, "stop it");
  ExpectRefusedUntilStopped({.cells = 0});
}

TEST_F(ChangedGuestsTest, ShrunkGuestKeepsItsShareOfItsCell) {
  BootWith({.cells = 1});
  for (const Resources& size : {Resources{4000, 1024}, Size(1), Size(4), Size(2)}) {
    Do(calls::Resize("v", size));
    Elect();
    EXPECT_EQ(FreeVcpuMilliOfCell(0), 0);
    EXPECT_EQ(FreeVcpuMilliOfCell(1), 4000);
  }
  StopGuest();
  EXPECT_EQ(FreeVcpuMilliOfCell(0), 2000);
}

TEST_F(ChangedGuestsTest, GuestKeepsItsHugePagesButNoOtherExtendedResource) {
  BootWith({.others = {.set = {{"hugepages-1Gi", 2}, {"licences", 1}}}});
  Do(calls::Patch("v", {.others = {.remove = {"licences"}}}));
  ExpectRefusedUntilStopped({.others = {.set = {{"hugepages-1Gi", 1}}}});
}

class ChangedGuestsAtLevel7Test : public ChangedGuestsTest {
 protected:
  // The stored state comes from the same steps at level 7, where the hold charged nothing.
  ChangedGuestsAtLevel7Test() {
    BootSix();
    Do(ResizeTo(1));
    std::ifstream file("tests/scheduler/lifecycle/testdata/shrunk_guest_at_level_7.bin");
    ElectWith({std::istreambuf_iterator<char>(file), {}});
    hosts["a"].agent.listed_at = {};  // the log index may go back
    EXPECT_EQ(state().level(), 7U);
  }
};

TEST_F(ChangedGuestsAtLevel7Test, StoredHoldIsReleasedAsItWasBooked) {
  ExpectCharged(1);
  LimitTo(1);
  Elect();
  ASSERT_EQ(state().level(), kNewestLevel);
  ExpectCharged(1);
  Do(OfTenant(calls::Stop("v")));
  Wait(3);
  EXPECT_EQ(UsedVcpus("a"), 1U);
  ExpectCharged(1);
}

TEST_F(ChangedGuestsAtLevel7Test, GuestGrowsBackIntoAStoredHoldBeyondTheQuota) {
  LimitTo(1);
  Do(ResizeTo(3));
  ExpectCharged(6);
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
