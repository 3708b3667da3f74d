// Stale handles, copies, caller IDs and preemption plans.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <vector>

#include "scheduler/core/scheduler.h"
#include "tests/scheduler/random_cluster.h"
#include "tests/scheduler/small_fleet.h"

namespace blixard::scheduler {
namespace {

class HandlesTest : public SmallFleetTest {
 protected:
  PlacedVm Place(uint32_t vcpus, uint64_t id = 0) {
    return scheduler_.Place({.vm = {Size(vcpus)}, .id = id}).value();
  }
  uint32_t UsedVcpus(NodeId node) const {
    return static_cast<uint32_t>(fleet_.view(node).used.vcpu_milli / 1000);
  }
  PlacedVm PlacePreemptible(uint32_t vcpus, uint64_t id) {
    const PlacedVm vm = Place(vcpus, id);
    EXPECT_TRUE(scheduler_.SetOptions(vm, {.priority = -1, .is_preemptible = true}).ok());
    return vm;
  }

  const NodeId a_ = Add({.name = "a", .capacity = Size(16, 64)});
};

TEST_F(HandlesTest, RepeatedRemoveChangesNothing) {
  const PlacedVm first = Place(8);
  EXPECT_TRUE(scheduler_.TryRemove(first).ok());
  EXPECT_TRUE(absl::IsNotFound(scheduler_.TryRemove(first))) << "its slot is free";
  Place(8);
  Place(8);
  scheduler_.Remove(first);
  EXPECT_EQ(UsedVcpus(a_), 16U);
  EXPECT_TRUE(absl::IsResourceExhausted(scheduler_.Place({.vm = {Size(8)}}).status()));
}

TEST_F(HandlesTest, EveryMethodReportsAStaleOrForgedHandle) {
  Add({.name = "b", .capacity = Size(16, 64)});
  const PlacedVm removed = Place(2);
  scheduler_.Remove(removed);
  const PlacedVm successor = Place(4);
  ASSERT_EQ(successor.slot, removed.slot);
  for (PlacedVm vm : {removed, PlacedVm{}, PlacedVm{.slot = 1'000'000, .generation = 1}}) {
    EXPECT_TRUE(absl::IsNotFound(scheduler_.TryRemove(vm)));
    EXPECT_TRUE(absl::IsNotFound(scheduler_.Change(vm, {Size(1)})));
    EXPECT_TRUE(absl::IsNotFound(scheduler_.Update(vm, {Size(1)}, {})));
    EXPECT_TRUE(absl::IsNotFound(scheduler_.SetOptions(vm, {.is_pinned = true})));
    EXPECT_TRUE(absl::IsNotFound(scheduler_.PlanMigration(vm).status()));
  }
  EXPECT_EQ(UsedVcpus(successor.node()), 4U);
  EXPECT_TRUE(scheduler_.PlanMigration(successor).ok());
}

TEST_F(HandlesTest, AmountsComeFromTheSchedulersRecord) {
  const PlacedVm original = Place(2);
  PlacedVm copy = original;
  ASSERT_TRUE(scheduler_.Change(copy, {Size(10)}).ok());
  EXPECT_EQ(scheduler_.spec(original).resources, Size(10));
  scheduler_.Remove(original);
  EXPECT_EQ(UsedVcpus(a_), 0U);
}

TEST_F(HandlesTest, PlanOfARemovedVmDoesNotMoveItsSuccessor) {
  const PlacedVm vm = Place(2);
  const NodeId b = Add({.name = "b", .capacity = Size(16, 64)});
  const std::vector<Move> plan = scheduler_.PlanMigration(vm).value();
  scheduler_.Remove(vm);
  const PlacedVm successor = scheduler_.Place({.vm = {Size(2)}, .node = "a"}).value();
  ASSERT_EQ(successor.slot, vm.slot);
  EXPECT_TRUE(absl::IsNotFound(scheduler_.BeginMoves(plan).status()));
  ASSERT_TRUE(scheduler_.BeginMoves(scheduler_.PlanMigration(successor).value()).ok());
  EXPECT_TRUE(absl::IsNotFound(scheduler_.ConfirmMove(plan[0]).status()));
  EXPECT_TRUE(absl::IsNotFound(scheduler_.AbortMove(plan[0])));
  EXPECT_EQ(UsedVcpus(a_), 2U);
  EXPECT_EQ(UsedVcpus(b), 2U);
}

TEST_F(HandlesTest, FindsVmsByTheCallersIdAndBySlot) {
  const PlacedVm vm = Place(2, 77);
  EXPECT_EQ(scheduler_.FindById(77).value().generation, vm.generation);
  EXPECT_EQ(scheduler_.FindBySlot(vm.slot).value().id, 77U);
  EXPECT_TRUE(absl::IsAlreadyExists(scheduler_.Place({.vm = {Size(1)}, .id = 77}).status()));
  EXPECT_TRUE(
      absl::IsAlreadyExists(scheduler_.Adopt({.vm = {Size(1)}, .node = "a", .id = 77}).status()));
  const std::vector<PlaceRequest> twins(2, {.vm = {Size(1)}, .id = 78});
  EXPECT_FALSE(scheduler_.PlaceMany(twins, 2).ok());
  EXPECT_EQ(UsedVcpus(a_), 2U);
  scheduler_.Remove(vm);
  EXPECT_FALSE(scheduler_.FindById(77).has_value());
  EXPECT_FALSE(scheduler_.FindBySlot(vm.slot).has_value());
  EXPECT_FALSE(scheduler_.FindBySlot(UINT64_MAX).has_value());
  EXPECT_EQ(Place(1, 77).id, 77U);
}

TEST_F(HandlesTest, PreemptionPlanChangesNothingAndPredictsPreempt) {
  PlacePreemptible(4, 1);
  const PlacedVm victim = PlacePreemptible(12, 2);
  const std::vector<PlaceRequest> gang = {{.vm = {Size(10)}}};
  const Scheduler::PreemptionPlan plan = scheduler_.PlanPreemption(gang, 5).value();
  EXPECT_THAT(plan.victims, testing::ElementsAre(testing::Field(&PlacedVm::id, 2U)));
  EXPECT_EQ(UsedVcpus(a_), 16U);
  EXPECT_TRUE(absl::IsResourceExhausted(scheduler_.PlanPreemption(gang, -1).status()));

  const Scheduler::Preempted done = scheduler_.Preempt(gang, 5).value();
  EXPECT_THAT(done.victims, testing::ElementsAre(testing::Field(&PlacedVm::id, 2U)));
  EXPECT_EQ(done.placed.at(0).holding, plan.holdings.at(0));
  EXPECT_TRUE(absl::IsNotFound(scheduler_.TryRemove(victim)));
  EXPECT_EQ(UsedVcpus(a_), 14U);
}

TEST_F(HandlesTest, CopyAnswersWhatIfWithoutTouchingTheOriginal) {
  const PlacedVm vm = Place(16, 9);
  Scheduler copy = scheduler_;
  ASSERT_TRUE(copy.AddNode({.name = "b", .capacity = Size(16, 64)}).ok());
  const DrainPlan plan = copy.PlanDrain(a_).value();
  ASSERT_EQ(plan.moves.size(), 1U);
  EXPECT_EQ(copy.FindBySlot(plan.moves[0].vm).value().id, 9U);
  EXPECT_EQ(scheduler_.PlanDrain(a_).value().blocked.size(), 1U);
  EXPECT_TRUE(copy.TryRemove(vm).ok());
  EXPECT_EQ(UsedVcpus(a_), 16U);
  copy = scheduler_;
  EXPECT_TRUE(copy.FindById(9).has_value());
}

TEST_F(HandlesTest, LaterHandlesAreStaleInCopies) {
  const Scheduler saved = scheduler_;
  Scheduler copy = scheduler_;
  const PlacedVm of_copy = copy.Place({.vm = {Size(2)}}).value();
  const PlacedVm undone = Place(2);
  scheduler_ = saved;
  Place(2);
  EXPECT_TRUE(absl::IsNotFound(scheduler_.TryRemove(of_copy)));
  EXPECT_TRUE(absl::IsNotFound(scheduler_.TryRemove(undone)));
  EXPECT_EQ(UsedVcpus(a_), 2U);
}

TEST_F(HandlesTest, HandlesAndMovesNameNoOtherVmOfARebuiltScheduler) {
  struct Case {
    const char* name;
    PlaceRequest old_vm, new_vm;  // each is the first of its scheduler
  };
  const std::vector<Case> cases = {
      {"other ID",
       {.vm = {Size(2)}, .node = "a", .id = 1},
       {.vm = {Size(2)}, .node = "a", .id = 2}},
      {"other node", {.vm = {Size(2)}, .node = "a"}, {.vm = {Size(2)}, .node = "b"}},
      {"other size", {.vm = {Size(2)}, .node = "a"}, {.vm = {Size(4)}, .node = "a"}}};
  for (const Case& c : cases) {
    SCOPED_TRACE(c.name);
    Scheduler before;
    Scheduler after;
    for (const char* name : {"a", "b"}) {
      const NodeSpec node = {.name = name, .capacity = Size(16, 64)};
      ASSERT_TRUE(before.AddNode(node).ok() && after.AddNode(node).ok());
    }
    PlacedVm old = before.Place(c.old_vm).value();
    const std::vector<Move> plan = before.PlanMigration(old).value();
    const PlacedVm other = after.Adopt(c.new_vm).value();
    ASSERT_EQ(other.slot, old.slot);
    EXPECT_TRUE(absl::IsNotFound(after.BeginMoves(plan).status()));
    ASSERT_TRUE(after.BeginMoves(after.PlanMigration(other).value()).ok());
    EXPECT_TRUE(absl::IsNotFound(after.ConfirmMove(plan[0]).status()));
    EXPECT_TRUE(absl::IsNotFound(after.AbortMove(plan[0])));
    EXPECT_TRUE(absl::IsNotFound(after.Change(old, {Size(1)})));
    EXPECT_TRUE(absl::IsNotFound(after.TryRemove(old)));
    EXPECT_TRUE(after.TryRemove(other).ok());
  }
}

TEST_F(HandlesTest, HandlesAndMovesWithoutAGenerationAreStale) {
  const PlacedVm vm = Place(2, 7);
  Add({.name = "b", .capacity = Size(16, 64)});
  Move move = scheduler_.PlanMigration(vm).value().at(0);
  PlacedVm rebuilt = vm;
  rebuilt.generation = move.generation = 0;
  EXPECT_TRUE(absl::IsNotFound(scheduler_.TryRemove(rebuilt)));
  EXPECT_TRUE(absl::IsNotFound(scheduler_.BeginMoves({move}).status()));
  move.generation = vm.generation;
  EXPECT_TRUE(scheduler_.BeginMoves({move}).ok());
}

TEST_F(HandlesTest, SpecOfAHandleOfAnotherSchedulerIsEmpty) {
  EXPECT_TRUE(Scheduler().spec(Place(2)) == VmSpec{});
}

TEST_F(HandlesTest, EveryMethodToleratesANodeThatIsGone) {
  const PlacedVm vm = Place(2);
  const NodeId removed = Add({.name = "b", .capacity = Size(16, 64)});
  ASSERT_TRUE(scheduler_.RemoveNode(removed).ok());
  for (const NodeId node : {removed, NodeId{1000}, kNoNode}) {
    scheduler_.SetCordoned(node, true);
    EXPECT_TRUE(scheduler_.VmsOn(node).empty());
    EXPECT_TRUE(absl::IsNotFound(scheduler_.RemoveNode(node)));
    EXPECT_TRUE(absl::IsNotFound(scheduler_.SetCpuFeatures(node, {})));
    EXPECT_TRUE(absl::IsNotFound(scheduler_.PlanDrain(node).status()));
    EXPECT_TRUE(absl::IsNotFound(scheduler_.ExplainNode({.vm = {Size(1)}}, node).status()));
    EXPECT_TRUE(absl::IsNotFound(scheduler_.ScorePieces({.vm = {Size(1)}}, node).status()));
    EXPECT_FALSE(scheduler_.PlanMigration(vm, node).ok());
  }
  EXPECT_FALSE(fleet_.is_cordoned(Add({.name = "c", .capacity = Size(16, 64)})));
}

TEST(SchedulerCopyTest, DecidesLikeTheOriginalAndOutlivesIt) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(seed);
    RandomCluster random(seed);
    auto original = std::make_unique<Scheduler>();
    random.Populate(*original, 60);
    for (int i = 0; i < 500; ++i) random.Change(*original);
    Scheduler copy = *original;
    RandomCluster same = random;
    std::vector<NodeId> nodes;
    for (int i = 0; i < 300; ++i) {
      random.Change(*original);
      nodes.push_back(random.Place(*original, random.Request()).value_or(PlacedVm{}).node());
    }
    original.reset();
    for (const NodeId node : nodes) {
      same.Change(copy);
      ASSERT_EQ(same.Place(copy, same.Request()).value_or(PlacedVm{}).node(), node);
    }
  }
}

}  // namespace
}  // namespace blixard::scheduler
