// The work of a recovery. Reading a VM's record allocates, so allocations stand in for time.

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "memory_optimization/allocation_tracker.h"
#include "tests/scheduler/lifecycle/test_cluster.h"

namespace blixard::scheduler::lifecycle {
namespace {

uint64_t CountRecoveryAllocations(uint32_t vms) {
  SimulatedHosts hosts;
  TestCluster cluster(hosts);
  cluster.Do(calls::Configure([&](stored::Settings& all) { all.set_recoveries_per_minute(vms); }));
  for (const char* const node : {"a", "b"})
    cluster.Do(calls::AddNode({.name = node, .capacity = Size(vms)}));
  const uint64_t incarnation =
      cluster.Do(calls::Lifecycle("a", [](calls::Body& body) { body.set_join(""); }));
  for (uint32_t next = 0; next < vms;) {
    std::vector<std::string> names(50);
    for (std::string& name : names) name = absl::StrCat("vm-", next++);
    cluster.Do(calls::SubmitGang(names, {.node = "a"}));
  }
  memory::AllocationTracker tracker("recovery");
  const uint64_t recovery = cluster.Do(calls::Fence("a", incarnation));
  cluster.Wait(2);
  const uint64_t allocations = tracker.Finish().allocations;
  EXPECT_EQ(cluster.table().operation(recovery).done(), vms);
  return allocations;
}

TEST(RecoveryCostTest, GrowsLinearlyWithTheVmsOfTheNode) {
  const uint64_t small = CountRecoveryAllocations(100);
  EXPECT_LT(CountRecoveryAllocations(400), 7 * small) << "4 times is linear, and 16 quadratic";
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
