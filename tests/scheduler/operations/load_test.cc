// Load histories, the plans of RebalanceGoal::kLoad, and placement by load.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <vector>

#include "memory_optimization/split_mix.h"
#include "scheduler/operations/node_loads.h"
#include "tests/scheduler/small_fleet.h"

namespace blixard::scheduler {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

constexpr uint32_t kDay = LoadHistory::kIntervals;
constexpr uint32_t kToday = 1000;

TEST(LoadHistoryTest, MissingSamplesAreUnknownAndNotIdle) {
  LoadHistory history;
  EXPECT_FALSE(history.FindLatest(0));
  history.Record(kToday - 9, {.cpu_milli = 100});
  history.Record(kToday, {.cpu_milli = 200, .memory_mib = 7});
  EXPECT_EQ(history.CountSamples(kToday), 2U);
  EXPECT_FALSE(history.IsSufficient(kToday));
  const LoadHistory::Series series = history.Replay(kToday + 2);
  EXPECT_FLOAT_EQ(series.front(), 0.15F);
  EXPECT_FLOAT_EQ(series.back(), 0.2F);
  EXPECT_EQ(history.FindLatest(kToday + LoadHistory::kMaxAge).value_or(LoadSample{}).memory_mib,
            7U);
  EXPECT_FALSE(history.FindLatest(kToday + LoadHistory::kMaxAge + 1));
  EXPECT_EQ(history.CountSamples(kToday + kDay), 0U);
}

TEST(LoadHistoryTest, AveragesTheLatestIntervalAndOnlyFillsEarlierGaps) {
  LoadHistory history;
  for (const uint32_t milli : {100, 200}) history.Record(kToday, {.cpu_milli = milli});
  for (const uint32_t milli : {30, 90}) history.Record(kToday - 1, {.cpu_milli = milli});
  history.Record(kToday - kDay - 2, {.cpu_milli = 250});
  EXPECT_EQ(history.CountSamples(kToday), 2U);
  EXPECT_FLOAT_EQ(history.Replay(kToday)[kDay - 2], 0.03F);
  EXPECT_FLOAT_EQ(history.Replay(kToday)[kDay - 1], 0.15F);
}

TEST(LoadHistoryTest, ReplaysAnySeriesToWithinOnePercentOfItsHighest) {
  memory::SplitMix random(1);
  for (uint32_t highest = 1; highest < 1'000'000; highest *= 3) {
    LoadHistory history;
    std::vector<uint32_t> samples;
    for (uint32_t i = 0; i < kDay + 50; ++i) {
      samples.push_back(
          static_cast<uint32_t>(random.Below(1 + uint64_t{highest} * i / (kDay + 50))));
      history.Record(i, {.cpu_milli = samples.back()});
    }
    const LoadHistory::Series series = history.Replay(kDay + 49);
    for (uint32_t i = 0; i < kDay; ++i)
      ASSERT_NEAR(1000 * series[i], samples[50 + i], highest / 100.0);
  }
}

class LoadTest : public SmallFleetTest {
 protected:
  using Milli = std::function<uint32_t(uint32_t interval)>;

  // Of 8 cores and 64 GiB.
  NodeId AddOvercommitted(const std::string& name, uint32_t memory_overcommit = 1000) {
    return Add({.name = name,
                .capacity = Size(8, 64),
                .overcommit = {.vcpu = 8000, .memory = memory_overcommit}});
  }
  void Measure(const PlacedVm& vm, const Milli& milli, uint32_t samples = kDay,
               std::optional<uint32_t> memory_mib = {}) {
    for (uint32_t i = kDay - samples; i < kDay; ++i)
      ASSERT_EQ(scheduler_.RecordLoad(vm, kToday - kDay + 1 + i, {milli(i), memory_mib}),
                absl::OkStatus());
  }
  static Milli Steady(uint32_t milli) {
    return [=](uint32_t) { return milli; };
  }
  PlacedVm Run(const std::string& node, const Milli& milli, uint32_t memory_gib = 1) {
    const PlacedVm vm = Adopt({.vm = {Size(8, memory_gib)}, .node = node});
    Measure(vm, milli);
    return vm;
  }
  RebalancePlan Plan(uint32_t now = kToday) {
    return scheduler_.PlanRebalance({.goal = RebalanceGoal::kLoad, .load = {.now = now}}).value();
  }
  void Pin(const PlacedVm& vm) { ASSERT_TRUE(scheduler_.SetOptions(vm, {.is_pinned = true}).ok()); }
  // Runs plans until there is none, and counts their moves.
  size_t Settle() {
    size_t moves = 0;
    for (RebalancePlan plan = Plan(); !plan.moves.empty(); plan = Plan()) {
      for (const Move& move : plan.moves)
        moves += scheduler_.ConfirmMove(scheduler_.BeginMoves({move}).value()[0]).ok();
    }
    return moves;
  }
  std::string WhyStuck(NodeId node) {
    const std::vector<StuckNode> stuck = Plan().stuck_nodes;
    const auto found = std::ranges::find(stuck, node, &StuckNode::node);
    return found == stuck.end() ? "" : found->reason;
  }

