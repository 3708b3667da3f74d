// What a Scheduler does for a caller that omits a field, and how it lists its objects.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "scheduler/core/codec.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/core/vm_config.h"
#include "tests/scheduler/small_fleet.h"

namespace blixard::scheduler {
namespace {

using testing::ElementsAre;
using testing::Field;
using testing::IsEmpty;

class CordonDefaultTest : public SmallFleetTest {
 protected:
  const NodeSpec spec_ = {.name = "a", .capacity = Size(8, 16)};
  const NodeId node_ = Add(spec_);
};

TEST_F(CordonDefaultTest, AnUpdateChangesTheCordonOnlyIfItIsSet) {
  for (const auto update : {&Scheduler::UpdateNode, &Scheduler::ReconfigureNode}) {
    for (const bool cordoned : {true, false}) {
      NodeSpec stated = spec_;
      stated.cordoned = cordoned;
      ASSERT_EQ((scheduler_.*update)(stated), absl::OkStatus());
      EXPECT_EQ(fleet_.is_cordoned(node_), cordoned);
      ASSERT_EQ((scheduler_.*update)(spec_), absl::OkStatus());
      EXPECT_EQ(fleet_.is_cordoned(node_), cordoned);
      EXPECT_EQ(scheduler_.Place({.vm = {Size(1)}}).ok(), !cordoned);
    }
  }
}

TEST_F(CordonDefaultTest, ADecodedOrReadSpecLiftsACordon) {
  const NodeSpec read = fleet_.spec(node_);
  std::string bytes;
  ASSERT_EQ(Encode(spec_, bytes), absl::OkStatus());
  absl::string_view in = bytes;
  NodeSpec decoded;
  ASSERT_EQ(Decode(in, decoded), absl::OkStatus());
  for (const NodeSpec& spec : {read, decoded}) {
    EXPECT_TRUE(spec == spec_);
    scheduler_.SetCordoned(node_, true);
    ASSERT_EQ(scheduler_.UpdateNode(spec), absl::OkStatus());
    EXPECT_FALSE(fleet_.is_cordoned(node_));
  }
}

TEST(SettableFlagTest, CombinesLikeABool) {
  SettableFlag flag;
  EXPECT_FALSE(flag || flag.is_set());
  EXPECT_TRUE((flag |= false).is_set());
  EXPECT_TRUE(flag |= true);
  EXPECT_TRUE(flag &= true);
  EXPECT_FALSE(flag &= false);
}

class CpuDefaultTest : public SmallFleetTest {
 protected:
  NodeId AddWithCpu(const std::string& name, const std::vector<std::string>& features) {
    const NodeId node = Add({.name = name, .capacity = Size(16, 64)});
    EXPECT_EQ(scheduler_.SetCpuFeatures(node, features), absl::OkStatus());
    return node;
  }
  std::vector<std::string> FeaturesOf(const PlacedVm& vm) {
    Scheduler::VmRecord record;
    EXPECT_EQ(scheduler_.GetRecord(vm, record), absl::OkStatus());
    return record.options.cpu_features;
  }
  void MoveAll(const std::vector<Move>& plan) {
    ASSERT_EQ(scheduler_.BeginMoves(plan).status(), absl::OkStatus());
    for (const Move& move : scheduler_.ListMoves())
      ASSERT_EQ(scheduler_.ConfirmMove(move).status(), absl::OkStatus());
  }

