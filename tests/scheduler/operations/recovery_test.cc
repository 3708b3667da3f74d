// Scheduler::SetUnavailable and PlanRecovery, in fleets described by hand.
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "gtest/gtest.h"
#include "scheduler/core/scheduler.h"
#include "tests/scheduler/small_fleet.h"

namespace blixard::scheduler {
namespace {

class RecoveryTest : public SmallFleetTest {
 protected:
  RecoveryPlan Lose(NodeId node) {
    EXPECT_EQ(scheduler_.SetUnavailable(node, true), absl::OkStatus());
    return scheduler_.PlanRecovery({node}).value();
  }
  void Run(absl::Span<const Move> plan) {
    for (; !plan.empty(); plan.remove_prefix(FirstStep(plan).size())) {
      const auto step = scheduler_.BeginMoves(FirstStep(plan));
      ASSERT_EQ(step.status(), absl::OkStatus());
      for (const Move& move : *step) ASSERT_TRUE(scheduler_.ConfirmMove(move).ok());
    }
  }
  PlacedVm AdoptOn(const std::string& node, uint32_t vcpus = 2) {
    return Adopt({.vm = {Size(vcpus)}, .node = node});
  }
};

TEST_F(RecoveryTest, UsesTheReserveThatPlacementSpares) {
  for (int i = 0; i < 4; ++i) AddInZone(absl::StrCat("h", i), "z");
  ASSERT_TRUE(scheduler_.SetFailoverReserve(25).ok());
  while (scheduler_.Place({.vm = {Size(2)}}).ok()) continue;
  const NodeId dead = fleet_.Find("h0");
  ASSERT_TRUE(scheduler_.PlanFailover("").at(0).is_absorbed());

  const RecoveryPlan plan = Lose(dead);
  EXPECT_TRUE(absl::IsResourceExhausted(scheduler_.Place({.vm = {Size(2)}}).status()));
  EXPECT_EQ(plan.moves.size(), 8U);
  EXPECT_TRUE(plan.left_over.empty());
  Run(plan.moves);
  EXPECT_TRUE(scheduler_.VmsOn(dead).empty());
}

TEST_F(RecoveryTest, RestartsRunningVmsWhateverTheirEvictionStrategy) {
  const NodeId dead = AddInZone("a", "z");
  AddInZone("b", "z");
  const PlacedVm running = AdoptOn("a");
  const PlacedVm stopped = AdoptOn("a");
  const PlacedVm pinned = AdoptOn("a");
  ASSERT_TRUE(
      scheduler_
          .SetOptions(running, {.eviction = EvictionStrategy::kStop, .can_migrate_live = false})
          .ok());
  ASSERT_TRUE(scheduler_.SetOptions(stopped, {.is_stopped = true}).ok());
  ASSERT_TRUE(scheduler_.SetOptions(pinned, {.is_pinned = true}).ok());

  const RecoveryPlan plan = Lose(dead);
  ASSERT_EQ(plan.moves.size(), 2U);
  EXPECT_EQ(plan.moves[0].vm, running.slot);
  EXPECT_TRUE(plan.moves[0].restarts);
  EXPECT_FALSE(plan.moves[1].restarts);
  ASSERT_EQ(plan.left_over.size(), 1U);
  EXPECT_EQ(plan.left_over[0].vm, pinned.slot);
  Run(plan.moves);
  EXPECT_EQ(scheduler_.VmsOn(dead).size(), 1U);
}

TEST_F(RecoveryTest, ListsTheMovesFromAndToTheLostNodes) {
  const NodeId a = AddInZone("a", "z");
  const NodeId b = AddInZone("b", "z");
  const NodeId c = AddInZone("c", "z");
  const std::vector<Move> moves =
      scheduler_.BeginMoves(scheduler_.PlanMigration(AdoptOn("a"), b).value()).value();
  EXPECT_EQ(scheduler_.PlanRecovery({b})->interrupted, moves);
  EXPECT_EQ(scheduler_.PlanRecovery({a, b, a})->interrupted, moves);
  EXPECT_TRUE(scheduler_.PlanRecovery({c})->interrupted.empty());

  const RecoveryPlan first = Lose(a);
  EXPECT_TRUE(first.moves.empty());
  ASSERT_TRUE(scheduler_.AbortMove(first.interrupted.at(0)).ok());
  const RecoveryPlan second = Lose(a);
  EXPECT_EQ(second.moves.size(), 1U);
  EXPECT_TRUE(second.interrupted.empty());
}

TEST_F(RecoveryTest, UnavailableNodeGetsNoVmsUntilTheMarkIsCleared) {
  const NodeSpec spec = {.name = "a", .capacity = Size(8, 8)};
  const NodeId node = Add(spec);
  ASSERT_TRUE(scheduler_.SetUnavailable(node, true).ok());
  ASSERT_TRUE(scheduler_.UpdateNode(spec).ok());
  ASSERT_TRUE(scheduler_.ReconfigureNode(spec).ok());
  EXPECT_EQ(Count({.vm = {Size(8)}}), 0U);
  ASSERT_TRUE(scheduler_.SetUnavailable(node, false).ok());
  EXPECT_EQ(Count({.vm = {Size(8)}}), 1U);
}

TEST_F(RecoveryTest, RefusesUnknownNodes) {
  EXPECT_TRUE(absl::IsNotFound(scheduler_.SetUnavailable(NodeId{9}, true)));
  EXPECT_TRUE(absl::IsNotFound(scheduler_.PlanRecovery({NodeId{9}}).status()));
  EXPECT_TRUE(scheduler_.PlanRecovery({})->moves.empty());
}

TEST_F(RecoveryTest, RefusesAStepThatHasComeToBreakAntiAffinity) {
  const NodeId dead = AddInZone("a", "z");
  AddInZone("b", "z");
  DefineGroup({{.kind = GroupRuleKind::kApart}});
  Adopt(Member(2, "a"));
  const RecoveryPlan plan = Lose(dead);
  const PlacedVm rival = Adopt(Member(2, "b"));
  EXPECT_TRUE(absl::IsResourceExhausted(scheduler_.BeginMoves(plan.moves).status()));
  scheduler_.Remove(rival);
  EXPECT_TRUE(scheduler_.BeginMoves(plan.moves).ok());
}

TEST_F(RecoveryTest, RefusesAStepThatHasComeToBreakAffinity) {
  const NodeId dead = AddInZone("a", "z");
  AddInZone("b", "z");
  DefineGroup({{.kind = GroupRuleKind::kTogether}});
  Adopt(Member(2, "a"));
  const RecoveryPlan plan = Lose(dead);
  AddInZone("c", "z");
  const PlacedVm partner = Adopt(Member(2, "c"));
  EXPECT_TRUE(absl::IsResourceExhausted(scheduler_.BeginMoves(plan.moves).status()));
  scheduler_.Remove(partner);
  EXPECT_TRUE(scheduler_.BeginMoves(plan.moves).ok());
}

TEST_F(RecoveryTest, StoppedMemberDoesNotFollowALeftOverOneAwayFromItsGroup) {
  const NodeId dead = AddInZone("dead", "old");
  AddInZone("small", "old", 1);
  AddInZone("other", "new", 4);
  DefineGroup({{.kind = GroupRuleKind::kTogether, .key = "zone"}});
  Adopt(Member(8, "dead"));
  const PlacedVm fitting = Adopt(Member(4, "dead"));
  ASSERT_TRUE(scheduler_.SetOptions(Adopt(Member(1, "dead")), {.is_stopped = true}).ok());

  const RecoveryPlan plan = Lose(dead);
  ASSERT_EQ(plan.moves.size(), 1U);
  EXPECT_EQ(plan.moves[0].vm, fitting.slot);
  EXPECT_EQ(plan.left_over.size(), 2U);
}

TEST_F(RecoveryTest, SecondPlanLeavesTheRestartsOfTheFirstAlone) {
  const NodeId dead = AddInZone("a", "z");
  const NodeId target = AddInZone("b", "z");
  AdoptOn("a");
  ASSERT_TRUE(scheduler_.SetOptions(AdoptOn("a"), {.is_stopped = true}).ok());
  const RecoveryPlan first = Lose(dead);
  for (const Move& move : first.moves) ASSERT_TRUE(scheduler_.BeginMoves({move}).ok());

  const RecoveryPlan second = Lose(dead);
  EXPECT_TRUE(second.moves.empty() && second.interrupted.empty() && second.left_over.empty());
  EXPECT_EQ(Lose(target).interrupted, first.moves);
  EXPECT_EQ(Lose(dead).interrupted, first.moves);
}

TEST_F(RecoveryTest, SecondPlanKeepsAGroupWithItsRestartingMember) {
  const NodeId dead = AddInZone("dead", "old");
  AddInZone("small", "old", 2);
  AddInZone("other", "new", 4);
  DefineGroup({{.kind = GroupRuleKind::kTogether, .key = "zone"}});
  Adopt(Member(4, "dead"));
  Adopt(Member(2, "dead"));
  ASSERT_EQ(scheduler_.BeginMoves(Lose(dead).moves).value().size(), 1U);

  EXPECT_TRUE(Lose(dead).moves.empty());
  const NodeId added = AddInZone("added", "new", 2);
  const RecoveryPlan plan = Lose(dead);
  ASSERT_EQ(plan.moves.size(), 1U);
  EXPECT_EQ(plan.moves[0].to.node, added);
  EXPECT_EQ(scheduler_.BeginMoves(plan.moves).status(), absl::OkStatus());
}

TEST_F(RecoveryTest, NoGuestMigratesLiveFromADeadHost) {
  const NodeId dead = AddInZone("a", "z");
  AddInZone("b", "z");
  const PlacedVm vm = AdoptOn("a");
  AdoptOn("b");
  const std::vector<Move> planned_before = scheduler_.PlanMigration(vm).value();
  ASSERT_TRUE(scheduler_.SetUnavailable(dead, true).ok());

  EXPECT_FALSE(scheduler_.BeginMoves(planned_before).ok());
  EXPECT_TRUE(scheduler_.PlanDrain(dead)->moves.empty());
  EXPECT_TRUE(scheduler_.PlanRebalance({})->moves.empty());
}

// In each case, either lost VM fits alone, so only their interaction leaves one over.
class FailoverOfTwoVmsTest : public RecoveryTest {
 protected:
  size_t CountLeftOver() { return scheduler_.PlanFailover("").at(0).left_over.size(); }
};

TEST_F(FailoverOfTwoVmsTest, CountsTheCapacityThatTheFirstTakes) {
  AddInZone("a", "z");
  AddInZone("b", "z", 7);
  AdoptOn("a", 4);
  AdoptOn("a", 4);
  EXPECT_EQ(CountLeftOver(), 1U);
  AddInZone("c", "z", 4);
  EXPECT_EQ(CountLeftOver(), 0U);
}

TEST_F(FailoverOfTwoVmsTest, CountsTheGpuThatTheFirstTakes) {
  Add({.name = "a", .capacity = Size(16, 64), .devices = {{"T4", 2}}});
  Add({.name = "b", .capacity = Size(16, 64), .devices = {{"T4", 1}}});
  for (int i = 0; i < 2; ++i)
    Adopt({.vm = {.resources = Size(1), .devices = {.count = 1}}, .node = "a"});
  EXPECT_EQ(CountLeftOver(), 1U);
  Add({.name = "c", .capacity = Size(16, 64), .devices = {{"T4", 1}}});
  EXPECT_EQ(CountLeftOver(), 0U);
}

TEST_F(FailoverOfTwoVmsTest, CountsTheZoneThatTheFirstTakes) {
  AddInZone("a", "z");
  for (const char* name : {"b", "c", "d"}) AddInZone(name, "y");
  DefineGroup({{.kind = GroupRuleKind::kApart, .key = "zone"}});
  for (int i = 0; i < 2; ++i) Adopt(Member(1, "a"));
  EXPECT_EQ(CountLeftOver(), 1U);
  AddInZone("e", "x");
  EXPECT_EQ(CountLeftOver(), 0U);
}

TEST_F(FailoverOfTwoVmsTest, CountsTheNodeThatAPluginThenRejects) {
  AddInZone("a", "z");
  AddInZone("b", "z");
  for (int i = 0; i < 2; ++i) AdoptOn("a");
  const auto is_empty = [](const PluginRequest&, const PluginNode& node) {
    return node.fleet().view(node.id()).used.vcpu_milli == 0;
  };
  ASSERT_TRUE(scheduler_.AddPlugin({.name = "one-vm", .filter = is_empty}).ok());
  EXPECT_EQ(CountLeftOver(), 1U);
  AddInZone("c", "z");
  EXPECT_EQ(CountLeftOver(), 0U);
}

}  // namespace
}  // namespace blixard::scheduler
