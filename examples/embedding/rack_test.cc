// The scheduler alone: this program keeps track of a rack, and asks where the next VM goes.
#include <gtest/gtest.h>

#include "scheduler/core/scheduler.h"

namespace {

namespace scheduler = blixard::scheduler;

TEST(RackTest, TheTightestNodeTakesTheVmUntilNoneHasRoom) {
  scheduler::Scheduler rack;
  const auto large =
      rack.AddNode({.name = "large", .capacity = {.vcpu_milli = 64'000, .memory_mib = 256 << 10}});
  const auto small =
      rack.AddNode({.name = "small", .capacity = {.vcpu_milli = 8'000, .memory_mib = 32 << 10}});
  ASSERT_TRUE(large.ok() && small.ok());

  scheduler::PlaceRequest request = {
      .vm = {.resources = {.vcpu_milli = 8'000, .memory_mib = 32 << 10},
             .policy = "least_available"}};
  const scheduler::PlacedVm first = rack.Place(request).value();
  EXPECT_EQ(first.node(), *small);
  EXPECT_EQ(rack.Place(request).value().node(), *large);
  rack.Remove(first);
  EXPECT_EQ(rack.Place(request).value().node(), *small);

  request.vm.resources = {.vcpu_milli = 4'000, .memory_mib = 512 << 10};
  const absl::Status refused = rack.Place(request).status();
  EXPECT_TRUE(absl::IsResourceExhausted(refused)) << refused;  // its message says why
  EXPECT_EQ(rack.Explain(request).value().nodes, 2U);
}

}  // namespace
