// A cluster with two storage pools, for the tests of disks.
#ifndef BLIXARD_TESTS_SCHEDULER_LIFECYCLE_DISKS_FIXTURE_H_
#define BLIXARD_TESTS_SCHEDULER_LIFECYCLE_DISKS_FIXTURE_H_

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {

// Hosts a and c reach the pool "north", and host b the pool "south". Each has 100 GiB.
class DisksTest : public LifecycleTest {
 protected:
  DisksTest() {
    for (const std::string name : {"a", "b", "c"}) AddHost(name, name == "b" ? "south" : "north");
    for (const char* zone : {"north", "south"}) SetPool(zone, zone);
  }
  void AddHost(const std::string& name, const std::string& zone) {
    Do(calls::AddNode({.name = name, .capacity = {8000, 8192, 100}, .labels = {{"zone", zone}}}));
    hosts.Install(name, "t");
    hosts[name] = {};
    Wait(2);
  }
  void SetPool(const std::string& name, const std::string& zone) {
    Do(calls::SetPool({.name = name,
                       .selector = {{"zone", LabelOperator::kIn, {zone}}},
                       .capacity = 100,
                       .is_default_storage = true}));
  }
  void DeletePools() {
    for (const char* pool : {"north", "south"})
      Do(calls::Lifecycle(pool, [](calls::Body& body) { body.set_delete_pool(true); }));
  }
  void SetDiskQuota(uint64_t gib) { Do(calls::SetDiskQuota("default", gib)); }
  // The VM "db" on host a. Returns its ID.
  uint64_t BootWith(uint32_t reported_gib, Wish wish = {}) {
    wish.node = "a";
    wish.template_name = "t";
    Do(calls::Submit("db", wish));
    hosts["a"].details[VmIdOf("db")].mutable_disks()->set_size_gib(reported_gib);
    Wait(3);
    return VmIdOf("db");
  }
  void DoAndWait(const Call& call) {
    Do(call);
    Wait(10);
  }
  void DeleteAndKeep() {
    Do(calls::KeepDisks("db"));
    DoAndWait(calls::Delete("db"));
  }
  void StopAndLoseHost() {
    DoAndWait(calls::Stop("db"));
    hosts["a"].is_connected = false;
    Wait(kLease + 10);
  }
  static Call SetDisk(uint32_t gib) { return calls::Resize("db", {1000, 1024, gib}); }
  // Also after a snapshot.
  void ExpectBooked(uint64_t quota, uint64_t north, uint32_t on_a = 0) {
    for (int round = 0; round < 2; ++round, Elect()) {
      const Fleet& fleet = state().ledger().fleet();
      EXPECT_EQ(state().ledger().tenants().used({}).disk_gib, quota);
      EXPECT_EQ(fleet.pools().at(fleet.pools().Find("north")).used, north);
      EXPECT_EQ(fleet.view(IdOf("a")).used.disk_gib, on_a);
    }
  }
};

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_TESTS_SCHEDULER_LIFECYCLE_DISKS_FIXTURE_H_
