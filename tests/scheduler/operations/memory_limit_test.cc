// No planner takes a node past 100 % of its measured memory.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "memory_optimization/split_mix.h"
#include "tests/scheduler/small_fleet.h"
#include "tests/seed.h"

namespace blixard::scheduler {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

class MemoryLimitTest : public SmallFleetTest {
 protected:
  NodeId AddHost(const std::string& name) {
    return Add({.name = name, .capacity = Size(64, 64), .overcommit = {.memory = 2000}});
  }
  PlacedVm Run(const std::string& node, uint32_t gib, std::optional<uint32_t> used_mib) {
    const PlacedVm vm = Adopt({.vm = {Size(1, gib)}, .node = node});
    EXPECT_TRUE(scheduler_.RecordLoad(vm, 0, {.memory_mib = used_mib}).ok());
    EXPECT_TRUE(scheduler_.SetPlacementLoad(LoadOptions{}).ok());
    return vm;
  }

  const NodeId a_ = AddHost("a");
};

TEST_F(MemoryLimitTest, RefusesANewVmAndSaysWhy) {
  Run("a", 64, 48 * 1024);
  for (const char* node : {"", "a"}) {
    EXPECT_THAT(scheduler_.Place({.vm = {Size(1, 17)}, .node = node}).status().ToString(),
                HasSubstr("measured memory use"));
  }
  EXPECT_EQ(Count({.vm = {Size(1, 8)}}), 2U);
  ASSERT_TRUE(scheduler_.SetPlacementLoad(std::nullopt).ok());
  EXPECT_EQ(Count({.vm = {Size(1, 8)}}), 8U);
}

TEST_F(MemoryLimitTest, DeletingAnIdleVmFreesNothing) {
  Run("a", 60, 60 * 1024);
  scheduler_.Remove(Run("a", 60, 1));
  EXPECT_EQ(Count({.vm = {Size(1, 8)}}), 0U);
}

TEST_F(MemoryLimitTest, BookingsDecideIfNoVmReportsItsMemory) {
  Run("a", 64, std::nullopt);
  EXPECT_EQ(Count({.vm = {Size(1, 8)}}), 8U);
  AddHost("b");
  Run("b", 64, std::nullopt);
  EXPECT_THAT(scheduler_.PlanDrain(a_)->moves, SizeIs(1));
}

TEST_F(MemoryLimitTest, MovesWaitAndNoFallbackStopsTheVm) {
  const NodeId b = AddHost("b");
  const PlacedVm vm = Run("a", 40, 32 * 1024);
  Run("b", 40, 32 * 1024);
  EXPECT_THAT(scheduler_.PlanDrain(a_)->moves, SizeIs(1));
  EXPECT_TRUE(scheduler_.PlanFailover("")[0].is_absorbed());
  Run("b", 1, 1);
  const DrainPlan plan = scheduler_.PlanDrain(a_, EvictionStrategy::kStop).value();
  EXPECT_THAT(plan.stops, IsEmpty());
  EXPECT_THAT(plan.blocked.at(0).message, HasSubstr("measured memory use"));
  EXPECT_FALSE(scheduler_.PlanFailover("")[0].is_absorbed());
  EXPECT_FALSE(scheduler_.PlanMigration(vm, b).ok());
}

TEST_F(MemoryLimitTest, NeitherCausesAnEvictionNorYieldsToOne) {
  const auto add_victims = [&](const char* node, int count, uint32_t used_gib) {
    for (int i = 0; i < count; ++i)
      ASSERT_TRUE(
          scheduler_.SetOptions(Run(node, 32, used_gib * 1024), {.is_preemptible = true}).ok());
  };
  const auto can_preempt = [&] {
    return scheduler_.PlanPreemption({{.vm = {Size(1, 16)}}}, 1).ok();
  };
  add_victims("a", 4, 15);
  EXPECT_FALSE(can_preempt());
  AddHost("b");
  add_victims("b", 4, 1);
  EXPECT_TRUE(can_preempt());
  AddHost("c");
  add_victims("c", 2, 30);
  EXPECT_FALSE(can_preempt());
}

TEST_F(MemoryLimitTest, RandomDrainsKeepEveryTargetWithinItsMemory) {
  memory::SplitMix random(TestSeed());
  for (int i = 0; i < 3; ++i) AddHost(absl::StrCat(i));
  size_t moves = 0;
  size_t blocked = 0;
  for (int run = 0; run < 100; ++run) {
    std::map<NodeId, uint32_t> node_mib;
    std::map<uint64_t, uint32_t> vm_mib;
    for (int i = 0; i < 20; ++i) {
      const auto mib = static_cast<uint32_t>(4096 + random.Below(12'288));
      const PlacedVm vm = Run(i < 4 ? "a" : absl::StrCat(random.Below(3)), 16, mib);
      node_mib[vm.node()] += vm_mib[vm.slot] = mib;
    }
    const DrainPlan plan = scheduler_.PlanDrain(a_).value();
    for (const Move& move : plan.moves)
      ASSERT_LE(node_mib[move.to.node] += vm_mib[move.vm], 65'536U);
    moves += plan.moves.size();
    blocked += plan.blocked.size();
    for (const auto& [node, mib] : node_mib) {
      for (const PlacedVm& vm : scheduler_.VmsOn(node)) scheduler_.Remove(vm);
    }
  }
  EXPECT_GT(moves, 50U);
  EXPECT_GT(blocked, 20U);
}

}  // namespace
}  // namespace blixard::scheduler