  const NodeId a_ = AddOvercommitted("a");
  const NodeId b_ = AddOvercommitted("b");
};

TEST_F(LoadTest, MovesTheVmWithTheLeastMemoryAndStatesTheGain) {
  Run("a", Steady(5000), 32);
  const PlacedVm small = Run("a", Steady(5000), 2);
  const RebalancePlan plan = Plan();
  ASSERT_THAT(plan.moves, SizeIs(1));
  EXPECT_EQ(plan.moves[0].vm, small.slot);
  EXPECT_NEAR(plan.before, 1000 * 8 * 0.4 * 0.4, 20);
  EXPECT_EQ(plan.after, 0);
  EXPECT_NEAR(plan.load_gains[0].gain, plan.before, 0.01);
  EXPECT_NEAR(plan.load_gains[0].source_before, 1.25, 0.01);
  EXPECT_NEAR(plan.load_gains[0].target_after, 0.625, 0.01);
  EXPECT_THAT(Plan(kToday + LoadHistory::kMaxAge + 1).moves, IsEmpty());
}

TEST_F(LoadTest, SeparatesVmsThatPeakTogetherWhileAllAreIdle) {
  const auto busy_from = [](uint32_t first) -> Milli {
    return [=](uint32_t i) { return i >= first && i < first + 80 ? 6000 : 0; };
  };
  const PlacedVm late = Run("a", busy_from(150));
  Run("a", busy_from(50));
  EXPECT_THAT(Plan().moves, IsEmpty());
  Run("a", busy_from(50));
  Run("b", busy_from(150));
  const RebalancePlan plan = Plan();
  ASSERT_THAT(plan.moves, SizeIs(1));
  EXPECT_NE(plan.moves[0].vm, late.slot);
  EXPECT_EQ(plan.after, 0);
}

TEST_F(LoadTest, VmLargerThanTheThresholdStays) {
  Run("a", Steady(7900));
  EXPECT_THAT(Plan().moves, IsEmpty());
}

TEST_F(LoadTest, SharesAnOverloadThatItCannotEnd) {
  for (int i = 0; i < 4; ++i) Run("a", Steady(4500));
  Run("b", Steady(4600));
  EXPECT_EQ(Settle(), 1U);
  EXPECT_THAT(WhyStuck(a_), HasSubstr("too busy"));
}

TEST_F(LoadTest, MakesRoomWithTheIdlestVm) {
  const NodeId c = AddOvercommitted("c");
  for (int i = 0; i < 2; ++i) Run("a", Steady(5000), 32);
  Run("b", Steady(1000), 24);
  const PlacedVm idle = Run("b", Steady(10), 24);
  Pin(Run("c", Steady(6700), 40));
  const RebalancePlan plan = Plan();
  ASSERT_THAT(plan.moves, SizeIs(2));
  EXPECT_EQ(plan.moves[0].vm, idle.slot);
  EXPECT_EQ(plan.moves[0].to.node, c);
  EXPECT_TRUE(plan.load_gains[0].makes_room);
  EXPECT_EQ(plan.after, 0);
}

TEST_F(LoadTest, UsesFreedOvercommittedMemoryOnlyInTheNextPlan) {
  const NodeId c = AddOvercommitted("c", 2000);
  for (int i = 0; i < 2; ++i) Run("a", Steady(5000), 32);
  Pin(Run("b", Steady(10), 40));
  for (int i = 0; i < 2; ++i) Run("c", Steady(10), 20);
  ASSERT_THAT(Plan().moves, SizeIs(1));
  EXPECT_EQ(Plan().moves[0].from.node, c);
  EXPECT_THAT(WhyStuck(a_), HasSubstr("make room first"));
  EXPECT_EQ(Settle(), 2U);
  EXPECT_EQ(Plan().before, 0);
}

TEST_F(LoadTest, ShortageOfMemoryOutweighsAnyCpuLoadButIsNeverPassedOn) {
  const NodeId c = AddOvercommitted("c", 2000);
  AddOvercommitted("d", 2000);
  for (int i = 0; i < 5; ++i)
    Measure(Adopt({.vm = {Size(1, 13)}, .node = "c"}), Steady(1000), kDay, 13 * 1024);
  for (const char* node : {"a", "d"}) Pin(Run(node, Steady(10), 52));
  for (int i = 0; i < 7; ++i) Pin(Run("b", Steady(16'000)));
  ASSERT_THAT(Plan().moves, SizeIs(1));
  EXPECT_EQ(Plan().moves[0].to.node, b_);
  Pin(Run("b", Steady(10), 50));
  EXPECT_THAT(Plan().moves, IsEmpty());
  EXPECT_THAT(WhyStuck(c), HasSubstr("too little free memory"));
}

TEST_F(LoadTest, MemoryDoesNotCountWhileTheBookingsLeaveSome) {
  const NodeId c = AddOvercommitted("c", 1100);
  for (int i = 0; i < 2; ++i) Run("a", Steady(3700), 4);
  Pin(Run("b", Steady(6000)));
  Run("c", Steady(10), 59);
  ASSERT_THAT(Plan().moves, SizeIs(1));
  EXPECT_EQ(Plan().moves[0].to.node, c);
  ASSERT_TRUE(scheduler_.SetPlacementLoad(LoadOptions{.now = kToday}).ok());
  EXPECT_EQ(scheduler_.Place({.vm = {Size(1, 4)}})->node(), c);
}

TEST_F(LoadTest, MemoryJustAboveTheThresholdIsNotSevere) {
  NodeLoad node(fleet_, Fleet::RowOf(AddOvercommitted("c", 2000)), {});
  node.load() = {.memory_mib = 58 * 1024, .booked_memory_mib = 80 * 1024};
  EXPECT_FALSE(FindOverloads({node}).at(0).is_severe);
  node.load().memory_mib = 62 * 1024;
  EXPECT_TRUE(FindOverloads({node}).at(0).is_severe);
}

TEST_F(LoadTest, PrefersSpareMemoryToIdleCores) {
  AddOvercommitted("c", 2000);
  for (int i = 0; i < 2; ++i) Run("a", Steady(4000));
  Run("b", Steady(2000));
  Measure(Adopt({.vm = {Size(1, 56)}, .node = "c"}), Steady(10), kDay, 56 * 1024);
  EXPECT_EQ(Plan().moves.at(0).to.node, b_);
}

TEST_F(LoadTest, SaysWhyNothingMoves) {
  const PlacedVm first = Run("a", Steady(6900), 8);
  EXPECT_TRUE(Plan().stuck_nodes.at(0).is_mild);
  Pin(first);
  DefineGroup({{.kind = GroupRuleKind::kApart}});
  const PlacedVm second = Adopt(Member(4, "a"));
  Measure(second, Steady(3000), 3);
  EXPECT_THAT(WhyStuck(a_), AllOf(HasSubstr("pinned"), HasSubstr("too few samples")));
  Measure(second, Steady(3000));
  const PlacedVm rival = Adopt(Member(8, "b"));
  EXPECT_THAT(WhyStuck(a_), HasSubstr("without samples"));
  Measure(rival, Steady(10));
  EXPECT_THAT(WhyStuck(a_), HasSubstr("placement rules"));
  scheduler_.Remove(rival);
  Run("b", Steady(10), 64);
  EXPECT_THAT(WhyStuck(a_), HasSubstr("no room"));
  const auto cut = scheduler_.PlanRebalance(
      {.goal = RebalanceGoal::kLoad, .max_work = 1, .load = {.now = kToday}});
  EXPECT_TRUE(cut->is_truncated);
  EXPECT_THAT(cut->stuck_nodes.at(0).reason, HasSubstr("cut short"));
}

TEST_F(LoadTest, SaysThatTooManySetsOfVmsCouldMakeRoom) {
  Run("a", Steady(6000), 32);
  Pin(Run("a", Steady(6000), 32));
  AddOvercommitted("c", 2000);
  Pin(Run("b", Steady(10), 40));
  for (uint32_t i = 0; i < 30; ++i) {
    const Resources size = {.vcpu_milli = 1000, .memory_mib = 2000 + i};
    Measure(Adopt({.vm = {size}, .node = "c"}), Steady(10), kDay, 2000);
  }
  EXPECT_THAT(WhyStuck(a_), AllOf(HasSubstr("too little free memory"), HasSubstr("cut short")));
}

TEST_F(LoadTest, RestoresPreferredRulesIfThatIsWorthThePrice) {
  for (const GroupRuleKind kind :
       {GroupRuleKind::kApart, GroupRuleKind::kSpread, GroupRuleKind::kTogether}) {
    const std::string group = std::to_string(static_cast<int>(kind));
    ASSERT_TRUE(scheduler_.DefineGroup(group, {{.kind = kind, .required = false}}).ok());
    for (const char* node : {"a", kind == GroupRuleKind::kTogether ? "b" : "a"})
      Adopt({.vm = {Size(1)}, .groups = {group}, .node = node});
    EXPECT_THAT(
        scheduler_.PlanRebalance({.goal = RebalanceGoal::kLoad, .load = {.min_gain = 100}})->moves,
        IsEmpty());
    EXPECT_TRUE(Plan().load_gains.at(0).restores_rule);
    EXPECT_EQ(Settle(), 1U);
  }
  DefineGroup({{.kind = GroupRuleKind::kApart, .required = false}});
  for (int i = 0; i < 2; ++i) Measure(Adopt(Member(8, "a")), Steady(10), 1);
  EXPECT_THAT(Plan().moves, IsEmpty());  // with so few samples, either may overload the other node
}

TEST_F(LoadTest, NoGoalTakesANodePastTheThreshold) {
  for (int i = 0; i < 4; ++i) Run("a", Steady(1000), 8);
  const PlacedVm busy = Run("b", Steady(6000), 8);
  const auto count_moves = [&](RebalanceGoal goal) {
    return scheduler_.PlanRebalance({.goal = goal, .large_vm = VmSpec{Size(1, 64)}})->moves.size();
  };
  const std::array goals = {RebalanceGoal::kConsolidate, RebalanceGoal::kDefragment,
                            RebalanceGoal::kBalance};
  for (const RebalanceGoal goal : goals) EXPECT_GT(count_moves(goal), 0U);
  ASSERT_TRUE(scheduler_.SetPlacementLoad(LoadOptions{.now = kToday}).ok());
  for (const RebalanceGoal goal : goals) EXPECT_EQ(count_moves(goal), 0U);
  // The VMs of a plan add up with their load, not with their size.
  scheduler_.Remove(busy);
  for (const size_t moves : {4, 0}) {
    Pin(Run("b", Steady(2000)));
    ASSERT_TRUE(scheduler_.SetPlacementLoad(LoadOptions{.now = kToday}).ok());
    EXPECT_EQ(count_moves(RebalanceGoal::kConsolidate), moves);
  }
}

TEST_F(LoadTest, ConsolidationWithoutAnySampleCountsVmsAsBusy) {
  for (const char* node : {"a", "b"}) Adopt({.vm = {Size(4)}, .node = node});
  EXPECT_THAT(scheduler_.PlanRebalance({})->moves, SizeIs(1));
  ASSERT_TRUE(scheduler_.SetPlacementLoad(LoadOptions{.now = kToday}).ok());
  EXPECT_THAT(scheduler_.PlanRebalance({})->moves, IsEmpty());
}

TEST_F(LoadTest, PreferredRuleYieldsOnlyToAShortageOfMemory) {
  AddOvercommitted("c", 2000);
  DefineGroup({{.kind = GroupRuleKind::kApart, .required = false}});
  for (const char* node : {"a", "b"}) Pin(Adopt(Member(1, node)));
  Measure(Adopt({.vm = {Size(8, 32)}, .groups = {"g"}, .node = "c"}), Steady(5000), kDay, 30'000);
  for (const size_t moves : {0, 1}) {
    const PlacedVm other = Adopt({.vm = {Size(8, 32)}, .node = "c"});
    Pin(other);
    Measure(other, Steady(5000), kDay, 17'700);
    EXPECT_THAT(Plan().moves, SizeIs(moves));
  }
}

TEST_F(LoadTest, VmLeavesAShortageOfMemoryForTheNodeThatItPrefersMost) {
  const NodeId c = AddOvercommitted("c", 2000);
  const NodeId forbidden = AddOvercommitted("d");
  scheduler_.AddScore([&](const Fleet&, NodeId node, const VmSpec&) {
    if (node == forbidden) return kInfeasible;
    return node == c ? 0.0F : 10.0F + static_cast<float>(node == a_);
  });
  for (int i = 0; i < 3; ++i)
    Measure(Adopt({.vm = {Size(1, 32)}, .node = "c"}), Steady(10), kDay, 22 * 1024);
  EXPECT_EQ(Plan().moves.at(0).to.node, b_);
  for (const NodeId node : {a_, b_}) scheduler_.SetCordoned(node, true);
  EXPECT_THAT(Plan().moves, IsEmpty());
}

TEST_F(LoadTest, BurstsRaiseThePriceOfAMove) {
  for (int i = 0; i < 2; ++i) Run("a", Steady(3600));
  EXPECT_THAT(Plan().moves, SizeIs(1));
  Add({.name = "c", .capacity = Size(32, 64)});
  Run("c", [](uint32_t i) { return i / 6 % 2 * 8000; });
  EXPECT_THAT(Plan().moves, IsEmpty());
  Run("a", Steady(800));
  EXPECT_THAT(Plan().moves, SizeIs(1));
}

TEST_F(LoadTest, RepairPrefersANodeBelowTheThreshold) {
  const NodeId c = AddOvercommitted("c");
  DefineGroup({{.kind = GroupRuleKind::kApart}});
  for (int i = 0; i < 2; ++i) Adopt(Member(2, "a"));
  Run("b", Steady(6000));
  ASSERT_TRUE(scheduler_.SetPlacementLoad(LoadOptions{.now = kToday}).ok());
  EXPECT_EQ(scheduler_.PlanRebalance({.max_moves = 1})->moves.at(0).to.node, c);
}

TEST_F(LoadTest, RepairTakesNoNodePastItsMemory) {
  AddOvercommitted("c", 2000);
  DefineGroup({{.kind = GroupRuleKind::kApart}});
  for (const char* node : {"a", "a", "b"}) Adopt(Member(2, node));
  for (const uint32_t repairs : {1, 0}) {
    Pin(Run("c", Steady(8000), 32));
    ASSERT_TRUE(scheduler_.SetPlacementLoad(LoadOptions{.now = kToday}).ok());
    EXPECT_EQ(scheduler_.PlanRebalance({})->repair_moves, repairs);
  }
}

TEST_F(LoadTest, RelievesTheMemoryOfAnOverbookedNodeWithoutOvercommit) {
  for (const size_t moves : {0, 0, 1}) {
    Measure(Adopt({.vm = {Size(1, 32)}, .node = "a"}), Steady(10), kDay, 32 * 1024);
    EXPECT_THAT(Plan().moves, SizeIs(moves));
  }
}

TEST_F(LoadTest, UnmeasuredVmCountsAsBusyOnTheTargetAndAsIdleOnTheSource) {
  Run("a", Steady(5000));
  const PlacedVm second = Adopt({.vm = {Size(8)}, .node = "a"});
  EXPECT_THAT(Plan().moves, IsEmpty());
  Measure(second, Steady(5000));
  const PlacedVm other = Adopt({.vm = {Size(8)}, .node = "b"});
  EXPECT_THAT(Plan().moves, IsEmpty());
  Measure(other, Steady(0), 1);
  EXPECT_THAT(Plan().moves, SizeIs(1));
}

TEST_F(LoadTest, FewSamplesMoveNoVm) {
  const std::array vms = {Adopt({.vm = {Size(8)}, .node = "a"}),
                          Adopt({.vm = {Size(8)}, .node = "a"})};
  for (const PlacedVm& vm : vms) Measure(vm, Steady(8000), LoadHistory::kMinSamples - 1);
  EXPECT_THAT(Plan().moves, IsEmpty());
  Measure(vms[0], Steady(8000), LoadHistory::kMinSamples);
  EXPECT_THAT(Plan().moves, SizeIs(1));
}

TEST_F(LoadTest, MovedVmRests) {
  ASSERT_TRUE(scheduler_.SetOptions(Run("a", Steady(6000)), {.is_pinned = true}).ok());
  Run("a", Steady(3000));
  const PlacedVm moved =
      scheduler_.ConfirmMove(scheduler_.BeginMoves(Plan().moves).value()[0]).value();
  const PlacedVm pinned = Run("b", Steady(8000));
  ASSERT_TRUE(scheduler_.SetOptions(pinned, {.is_pinned = true}).ok());
  scheduler_.Remove(scheduler_.VmsOn(a_).at(0));
  for (uint32_t elapsed = 1; elapsed <= 12; ++elapsed) {
    ASSERT_TRUE(scheduler_.RecordLoad(moved, kToday + elapsed, {.cpu_milli = 3000}).ok());
    ASSERT_TRUE(scheduler_.RecordLoad(pinned, kToday + elapsed, {.cpu_milli = 8000}).ok());
    EXPECT_THAT(Plan(kToday + elapsed).moves, SizeIs(elapsed == 12)) << elapsed;
  }
}

TEST_F(LoadTest, RelievesOvercommittedMemory) {
  AddOvercommitted("c", 2000);
  for (int i = 0; i < 3; ++i)
    Measure(Adopt({.vm = {Size(1, 32)}, .node = "c"}), Steady(10), kDay, 22 * 1024);
  const RebalancePlan plan = Plan();
  ASSERT_THAT(plan.moves, SizeIs(1));
  EXPECT_TRUE(plan.load_gains[0].is_for_memory);
}

TEST_F(LoadTest, RefusesImplausibleInputAndForgetsRemovedVms) {
  const PlacedVm vm = Run("a", Steady(8000));
  EXPECT_TRUE(absl::IsInvalidArgument(scheduler_.RecordLoad(vm, kToday, {.cpu_milli = 17'001})));
  EXPECT_TRUE(absl::IsInvalidArgument(scheduler_.RecordLoad(vm, kToday, {.memory_mib = 1 << 20})));
  EXPECT_TRUE(
      absl::IsInvalidArgument(scheduler_.SetPlacementLoad(LoadOptions{.threshold_percent = 0})));
  scheduler_.Remove(vm);
  EXPECT_FALSE(scheduler_.RecordLoad(vm, kToday, {}).ok());
  Adopt({.vm = {Size(8)}, .node = "a"});
  EXPECT_EQ(Plan().before, 0);
}

TEST_F(LoadTest, PlacementAndDrainsAvoidALoadedNode) {
  const NodeId c = AddOvercommitted("c");
  Run("a", Steady(6000), 32);
  Run("b", Steady(100));
  Run("c", Steady(3000));
  const auto expect_targets = [&](NodeId node) {
    EXPECT_EQ(scheduler_.DryRun({{.vm = {Size(4)}}}).value()[0]->node, node);
    EXPECT_EQ(scheduler_.PlanDrain(c)->moves.at(0).to.node, node);
  };
  expect_targets(a_);
  ASSERT_TRUE(scheduler_.SetPlacementLoad(LoadOptions{.now = kToday}).ok());
  expect_targets(b_);
  // New VMs count as busy, and CPU load refuses none.
  for (int i = 0; i < 12; ++i) ASSERT_TRUE(scheduler_.Place({.vm = {Size(4)}}).ok());
  for (const NodeId node : {a_, b_, c}) EXPECT_GE(scheduler_.VmsOn(node).size(), 3U);
}

}  // namespace

}  // namespace blixard::scheduler
