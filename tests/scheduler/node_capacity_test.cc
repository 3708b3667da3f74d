// What a node offers, and what happens when the node or one of its VMs changes.

#include <gtest/gtest.h>

#include <vector>

#include "absl/strings/str_cat.h"
#include "scheduler/core/scheduler_access.h"
#include "scheduler/state/transaction.h"
#include "tests/scheduler/small_fleet.h"

namespace blixard::scheduler {
namespace {

using NodeCapacityTest = SmallFleetTest;
using ResizeTest = SmallFleetTest;

TEST_F(NodeCapacityTest, OneVmNeverExceedsThePhysicalHostOrCell) {
  const NodeId a = Add({.name = "a",
                        .capacity = Size(24, 64, 10),
                        .overcommit = {4000, 1500, 2000},
                        .cells = {Cell(8, 32), Cell(16, 32)}});
  EXPECT_EQ(Count({.vm = {Size(24)}}), 4U);
  EXPECT_EQ(Count({.vm = {Size(25)}}), 0U);
  EXPECT_EQ(Reason({.vm = {Size(1, 65)}}, a), Misfit::kMemory);
  EXPECT_EQ(Reason({.vm = {Size(1, 1, 11)}}, a), Misfit::kDisk);
  EXPECT_EQ(Reason({.vm = {.resources = Size(1, 33), .cells = 1}}, a), Misfit::kCells);
  PlacedVm vm = scheduler_.Place({.vm = {.resources = Size(9), .cells = 1}}).value();
  EXPECT_EQ(vm.holding.cells, 0b10);
  EXPECT_FALSE(scheduler_.Change(vm, {.resources = Size(17), .cells = 1}).ok());
  EXPECT_FALSE(scheduler_.Change(vm, {Size(25)}).ok());
}

TEST_F(NodeCapacityTest, TheHostsReservationComesOutOfNodeAndCellsBeforeOvercommit) {
  const NodeSpec spec = {.name = "a",
                         .capacity = Size(16, 64),
                         .overcommit = {.vcpu = 2000},
                         .cells = {Cell(4, 32), Cell(12, 32)},
                         .reserved = Size(4, 8)};
  const NodeId a = Add(spec);
  EXPECT_EQ(fleet_.spec(a), spec);
  const NodeUsage usage = fleet_.ComputeUsage(a);
  EXPECT_EQ(usage.allocatable, Size(24, 56));
  EXPECT_EQ(usage.cells[0].allocatable, Cell(6, 28));
  EXPECT_EQ(Count({.vm = {Size(13)}}), 0U);
  EXPECT_EQ(Count({.vm = {.resources = Size(9), .cells = 1}}), 2U);
  EXPECT_EQ(Count({.vm = {.resources = Size(10), .cells = 1}}), 0U);
}

TEST_F(NodeCapacityTest, AnUnknownDiskIsCountedButNeitherLimitsNorScores) {
  NodeSpec spec = {.name = "a", .capacity = Size(8, 8), .disk_unknown = true};
  const NodeId a = Add(spec);
  Add({"diskless", Size(8, 8)});
  const auto scores = scheduler_.BestNodes({.vm = {Size(1)}}, 2).value();
  EXPECT_EQ(scores.at(0).score, scores.at(1).score);
  EXPECT_EQ(scheduler_.Place({.vm = {Size(1, 1, 740)}}).value().node(), a);
  EXPECT_EQ(fleet_.ComputeUsage(a).used.disk_gib, 740U);
  spec.disk_unknown = false;
  spec.capacity.disk_gib = 700;
  ASSERT_TRUE(scheduler_.UpdateNode(spec).ok());
  EXPECT_EQ(Count({.vm = {Size(1, 1, 1)}}), 0U);
  EXPECT_EQ(Count({.vm = {Size(1)}}), 15U);
}

TEST_F(NodeCapacityTest, AFailedGpuKeepsItsVmsAndGetsNoMore) {
  NodeSpec spec = {.name = "a", .capacity = Size(64, 64), .devices = {{"T4", 2}}};
  const NodeId a = Add(spec);
  const VmSpec half = {.resources = Size(1), .devices = {1, 500}};
  PlacedVm vm = Adopt({.vm = half, .node = "a", .devices = 0b10});
  spec.failed_devices = 0b10;
  ASSERT_TRUE(scheduler_.ReconfigureNode(spec).ok());
  EXPECT_EQ(Count({.vm = half}), 2U);
  EXPECT_TRUE(scheduler_.Change(vm, {.resources = Size(2), .devices = {1, 500}}).ok());
  EXPECT_EQ(fleet_.ComputeUsage(a).devices[1].used, 500U);
  scheduler_.Remove(vm);
  EXPECT_EQ(Count({.vm = half}), 2U);
  spec.failed_devices = 0;
  ASSERT_TRUE(scheduler_.ReconfigureNode(spec).ok());
  EXPECT_EQ(Count({.vm = half}), 4U);
}

TEST_F(NodeCapacityTest, ReconfiguringRefusesOnlyToRemoveWhatIsUsed) {
  const NodeSpec spec = {.name = "a",
                         .capacity = Size(16, 64),
                         .others = {{"port", 1}, {"example.com/fpga", 2}},
                         .cells = {Cell(8, 32), Cell(8, 32)},
                         .devices = {{"T4", 2}}};
  const NodeId a = Add(spec);
  Adopt({.vm = {.resources = Size(2),
                .others = {{"example.com/fpga", 1}},
                .cells = 1,
                .devices = {1}},
         .node = "a",
         .devices = 1,
         .cells = 0b10});
  std::vector<NodeSpec> refused(3, spec);
  refused[0].devices = {{"A100", 2}};
  refused[1].others.pop_back();
  refused[2].cells.clear();
  for (const NodeSpec& node : refused) {
    EXPECT_TRUE(absl::IsFailedPrecondition(scheduler_.ReconfigureNode(node)));
  }
  std::vector<NodeSpec> accepted(4, spec);
  accepted[0].devices = {{"T4", 1}};
  accepted[1].devices = {{"T4", 1}, {"A100", 3}};
  accepted[2].others = {spec.others[1]};
  accepted[3].capacity = Size(16, 96);
  for (const NodeSpec& node : accepted) EXPECT_FALSE(scheduler_.UpdateNode(node).ok());
  for (const NodeSpec& node : accepted) EXPECT_TRUE(scheduler_.ReconfigureNode(node).ok());
  const NodeUsage usage = fleet_.ComputeUsage(a);
  EXPECT_EQ(usage.cells[1].allocatable, Cell(8, 48));
  EXPECT_EQ(usage.cells[1].used, Cell(2, 1));
  EXPECT_EQ(usage.devices[0].used, kWholeDevice);
  EXPECT_EQ(usage.others[1].used, 1U);
}

TEST_F(NodeCapacityTest, AdoptionRefusesPartsThatContradictTheSpec) {
  Add({.name = "a", .capacity = Size(8, 8), .devices = {{"T4"}, {"A100"}}});
  const VmSpec vm = {.resources = Size(1), .devices = {.count = 1, .models = {"T4"}}};
  for (uint16_t devices = 0; devices <= 0b100; ++devices) {
    EXPECT_EQ(scheduler_.Adopt({.vm = vm, .node = "a", .devices = devices}).ok(), devices <= 1);
  }
  EXPECT_FALSE(scheduler_.Adopt({.vm = vm, .node = "a", .cells = 1}).ok());
}

TEST_F(NodeCapacityTest, UnavailabilityIsIndependentOfTheSpec) {
  const NodeSpec spec = {"a", Size(1)};
  const NodeId a = Add(spec);
  LedgerOf(scheduler_).SetUnavailable(a, true);
  scheduler_.SetCordoned(a, false);
  ASSERT_TRUE(scheduler_.UpdateNode(spec).ok());
  EXPECT_EQ(fleet_.spec(a), spec);
  {
    Journal journal(LedgerOf(scheduler_));
    Transaction transaction(journal);
    transaction.SetUnavailable(a, false);
    EXPECT_EQ(Count({.vm = {Size(1)}}), 1U);
  }
  EXPECT_EQ(Count({.vm = {Size(1)}}), 0U);
  ASSERT_TRUE(scheduler_.RemoveNode(a).ok());
  EXPECT_FALSE(fleet_.is_unavailable(Add(spec)));
}

TEST_F(NodeCapacityTest, AClaimCanBookTheNodeWithoutTheTenant) {
  const NodeId a = Add({"a", Size(1)});
  const VmSpec vm = {Size(1)};
  Claim claim = LedgerOf(scheduler_).Resolve({.vm = vm}).value();
  claim.counts_for_tenant = false;
  const Holding holding = LedgerOf(scheduler_).Enter(claim, a);
  EXPECT_EQ(fleet_.view(a).used, Size(1));
  EXPECT_EQ(scheduler_.tenants().used({}), TenantAmounts{});
  LedgerOf(scheduler_).Leave(claim, holding);
  EXPECT_EQ(fleet_.view(a).used, Resources{});
}

TEST_F(NodeCapacityTest, InvalidSpecsAreRefused) {
  NodeSpec valid = {.name = "a", .capacity = Size(8, 8, 8), .devices = {{"T4", 2}}};
  for (size_t i = 0; i < kMaxNodeLabels; ++i) valid.labels.push_back({absl::StrCat(i), ""});
  EXPECT_TRUE(ValidateNode(valid).ok());
  std::vector<NodeSpec> nodes(8, valid);
  nodes[0].labels.push_back({"more", ""});
  nodes[1].reserved = Size(8);
  nodes[2].reserved = Size(1, 9);
  nodes[3].failed_devices = 0b100;
  nodes[4].disk_unknown = true;
  nodes[5].tenants = {""};
  nodes[6].tenants = {"blue", "blue"};
  nodes[7].others = {{"a b", 1}};
  for (const NodeSpec& node : nodes) EXPECT_TRUE(absl::IsInvalidArgument(ValidateNode(node)));
  for (const size_t expressions : {size_t{0}, kMaxLabels, kMaxLabels + 1}) {
    VmSpec vm = {Size(1)};
    vm.alternatives.emplace_back(expressions, LabelExpression{"k", LabelOperator::kExists});
    EXPECT_EQ(ValidateVm(vm).ok(), expressions == kMaxLabels);
  }
}

TEST_F(ResizeTest, OnlyGrowingAmountsAreCheckedAgainstCapacity) {
  Add({.name = "a", .capacity = Size(8, 64), .others = {{"port", 1}}, .cells = {Cell(8, 64)}});
  VmSpec spec = {.resources = Size(8, 8, 5), .others = {{"port", 2}}, .cells = 1};
  Adopt({.vm = spec, .node = "a"});
  PlacedVm vm = Adopt({.vm = spec, .node = "a"});
  spec.resources = Size(4, 56, 5);
  EXPECT_TRUE(scheduler_.Change(vm, spec).ok());
  std::vector<VmSpec> larger(4, spec);
  for (size_t i = 0; i < kDimensions.size(); ++i) ++(larger[i].resources.*kDimensions[i].amount);
  ++larger[3].others[0].amount;
  for (const VmSpec& to : larger) EXPECT_TRUE(absl::IsResourceExhausted(scheduler_.Change(vm, to)));
}

TEST_F(ResizeTest, OnlyGrowingAmountsAreCheckedAgainstTheQuota) {
  Add({.name = "a", .capacity = Size(64, 64), .others = {{"port", 9}}});
  PlacedVm vm = Adopt({.vm = {Size(8), {{"port", 3}}}, .node = "a"});
  ASSERT_TRUE(
      scheduler_.SetQuota("default", {{.vcpu_milli = 2000, .memory_mib = 2048}, {{"port", 1}}})
          .ok());
  EXPECT_TRUE(scheduler_.Change(vm, {Size(4, 2), {{"port", 2}}}).ok());
  EXPECT_FALSE(scheduler_.Change(vm, {Size(4, 2), {{"port", 3}}}).ok());
  EXPECT_FALSE(scheduler_.Change(vm, {Size(5, 2)}).ok());
}

TEST_F(ResizeTest, AVmKeepsItsCellAndGpusWhileItFitsThere) {
  const NodeId a = Add({.name = "a",
                        .capacity = Size(24, 24),
                        .cells = {Cell(4, 8), Cell(8, 8), Cell(12, 8)},
                        .devices = {{"T4", 4}}});
  PlacedVm vm = Adopt({.vm = {.resources = Size(2), .cells = 1, .devices = {1}},
                       .node = "a",
                       .devices = 0b1000,
                       .cells = 0b010});
  ASSERT_TRUE(scheduler_.Change(vm, {.resources = Size(3), .cells = 1, .devices = {2}}).ok());
  EXPECT_EQ(vm.holding, (Holding{.node = a, .devices = 0b1001, .cells = 0b010}));
  ASSERT_TRUE(scheduler_.Change(vm, {.resources = Size(9), .cells = 1, .devices = {2}}).ok());
  EXPECT_EQ(vm.holding, (Holding{.node = a, .devices = 0b1001, .cells = 0b100}));
}

TEST_F(ResizeTest, AnUpdateChecksOnlyTheConstraintsThatItAdds) {
  Add({.name = "a", .capacity = Size(8), .labels = {{"zone", "n"}}, .taints = {{"old"}, {"db"}}});
  const LabelExpression unmet = {.key = "zone", .values = {"s"}};
  VmSpec spec = {.resources = Size(1), .required = {unmet}, .tolerations = {{"db"}}};
  PlacedVm vm = Adopt({.vm = spec, .node = "a"});
  spec.required.push_back({"zone", LabelOperator::kExists});
  EXPECT_TRUE(scheduler_.Update(vm, spec, {}).ok());
  std::vector<VmSpec> stricter(3, spec);
  stricter[0].required.push_back({"rack", LabelOperator::kExists});
  stricter[1].alternatives = {{unmet}};
  stricter[2].tolerations[0].effect = TaintEffect::kPreferNoSchedule;
  for (const VmSpec& to : stricter) EXPECT_FALSE(scheduler_.Update(vm, to, {}).ok());
}

}  // namespace

}  // namespace blixard::scheduler