  const std::vector<std::string> new_cpu_ = {"avx2", "avx512f"};
  const std::vector<std::string> old_cpu_ = {"avx2"};
  const NodeId new_ = AddWithCpu("new", new_cpu_);
  const NodeId old_ = AddWithCpu("old", old_cpu_);
  const PlaceRequest on_new_ = {.vm = {Size(1)}, .node = "new"};
};

TEST_F(CpuDefaultTest, EveryKindOfPlacementTakesTheNodesFeatures) {
  VmConfig config;
  config.resources = Size(1);
  config.node = "new";
  for (const PlacedVm& vm :
       {scheduler_.Place(on_new_).value(), scheduler_.PlaceConfig(config).value(), Adopt(on_new_),
        scheduler_.PlaceMany({on_new_}).value().at(0).value(),
        scheduler_.Preempt({on_new_}, 1).value().placed.at(0)}) {
    EXPECT_EQ(FeaturesOf(vm), new_cpu_);
  }
}

TEST_F(CpuDefaultTest, AGuestMigratesToAnOlderCpuOnlyWithStatedFeatures) {
  const PlacedVm vm = scheduler_.Place(on_new_).value();
  EXPECT_THAT(scheduler_.PlanDrain(new_).value().moves, IsEmpty());
  ASSERT_EQ(scheduler_.SetOptions(vm, {.cpu_features = old_cpu_}), absl::OkStatus());
  EXPECT_EQ(scheduler_.PlanDrain(new_).value().moves.size(), 1);
}

TEST_F(CpuDefaultTest, ARunningGuestKeepsItsFeatures) {
  const PlacedVm vm = scheduler_.Place({.vm = {Size(1)}, .node = "old"}).value();
  ASSERT_EQ(scheduler_.SetOptions(vm, {.priority = 1}), absl::OkStatus());
  EXPECT_EQ(FeaturesOf(vm), old_cpu_);
  ASSERT_EQ(scheduler_.SetCpuFeatures(old_, {"aes"}), absl::OkStatus());
  MoveAll(scheduler_.PlanMigration(vm, new_).value());
  EXPECT_EQ(FeaturesOf(vm), old_cpu_);
}

TEST_F(CpuDefaultTest, ARestartTakesTheTargetsFeatures) {
  const PlacedVm vm = scheduler_.Place(on_new_).value();
  MoveAll(scheduler_.PlanDrain(new_, EvictionStrategy::kRestart).value().moves);
  EXPECT_EQ(FeaturesOf(vm), old_cpu_);
  ASSERT_EQ(scheduler_.SetUnavailable(old_, true), absl::OkStatus());
  MoveAll(scheduler_.PlanRecovery({old_}).value().moves);
  EXPECT_EQ(FeaturesOf(vm), new_cpu_);
}

TEST_F(CpuDefaultTest, AStartTakesTheNodesFeaturesUnlessSomeAreStated) {
  const PlacedVm vm = scheduler_.Place({.vm = {Size(1)}, .node = "old"}).value();
  ASSERT_EQ(scheduler_.SetOptions(vm, {.is_stopped = true}), absl::OkStatus());
  MoveAll(scheduler_.PlanMigration(vm, new_).value());
  ASSERT_EQ(scheduler_.SetOptions(vm, {}), absl::OkStatus());
  EXPECT_EQ(FeaturesOf(vm), new_cpu_);
  ASSERT_EQ(scheduler_.SetOptions(vm, {.is_stopped = true}), absl::OkStatus());
  ASSERT_EQ(scheduler_.SetOptions(vm, {.cpu_features = old_cpu_}), absl::OkStatus());
  EXPECT_EQ(FeaturesOf(vm), old_cpu_);
}

TEST_F(CpuDefaultTest, AStartWithTheOptionsOfItsRecordTakesTheNodesFeatures) {
  const PlacedVm vm = scheduler_.Place({.vm = {Size(1)}, .node = "old"}).value();
  ASSERT_EQ(scheduler_.SetOptions(vm, {.is_stopped = true}), absl::OkStatus());
  MoveAll(scheduler_.PlanMigration(vm, new_).value());
  ASSERT_EQ(scheduler_.SetOptions(vm, {.cpu_features = FeaturesOf(vm)}), absl::OkStatus());
  EXPECT_EQ(FeaturesOf(vm), new_cpu_);
}

TEST_F(CpuDefaultTest, RestoreAndLoadAddNoFeatures) {
  EXPECT_THAT(FeaturesOf(scheduler_.Restore({.request = on_new_}).value()), IsEmpty());
  std::string save;
  ASSERT_EQ(Encode(scheduler_, save), absl::OkStatus());
  absl::string_view in = save;
  ASSERT_EQ(Decode(in, scheduler_), absl::OkStatus());
  EXPECT_THAT(FeaturesOf(scheduler_.ListVms().at(0)), IsEmpty());
}

using QuotaDefaultTest = SmallFleetTest;

TEST_F(QuotaDefaultTest, AssigningOneAmountLeavesTheOthersUnlimited) {
  Add({.name = "a", .capacity = Size(16, 64)});
  TenantQuota quota;
  quota.amounts.vcpu_milli = 4000;
  ASSERT_EQ(scheduler_.SetQuota("t", quota), absl::OkStatus());
  EXPECT_EQ(Count({.vm = {Size(2, 16)}, .tenant = "t"}), 2);
}

class ListingTest : public SmallFleetTest {
 protected:
  PlacedVm PlaceOnB(uint64_t id, const Scheduler::VmOptions& options = {}) {
    const PlacedVm vm = scheduler_.Place({.vm = {Size(2)}, .node = "b", .id = id}).value();
    EXPECT_EQ(scheduler_.SetOptions(vm, options), absl::OkStatus());
    return vm;
  }
  static auto HasId(uint64_t id) { return Field(&PlacedVm::id, id); }

