#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "gtest/gtest.h"
#include "scheduler/core/scheduler.h"

namespace blixard::scheduler {
namespace {

struct SchedulerOperationsTest : testing::Test {
  static VmSpec Spec(uint32_t vcpus) { return {.resources = {vcpus * 1000, 1024}}; }
  NodeId AddNode(const char* name) {
    return scheduler.AddNode({.name = name, .capacity = {8000, 8192}}).value();
  }
  PlacedVm Place(uint32_t vcpus, const char* node, const std::vector<std::string>& groups = {}) {
    return scheduler.Place({.vm = Spec(vcpus), .groups = groups, .node = node}).value();
  }
  Move Begin(const PlacedVm& vm) {
    return scheduler.BeginMoves(scheduler.PlanMigration(vm).value()).value().at(0);
  }
  void Execute(absl::Span<const Move> plan) {
    while (!plan.empty()) {
      const std::vector<Move> step = scheduler.BeginMoves(FirstStep(plan)).value();
      for (const Move& move : step) EXPECT_TRUE(scheduler.ConfirmMove(move).ok());
      plan.remove_prefix(step.size());
    }
  }
  std::string UsedVcpus() const {
    return absl::StrCat(scheduler.fleet().view(a).used.vcpu_milli / 1000, " ",
                        scheduler.fleet().view(b).used.vcpu_milli / 1000);
  }

