#include "scheduler/operations/rebalance.h"

#include <cstddef>
#include <cstdint>
#include <tuple>
#include <vector>

#include "absl/types/span.h"
#include "gtest/gtest.h"
#include "scheduler/operations/relocation.h"
#include "tests/scheduler/operations/plan_checker.h"
#include "tests/scheduler/operations/test_cluster.h"
#include "tests/scheduler/random_cluster.h"

namespace blixard::scheduler {
namespace {

using enum RebalanceGoal;

RebalancePlan PlanAndCheck(const TestCluster& cluster, const RebalanceOptions& options) {
  RebalancePlan plan = PlanRebalance(cluster.engine, cluster.vms, options, kNeverCancelled).value();
  PlanChecker checker(cluster);
  EXPECT_LE(plan.moves.size(), options.max_moves);
  EXPECT_NEAR(plan.before, checker.Measure(options.goal, plan.large_vm), 1e-4);
  EXPECT_EQ(checker.Replay(plan.moves), "");
  EXPECT_NEAR(plan.after, checker.Measure(options.goal, plan.large_vm), 1e-4);
  return plan;
}

struct RebalanceTest : testing::Test, TestCluster {
  RebalancePlan Plan(const RebalanceOptions& options = {}) { return PlanAndCheck(*this, options); }
};

TEST_F(RebalanceTest, CheckerRejectsBadPlans) {
  DefineGroup("g", {.kind = GroupRuleKind::kApart});
  for (const uint32_t vcpus : {4, 8}) AddVm(AddNode(vcpus), 4, {"g"});
  const Holding small = vms[0].holding;
  const Holding large = vms[1].holding;
  EXPECT_EQ(PlanChecker(*this).Replay({{0, small, large}}), "VM 0 breaks a group rule");
  EXPECT_EQ(PlanChecker(*this).Replay({{0, small, large}, {1, large, small, true}}),
            "VM 1 lacks memory");
}

TEST_F(RebalanceTest, ChainMakesRoomFirst) {
  AddVm(AddNode(6), 6);
  const NodeId target = AddNode(8);
  AddVm(target, 2).is_movable = false;
  AddVm(target, 2);
  AddVm(AddNode(8), 6).is_movable = false;
  EXPECT_TRUE(Plan({.max_moves = 1}).moves.empty());
  EXPECT_EQ(Plan({.max_moves = 2}).after, 1);
}

TEST_F(RebalanceTest, UnlistedBookingsKeepTheirNodes) {
  for (int i = 0; i < 2; ++i) ledger.Enter(Resolve(1), AddVm(AddNode(8), 1).holding.node);
  EXPECT_TRUE(PlanRebalance(engine, vms, {}, kNeverCancelled)->moves.empty());
}

TEST_F(RebalanceTest, DefragmentsForTheLargestVmByDefault) {
  for (const uint32_t vcpus : {6, 3, 3}) AddVm(AddNode(8), vcpus);
  const RebalancePlan plan = Plan({.goal = kDefragment});
  EXPECT_EQ(plan.large_vm.resources, Vcpus(6));
  EXPECT_EQ(std::tuple(plan.before, plan.after, plan.moves.size()), std::tuple(0, 1, 1U));
  EXPECT_TRUE(Plan({.goal = kDefragment, .large_vm = VmSpec{.resources = Vcpus(9)}}).moves.empty());
}

TEST_F(RebalanceTest, DefragmentsSharedGpus) {
  for (const char* name : {"a", "b"}) {
    const NodeId node =
        *ledger.AddNode({.name = name, .capacity = Vcpus(8), .devices = {{"T4", 1}}});
    AddVm(Resolve({.vm = {.resources = Vcpus(1), .devices = {1, 500}}}),
          {.node = node, .devices = 1});
  }
  const VmSpec whole = {.resources = Vcpus(1), .devices = {.count = 1}};
  const auto plan =
      PlanRebalance(engine, vms, {.goal = kDefragment, .large_vm = whole}, kNeverCancelled);
  EXPECT_EQ(std::tuple(plan->before, plan->after, plan->moves.size()), std::tuple(0, 1, 1U));
}

TEST_F(RebalanceTest, AffinityGroupMovesInOneStep) {
  DefineGroup("g", {.kind = GroupRuleKind::kTogether});
  const NodeId source = AddNode(4);
  for (int i = 0; i < 2; ++i) AddVm(source, 2, {"g"});
  for (const uint32_t vcpus : {4, 16}) AddVm(AddNode(vcpus), 1).is_movable = false;
  for (const RebalanceGoal goal : {kConsolidate, kBalance}) {
    EXPECT_TRUE(Plan({.goal = goal}).moves.at(1).with_previous);
    EXPECT_TRUE(Plan({.goal = goal, .max_moves = 1}).moves.empty());
  }
}

TEST_F(RebalanceTest, RepairsComeFirstEvenAtTheGoalsExpense) {
  DefineGroup("g", {.kind = GroupRuleKind::kApart});
  const NodeId crowded = AddNode(8);
  for (int i = 0; i < 2; ++i) AddVm(crowded, 2, {"g"});
  AddVm(AddNode(1), 1);
  AddNode(8);
  const RebalancePlan plan = Plan({.max_moves = 1});
  EXPECT_EQ(std::tie(plan.repair_moves, plan.violations_before, plan.violations_after),
            std::tuple(1U, 1U, 0U));
  EXPECT_LT(plan.after, plan.before);
}

TEST_F(RebalanceTest, RepairsSpread) {
  DefineGroup("g", {.kind = GroupRuleKind::kSpread, .key = "rack"});
  for (const char* rack : {"a", "b", "c"}) AddNode(8, rack);
  for (int i = 0; i < 6; ++i) AddVm(NodeId{1}, 1, {"g"});
  const RebalancePlan plan = Plan();
  EXPECT_EQ(plan.moves.size(), 4U);
  EXPECT_EQ(plan.violations_after, 0U);
}

TEST_F(RebalanceTest, MajorityJoinsAPinnedMember) {
  DefineGroup("g", {.kind = GroupRuleKind::kTogether});
  AddVm(AddNode(8), 1, {"g"}).is_movable = false;
  const NodeId other = AddNode(8);
  for (int i = 0; i < 3; ++i) AddVm(other, 1, {"g"});
  EXPECT_EQ(Plan().repair_moves, 3U);
}

TEST_F(RebalanceTest, KeepsPreferredRules) {
  DefineGroup("g", {.kind = GroupRuleKind::kApart, .required = false});
  for (int i = 0; i < 2; ++i) AddVm(AddNode(8), 1, {"g"});
  EXPECT_TRUE(Plan().moves.empty());
}

TEST_F(RebalanceTest, NeverSendsAVmBack) {
  const NodeId busy = AddNode(8);
  const NodeId idle = AddNode(8);
  for (int i = 0; i < 2; ++i) AddVm(busy, 4);
  EXPECT_EQ(Plan({.goal = kBalance}).after, 0);
  for (ResidentVm& vm : vms) vm.previous_node = idle;
  EXPECT_TRUE(Plan({.goal = kBalance}).moves.empty());
}

TEST_F(RebalanceTest, HandlesEmptyClustersBadInputCancellationAndTheWorkLimit) {
  for (const RebalanceGoal goal : {kConsolidate, kDefragment, kBalance}) {
    EXPECT_EQ(PlanRebalance(engine, vms, {.goal = goal}, kNeverCancelled)->after, 0);
  }
  for (int i = 0; i < 2; ++i) AddVm(AddNode(8), 1);
  EXPECT_TRUE(absl::IsInvalidArgument(
      PlanRebalance(engine, vms, {.large_vm = VmSpec{}}, kNeverCancelled).status()));
  EXPECT_TRUE(absl::IsCancelled(PlanRebalance(engine, vms, {}, [] { return true; }).status()));
  EXPECT_TRUE(Plan({.max_work = 1}).is_truncated);
  EXPECT_FALSE(Plan({.max_moves = UINT32_MAX}).is_truncated);
  EXPECT_TRUE(Plan({.max_moves = 0}).moves.empty());
}

// As a controller does, checks each step again when it starts.
void Execute(TestCluster& cluster, absl::Span<const Move> moves) {
  while (!moves.empty()) {
    const absl::Span<const Move> step = FirstStep(moves);
    std::vector<VmToMove> unit;
    for (const Move& move : step) unit.push_back({cluster.vms[move.vm], move.to});
    EXPECT_EQ(PlanRelocation(cluster.engine, unit).moves, step);
    cluster.Apply(step);
    moves.remove_prefix(step.size());
  }
}

TEST(RebalancePropertyTest, PlansAreValidDeterministicAndConverge) {
  size_t moves = 0;
  size_t repairs = 0;
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE(seed);
    RandomCluster random(seed);
    Scheduler scheduler;
    const uint32_t scale = seed % 20 == 0 ? 7 : 1;  // larger clusters share learned estimates
    random.Populate(scheduler, 12 * scale);
    for (uint32_t i = 0; i < 100 * scale; ++i) {
      random.Place(scheduler, random.Request()).IgnoreError();
      random.Change(scheduler);
    }
    TestCluster cluster(scheduler, random.vms());
    for (ResidentVm& vm : cluster.vms) vm.is_movable = random.Below(10) > 0;
    const RebalanceOptions options = {
        .goal = static_cast<RebalanceGoal>(seed % 3),
        .max_moves = scale * (2 + random.Below(10)),
        .large_vm = VmSpec{.resources = {4000, 8192}, .cells = random.Below(3)},
        .max_work = 2'000'000};
    EXPECT_EQ(PlanAndCheck(cluster, options).moves, PlanAndCheck(cluster, options).moves);
    for (int run = 0;; ++run) {
      ASSERT_LT(run, 50);
      const RebalancePlan plan = PlanAndCheck(cluster, options);
      if (plan.moves.empty()) break;
      const bool gains =
          options.goal == kBalance ? plan.after < plan.before : plan.after > plan.before;
      ASSERT_LE(plan.violations_after, plan.violations_before);
      ASSERT_TRUE(gains || plan.violations_after < plan.violations_before);
      Execute(cluster, plan.moves);
      moves += plan.moves.size();
      repairs += plan.repair_moves;
    }
  }
  EXPECT_GT(moves, 200U);
  EXPECT_GT(repairs, 10U);
}

}  // namespace

}  // namespace blixard::scheduler