  const NodeId b_ = Add({.name = "b", .capacity = Size(16, 64)});
  const NodeId c_ = Add({.name = "c", .capacity = Size(16, 64)});
  const NodeId a_ = Add({.name = "a", .capacity = Size(16, 64)});
};

TEST_F(ListingTest, ListsOnlyWhatExists) {
  ASSERT_EQ(scheduler_.RemoveNode(c_), absl::OkStatus());
  EXPECT_THAT(scheduler_.ListNodes(), ElementsAre(a_, b_));
  for (const uint64_t id : {1, 2, 3, 4})
    ASSERT_TRUE(scheduler_.BeginMoves(scheduler_.PlanMigration(PlaceOnB(id)).value()).ok());
  scheduler_.Remove(scheduler_.FindById(2).value());
  ASSERT_TRUE(scheduler_.ConfirmMove(scheduler_.ListMoves().at(1)).ok());
  EXPECT_THAT(scheduler_.ListVms(), ElementsAre(HasId(1), HasId(3), HasId(4)));
  EXPECT_THAT(scheduler_.ListMoves(),
              ElementsAre(Field(&Move::handle, HasId(1)), Field(&Move::handle, HasId(4))));
}

TEST_F(ListingTest, PlansHaveHandlesBesideTheirSlots) {
  PlaceOnB(1, {.eviction = EvictionStrategy::kStop});
  PlaceOnB(2);
  const PlacedVm local =
      Adopt({.vm = {.resources = Size(1), .local_disks = true}, .node = "b", .id = 3});
  const auto left = ElementsAre(Field(&BlockedVm::handle, HasId(local.id)));
  const DrainPlan drain = scheduler_.PlanDrain(b_).value();
  EXPECT_THAT(drain.stop_handles, ElementsAre(HasId(1)));
  EXPECT_THAT(drain.moves, ElementsAre(Field(&Move::handle, HasId(2))));
  EXPECT_THAT(drain.blocked, left);
  EXPECT_THAT(scheduler_.PlanRecovery({b_}).value().left_over, left);
  EXPECT_THAT(scheduler_.PlanFailover(""), testing::Contains(Field(&DomainLoss::left_over, left)));
}

TEST_F(ListingTest, AStopsHandleDoesNotNameTheNextVmInItsSlot) {
  const PlacedVm vm = PlaceOnB(1, {.eviction = EvictionStrategy::kStop});
  const DrainPlan plan = scheduler_.PlanDrain(b_).value();
  scheduler_.Remove(vm);
  const PlacedVm other = scheduler_.Place({.vm = {Size(2)}, .tenant = "other", .id = 2}).value();
  ASSERT_THAT(plan.stops, ElementsAre(other.slot));
  EXPECT_TRUE(
      absl::IsNotFound(scheduler_.SetOptions(plan.stop_handles.at(0), {.is_stopped = true})));
}

}  // namespace
}  // namespace blixard::scheduler