  Scheduler scheduler;
  const NodeId a = AddNode("a");
  const NodeId b = AddNode("b");
};

TEST_F(SchedulerOperationsTest, MoveHoldsBothEndsUntilItEnds) {
  PlacedVm vm = Place(4, "a");
  const Move move = Begin(vm);
  EXPECT_EQ(UsedVcpus(), "4 4");
  EXPECT_TRUE(absl::IsFailedPrecondition(scheduler.BeginMoves({move}).status()));
  EXPECT_TRUE(absl::IsFailedPrecondition(scheduler.Change(vm, Spec(2))));
  EXPECT_TRUE(scheduler.AbortMove(move).ok());
  EXPECT_EQ(UsedVcpus(), "4 0");
  EXPECT_FALSE(scheduler.ConfirmMove(move).ok());
  EXPECT_EQ(scheduler.ConfirmMove(Begin(vm)).value().node(), b);
  EXPECT_EQ(UsedVcpus(), "0 4");
  EXPECT_EQ(scheduler.VmsOn(b).size(), 1U);
  EXPECT_TRUE(absl::IsFailedPrecondition(scheduler.BeginMoves({move}).status()));
}

TEST_F(SchedulerOperationsTest, PooledDiskIsBookedOnceThroughAMove) {
  ASSERT_TRUE(
      scheduler.SetPool({.name = "san", .capacity = 1000, .is_default_storage = true}).ok());
  const auto used = [&] {
    return scheduler.fleet().pools().at(scheduler.fleet().pools().Find("san")).used;
  };
  const PlaceRequest request = {.vm = {.resources = {1000, 1024, 600}}};
  const PlacedVm vm = scheduler.Place(request).value();
  EXPECT_EQ(scheduler.spec(vm).storage_pool, "san");
  EXPECT_NE(scheduler.Place(request).status().message().find("pool \"san\""), std::string::npos);
  EXPECT_TRUE(scheduler.PlanFailover("").at(0).is_absorbed());
  const Move move = Begin(vm);
  EXPECT_EQ(used(), 600U);
  ASSERT_TRUE(scheduler.ConfirmMove(move).ok());
  EXPECT_EQ(used(), 600U);
  EXPECT_TRUE(absl::IsFailedPrecondition(scheduler.RemovePool("san")));
  scheduler.Remove(vm);
  EXPECT_TRUE(scheduler.RemovePool("san").ok());
}

TEST_F(SchedulerOperationsTest, LocalDisksMoveOnlyWhenTheCallerSaysSo) {
  const PlacedVm vm =
      scheduler.Place({.vm = {.resources = {1000, 1024}, .local_disks = true}, .node = "a"})
          .value();
  EXPECT_EQ(scheduler.PlanDrain(a, EvictionStrategy::kRestart)->blocked.size(), 1U);
  EXPECT_FALSE(scheduler.PlanFailover("").at(0).is_absorbed());
  EXPECT_TRUE(absl::IsFailedPrecondition(scheduler.PlanMigration(vm).status()));
  ASSERT_TRUE(scheduler.SetOptions(vm, {.disks_moved = true}).ok());
  ASSERT_TRUE(scheduler.ConfirmMove(Begin(vm)).ok());
  EXPECT_TRUE(absl::IsFailedPrecondition(scheduler.PlanMigration(vm).status()));
}

TEST_F(SchedulerOperationsTest, DrainStopsOnlyTheVmsThatAllowIt) {
  const PlacedVm stuck = Place(3, "a");
  ASSERT_TRUE(scheduler.SetOptions(stuck, {.can_migrate_live = false}).ok());
  ASSERT_TRUE(scheduler.SetOptions(Place(2, "a"), {.eviction = EvictionStrategy::kRestart}).ok());
  ASSERT_TRUE(scheduler.SetOptions(Place(1, "a"), {.eviction = EvictionStrategy::kStop}).ok());
  const DrainPlan plan = scheduler.PlanDrain(a).value();
  EXPECT_EQ(plan.blocked.size(), 1U);
  EXPECT_EQ(plan.stops.size(), 1U);
  EXPECT_TRUE(plan.moves.size() == 1 && plan.moves[0].restarts);
  EXPECT_EQ(scheduler.PlanDrain(a, EvictionStrategy::kStop)->stops.size(), 2U);
  EXPECT_TRUE(scheduler.PlanRebalance({.goal = RebalanceGoal::kBalance})->moves.empty());
  const DrainPlan restarts = scheduler.PlanDrain(a, EvictionStrategy::kRestart).value();
  Execute(restarts.moves);
  EXPECT_EQ(UsedVcpus(), "1 5");
}

TEST_F(SchedulerOperationsTest, OldHandlesStayValidAndRemovalFreesBothEnds) {
  PlacedVm vm = Place(4, "a");
  ASSERT_TRUE(scheduler.ConfirmMove(Begin(vm)).ok());
  ASSERT_TRUE(scheduler.Change(vm, Spec(2)).ok());
  EXPECT_EQ(UsedVcpus(), "0 2");
  ASSERT_TRUE(scheduler.ConfirmMove(Begin(vm)).ok());
  const Move move = Begin(vm);
  scheduler.Remove(vm);
  EXPECT_EQ(UsedVcpus(), "0 0");
  EXPECT_TRUE(absl::IsNotFound(scheduler.AbortMove(move)));
}

TEST_F(SchedulerOperationsTest, RejectsOutdatedAndMalformedSteps) {
  const PlacedVm vm = Place(4, "a");
  EXPECT_TRUE(absl::IsFailedPrecondition(scheduler.PlanMigration(vm, a).status()));
  EXPECT_TRUE(absl::IsNotFound(scheduler.PlanDrain(NodeId{9}).status()));
  const Move move = scheduler.PlanMigration(vm, b).value().at(0);
  EXPECT_TRUE(absl::IsInvalidArgument(scheduler.BeginMoves({move, move}).status()));
  Place(5, "b");
  EXPECT_EQ(scheduler.BeginMoves({move}).status().message(),
            "cannot move the VM in slot 0: insufficient vCPU");
}

TEST_F(SchedulerOperationsTest, DrainMovesTiedVmsAndNamesBlockers) {
  ASSERT_TRUE(scheduler.DefineGroup("g", {{.kind = GroupRuleKind::kTogether}}).ok());
  Place(3, "b");
  Place(2, "a", {"g"});
  EXPECT_EQ(scheduler.PlanMigration(Place(3, "a", {"g"})).value().size(), 2U);
  const PlacedVm last = Place(2, "a");
  const PlacedVm pinned = Place(1, "a");
  ASSERT_TRUE(scheduler.SetOptions(pinned, {.is_pinned = true}).ok());
  const DrainPlan plan = scheduler.PlanDrain(a).value();
  EXPECT_EQ(plan.blocked, (std::vector<BlockedVm>{{last.slot, Misfit::kVcpu}, {pinned.slot}}));
  EXPECT_EQ(scheduler.PlanFailover("").at(0).left_over, plan.blocked);
  Execute(plan.moves);
  EXPECT_EQ(UsedVcpus(), "3 8");
}

TEST_F(SchedulerOperationsTest, ArrivingVmBlocksADrainUntilItsMoveEnds) {
  const PlacedVm vm = Place(2, "a");
  const Move aborted = Begin(vm);
  scheduler.SetCordoned(b, true);
  const DrainPlan plan = scheduler.PlanDrain(b, EvictionStrategy::kStop).value();
  ASSERT_EQ(plan.blocked.size(), 1U);
  EXPECT_EQ(plan.blocked[0].vm, vm.slot);
  EXPECT_EQ(plan.blocked[0].message, "it is moving to this node");
  ASSERT_TRUE(scheduler.AbortMove(aborted).ok());
  EXPECT_TRUE(scheduler.PlanDrain(b)->blocked.empty());

  scheduler.SetCordoned(b, false);
  ASSERT_TRUE(scheduler.ConfirmMove(Begin(vm)).ok());
  EXPECT_TRUE(scheduler.PlanDrain(a)->blocked.empty());
  EXPECT_TRUE(scheduler.PlanDrain(b)->blocked.empty());
  EXPECT_EQ(scheduler.PlanDrain(b)->moves.size(), 1U);

  Begin(vm);
  EXPECT_EQ(scheduler.PlanDrain(a)->blocked.size(), 1U);
  scheduler.Remove(vm);
  EXPECT_TRUE(scheduler.PlanDrain(a)->blocked.empty());
}

TEST_F(SchedulerOperationsTest, Consolidates) {
  Place(1, "a");
  Place(4, "b");
  Execute(scheduler.PlanRebalance({}).value().moves);
  EXPECT_EQ(UsedVcpus(), "0 5");
}

TEST_F(SchedulerOperationsTest, PreemptionFollowsOptionsResizesAndMoves) {
  ASSERT_TRUE(scheduler.DefineGroup("g", {{.kind = GroupRuleKind::kApart}}).ok());
  Place(1, "a");
  PlacedVm vm = Place(4, "a", {"g"});
  const PlaceRequest request = {.vm = Spec(8)};
  ASSERT_TRUE(scheduler.SetOptions(vm, {.is_preemptible = true}).ok());
  const Move move = Begin(vm);
  EXPECT_FALSE(scheduler.Preempt({{.vm = Spec(7)}}, 1).ok());
  ASSERT_TRUE(scheduler.ConfirmMove(move).ok());
  ASSERT_TRUE(scheduler.Change(vm, Spec(2)).ok());
  EXPECT_FALSE(scheduler.Preempt({request}, 0).ok());
  EXPECT_FALSE(scheduler.Preempt({request}, 1, {{"g", 0}}).ok());
  EXPECT_TRUE(absl::IsNotFound(scheduler.Preempt({request}, 1, {{"typo", 0}}).status()));
  const Scheduler::Preempted result = scheduler.Preempt({request}, 1).value();
  EXPECT_EQ(result.victims.at(0).slot, vm.slot);
  EXPECT_EQ(UsedVcpus(), "1 8");
  scheduler.Remove(result.placed.at(0));
  EXPECT_EQ(Place(2, "b").slot, vm.slot);
  EXPECT_FALSE(scheduler.Preempt({request}, 1).ok());
}

}  // namespace

}  // namespace blixard::scheduler
