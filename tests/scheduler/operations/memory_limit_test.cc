// No planner takes a node past 100 % of its measured memory.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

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

TEST_F(MemoryLimitTest, ArrivalsCountAlthoughTheyOnlyRefillTheBookingsOfAnIdleVm) {
  AddHost("b");
  for (int i = 0; i < 3; ++i) Run("a", 20, 20 * 1024);
  Run("b", 30, 30 * 1024);
  scheduler_.Remove(Run("b", 60, 1));
  EXPECT_THAT(scheduler_.PlanDrain(a_)->moves, SizeIs(1));
  EXPECT_EQ(Count({.vm = {Size(1, 8)}, .node = "b"}), 4U);
  EXPECT_THAT(scheduler_.PlanRebalance({})->moves, IsEmpty());
}

TEST_F(MemoryLimitTest, ConsolidationCountsAVmThatHasStartedSinceTheSummary) {
  AddHost("b");
  const PlacedVm vm = Run("b", 40, 40 * 1024);
  ASSERT_TRUE(scheduler_.SetOptions(vm, {.is_pinned = true, .is_stopped = true}).ok());
  Run("a", 40, 40 * 1024);
  EXPECT_THAT(scheduler_.PlanRebalance({})->moves, SizeIs(1));
  ASSERT_TRUE(scheduler_.SetOptions(vm, {.is_pinned = true}).ok());
  EXPECT_THAT(scheduler_.PlanRebalance({})->moves, IsEmpty());
}

TEST_F(MemoryLimitTest, VmDoesNotInheritTheLoadOfItsSlot) {
  const NodeId b = AddHost("b");
  Run("b", 30, 30 * 1024);
  scheduler_.Remove(Run("a", 1, 1));
  const PlacedVm vm = Adopt({.vm = {Size(1, 60)}, .node = "a"});
  ASSERT_TRUE(scheduler_.RecordLoad(vm, 0, {.memory_mib = 60 * 1024}).ok());
  EXPECT_FALSE(scheduler_.PlanMigration(vm, b).ok());
}

TEST_F(MemoryLimitTest, MembersOfAGangCountTogetherInPlaceOfTheirVictims) {
  for (int i = 0; i < 4; ++i)
    ASSERT_TRUE(scheduler_.SetOptions(Run("a", 32, 1), {.is_preemptible = true}).ok());
  for (const size_t members : {3U, 2U}) {
    const std::vector<PlaceRequest> gang(members, {.vm = {Size(1, 30)}});
    EXPECT_EQ(scheduler_.PlanPreemption(gang, 1).ok(), members == 2);
  }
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

// Knows what each guest really uses, while the scheduler's summary goes out of date.
class MemoryChurnTest : public MemoryLimitTest {
 protected:
  // Returns the node that has got a VM, if any.
  NodeId Step() {
    const std::optional<PlacedVm> vm = scheduler_.FindBySlot(random_.Below(24));
    if (!vm) return Create();
    const uint64_t action = random_.Below(4);
    if (action < 2) return Migrate(*vm);
    if (action == 2) {
      scheduler_.Remove(*vm);
    } else {
      bool& is_stopped = guests_[vm->slot].is_stopped;
      is_stopped = !is_stopped;
      EXPECT_TRUE(scheduler_.SetOptions(*vm, {.is_stopped = is_stopped}).ok());
    }
    return kNoNode;
  }
  NodeId Create() {
    const PlaceRequest request = {.vm = {Size(1, 16)}};
    EXPECT_EQ(Scheduler(scheduler_).CountThatFit(request, 99).value(), Count(request));
    const absl::StatusOr<PlacedVm> vm = scheduler_.Place(request);
    if (!vm.ok()) return kNoNode;
    const uint32_t mib = random_.Below(2) == 0 ? 1024 : 16 * 1024;
    guests_[vm->slot] = {.used_mib = mib};
    EXPECT_TRUE(scheduler_.RecordLoad(*vm, 0, {.memory_mib = mib}).ok());
    return measured_[vm->node()] ? vm->node() : kNoNode;
  }
  NodeId Migrate(const PlacedVm& vm) {
    const auto plan = scheduler_.PlanMigration(vm);
    if (!plan.ok()) return kNoNode;
    return scheduler_.ConfirmMove(scheduler_.BeginMoves(*plan).value().at(0)).value().node();
  }
  uint32_t SumUsedMib(NodeId node) {
    uint32_t sum = 0;
    for (const PlacedVm& vm : scheduler_.VmsOn(node))
      sum += guests_[vm.slot].is_stopped ? 0 : guests_[vm.slot].used_mib;
    return sum;
  }

  struct Guest {
    uint32_t used_mib = 0;
    bool is_stopped = false;
  };
  memory::SplitMix random_{TestSeed()};
  std::map<uint32_t, Guest> guests_;  // by slot
  std::map<NodeId, bool> measured_ = {{a_, false}, {AddHost("b"), false}, {AddHost("c"), false}};
};

TEST_F(MemoryChurnTest, NoArrivalTakesItsNodePastItsMemory) {
  for (int i = 0; i < 12; ++i) Create();
  size_t arrivals = 0;
  for (int round = 0; round < 40; ++round) {
    ASSERT_TRUE(scheduler_.SetPlacementLoad(LoadOptions{}).ok());
    for (auto& [node, is_measured] : measured_) is_measured = SumUsedMib(node) > 0;
    for (int step = 0; step < 40; ++step) {
      const NodeId target = Step();
      if (target == kNoNode) continue;
      ++arrivals;
      ASSERT_LE(SumUsedMib(target), 65'536U) << "round " << round;
    }
  }
  EXPECT_GT(arrivals, 100U);
}

}  // namespace
}  // namespace blixard::scheduler
