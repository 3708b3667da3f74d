#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

#include "tests/scheduler/small_fleet.h"

namespace blixard::scheduler {
namespace {

class FailoverReserveTest : public SmallFleetTest {
 protected:
  // A quarter of 32 vCPUs.
  FailoverReserveTest() {
    for (const char* name : {"a", "b", "c", "d"}) AddInZone(name, "z", 8);
    EXPECT_TRUE(scheduler_.SetFailoverReserve(25).ok());
  }
  std::vector<PlacedVm> Fill() {
    std::vector<PlacedVm> vms;
    for (absl::StatusOr<PlacedVm> vm; (vm = scheduler_.Place({.vm = {Size(2)}})).ok();)
      vms.push_back(*vm);
    return vms;
  }
};

TEST_F(FailoverReserveTest, RefusesNewVmsWithItsReason) {
  EXPECT_EQ(Count({.vm = {Size(2)}}), 12U);
  EXPECT_EQ(Count({.vm = {Size(1, 64)}}), 3U);
  EXPECT_FALSE(scheduler_.PlaceMany(std::vector<PlaceRequest>(13, {.vm = {Size(2)}}), 13).ok());
  EXPECT_EQ(Fill().size(), 12U);
  for (const char* node : {"", "d"}) {
    EXPECT_THAT(std::string(scheduler_.Place({.vm = {Size(1)}, .node = node}).status().message()),
                testing::HasSubstr("failover reserve"));
  }
  EXPECT_TRUE(absl::IsInvalidArgument(scheduler_.SetFailoverReserve(91)));
  ASSERT_TRUE(scheduler_.SetFailoverReserve(0).ok());
  EXPECT_EQ(Fill().size(), 4U);
}

TEST_F(FailoverReserveTest, RefusesOnlyGrowthOfWhatIsShort) {
  PlacedVm vm = Fill()[0];
  Adopt({.vm = {Size(4)}, .node = "d"});
  EXPECT_TRUE(scheduler_.Change(vm, {Size(1, 8)}).ok());
  EXPECT_THAT(std::string(scheduler_.Change(vm, {Size(2, 8)}).message()),
              testing::HasSubstr("failover reserve"));
}

TEST_F(FailoverReserveTest, MovesAndFailoversMayUseIt) {
  const PlacedVm vm = Fill()[0];
  EXPECT_TRUE(scheduler_.PlanFailover("")[0].is_absorbed());
  EXPECT_TRUE(scheduler_.BeginMoves(scheduler_.PlanMigration(vm).value()).ok());
  scheduler_.Remove(scheduler_.VmsOn(NodeId{2})[0]);
  EXPECT_THAT(scheduler_.PlanDrain(NodeId{2})->blocked, testing::IsEmpty());
}

TEST_F(FailoverReserveTest, CordonedNodesDoNotCount) {
  scheduler_.SetCordoned(NodeId{1}, true);
  EXPECT_EQ(Fill().size(), 9U);
}

TEST_F(FailoverReserveTest, PreemptionMakesRoomOutsideIt) {
  for (const PlacedVm& vm : Fill())
    ASSERT_TRUE(scheduler_.SetOptions(vm, {.is_preemptible = true}).ok());
  const auto preempted = scheduler_.Preempt({{.vm = {Size(4)}}}, 1);
  ASSERT_EQ(preempted.status(), absl::OkStatus());
  EXPECT_EQ(preempted->victims.size(), 2U);
  EXPECT_EQ(fleet_.failover_reserve(0).free, 8000);
}

TEST_F(FailoverReserveTest, PreemptionLeavesItAsShortAsItWas) {
  for (const PlacedVm& vm : Fill())
    ASSERT_TRUE(scheduler_.SetOptions(vm, {.is_preemptible = true}).ok());
  ASSERT_TRUE(scheduler_.SetFailoverReserve(42).ok());
  const auto preempted = scheduler_.Preempt({{.vm = {Size(2)}}}, 1);
  ASSERT_EQ(preempted.status(), absl::OkStatus());
  EXPECT_EQ(preempted->victims.size(), 1U);
  EXPECT_EQ(fleet_.failover_reserve(0).free, 8000);
}

}  // namespace

}  // namespace blixard::scheduler
