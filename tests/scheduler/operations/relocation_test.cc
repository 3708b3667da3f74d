#include "scheduler/operations/relocation.h"

#include <cstdint>
#include <tuple>
#include <vector>

#include "gtest/gtest.h"
#include "scheduler/operations/failover.h"
#include "scheduler/operations/ties.h"
#include "tests/scheduler/operations/plan_checker.h"
#include "tests/scheduler/operations/test_cluster.h"

namespace blixard::scheduler {
namespace {

struct RelocationTest : testing::Test, TestCluster {
  Relocation Plan(const std::vector<VmToMove>& unit) {
    Relocation relocation = PlanRelocation(engine, unit);
    EXPECT_EQ(PlanChecker(*this).Replay(relocation.moves), "");
    return relocation;
  }
};

TEST_F(RelocationTest, LeavesItsNodeIgnoresQuotaAndChangesNothing) {
  const NodeId source = AddNode(8);
  const ResidentVm vm = AddVm(source, 4);
  EXPECT_EQ(Plan({{vm}}).blocked, (BlockedVm{0, Misfit::kCordoned}));
  const NodeId small = AddNode(2);
  EXPECT_EQ(Plan({{vm}}).blocked, (BlockedVm{0, Misfit::kVcpu}));
  const NodeId large = AddNode(64);
  TenantQuota quota;
  quota.amounts.vcpu_milli = 1;
  ASSERT_TRUE(ledger.SetQuota("default", quota).ok());
  EXPECT_EQ(Plan({{vm}}).moves, (std::vector<Move>{{0, {source}, {large}}}));
  EXPECT_EQ(Plan({{vm, {small}}}).blocked, (BlockedVm{0, Misfit::kVcpu}));
  EXPECT_FALSE(Plan({{vm, {source}}}).ok());
  EXPECT_FALSE(Plan({{vm, {NodeId{99}}}}).ok());
  EXPECT_EQ(ledger.fleet().view(source).used, Vcpus(4));
  EXPECT_EQ(ledger.fleet().view(large).vm_count, 0U);
  vms[0].is_movable = false;
  EXPECT_EQ(Plan({{vms[0]}}).blocked, (BlockedVm{0, Misfit::kNone}));
}

TEST_F(RelocationTest, FullNodesCannotSwap) {
  AddVm(AddNode(4), 4);
  AddVm(AddNode(4), 4);
  EXPECT_FALSE(Plan({{vms[0]}, {vms[1]}}).ok());
}

TEST_F(RelocationTest, AntiAffinityAllowsItsOwnRack) {
  DefineGroup("g", {.kind = GroupRuleKind::kApart, .key = "rack"});
  AddVm(AddNode(8, "a"), 1, {"g"});
  AddVm(AddNode(8, "b"), 1, {"g"});
  EXPECT_EQ(Plan({{vms[0]}}).blocked, (BlockedVm{0, Misfit::kGroup}));
  AddNode(8, "a");
  EXPECT_TRUE(Plan({{vms[0]}}).ok());
}

TEST_F(RelocationTest, TiedVmsMoveTogetherToANodeThatHoldsAll) {
  DefineGroup("g", {.kind = GroupRuleKind::kTogether});
  const NodeId source = AddNode(8);
  const NodeId small = AddNode(4);
  const NodeId large = AddNode(8);
  for (int i = 0; i < 2; ++i) AddVm(source, 4, {"g"});
  EXPECT_EQ(Plan({{vms[0]}}).blocked, (BlockedVm{0, Misfit::kGroup}));
  EXPECT_EQ(Plan({{vms[0]}, {vms[1]}}).moves,
            (std::vector<Move>{{0, {source}, {large}}, {1, {source}, {large}, true}}));
  EXPECT_EQ(Plan({{vms[0], {small}}, {vms[1], {large}}}).blocked, (BlockedVm{1, Misfit::kGroup}));
}

TEST_F(RelocationTest, DepartureDoesNotBreakSpread) {
  DefineGroup("g", {.kind = GroupRuleKind::kSpread, .key = "rack", .max_skew = 2});
  AddVm(AddNode(8, "a"), 1, {"g"});
  AddVm(AddNode(2, "b"), 1, {"g"});
  for (int i = 0; i < 3; ++i) AddVm(AddNode(8, "c"), 1, {"g"});
  EXPECT_EQ(Plan({{vms[0]}}).blocked, (BlockedVm{0, Misfit::kGroup}));
  const NodeId same_rack = AddNode(64, "a");
  EXPECT_EQ(Plan({{vms[0]}}).moves.at(0).to.node, same_rack);
}

TEST_F(RelocationTest, KeepsThePreferredGpuWhileItIsFree) {
  for (const char* name : {"a", "b"}) {
    ASSERT_TRUE(ledger.AddNode({.name = name, .capacity = Vcpus(8), .devices = {{"T4", 2}}}).ok());
  }
  const Claim claim = Resolve({.vm = {.resources = Vcpus(1), .devices = {.count = 1}}});
  AddVm(claim, {.node = NodeId{1}, .devices = 1});
  const Holding preferred = {.node = NodeId{2}, .devices = 2};
  EXPECT_EQ(Plan({{vms[0], preferred}}).moves.at(0).to, preferred);
  AddVm(claim, preferred);
  EXPECT_EQ(Plan({{vms[0], preferred}}).moves.at(0).to.devices, 1);
}

TEST_F(RelocationTest, OnlyRequiredAffinityTiesAndTiesAreTransitive) {
  for (const char* name : {"a", "b"}) DefineGroup(name, {.kind = GroupRuleKind::kTogether});
  DefineGroup("soft", {.kind = GroupRuleKind::kTogether, .required = false});
  const NodeId node = AddNode(8);
  AddVm(node, 1, {"a", "soft"});
  AddVm(node, 1, {"b"});
  AddVm(node, 1, {"soft"});
  AddVm(node, 1, {"a", "b"});
  const Ties ties(ledger.groups(), vms);
  EXPECT_EQ(ties.closure(1), (std::vector<uint32_t>{0, 1, 3}));
  EXPECT_EQ(ties.closure(2), std::vector<uint32_t>{2});
}

struct FailoverTest : testing::Test, TestCluster {
  std::vector<DomainLoss> Lose(const char* label) {
    return PlanFailover(engine, vms, label, kNeverCancelled).value();
  }
};

TEST_F(FailoverTest, SeesFragmentationAndPinnedVms) {
  AddVm(AddNode(8), 6);
  AddVm(AddNode(8), 4);
  AddVm(AddNode(8), 4).is_movable = false;
  const std::vector<DomainLoss> losses = Lose("");
  ASSERT_EQ(losses.size(), 3U);
  EXPECT_EQ(losses[0].left_over, (std::vector<BlockedVm>{{0, Misfit::kVcpu}}));
  EXPECT_TRUE(losses[1].is_absorbed());
  EXPECT_EQ(losses[2].left_over, (std::vector<BlockedVm>{{2, Misfit::kNone}}));
  EXPECT_FALSE(ledger.fleet().is_unavailable(NodeId{1}));
  EXPECT_TRUE(Lose("absent").empty());
  EXPECT_TRUE(absl::IsCancelled(PlanFailover(engine, vms, "", [] { return true; }).status()));
}

TEST_F(FailoverTest, RackLossSavesHigherPrioritiesFirst) {
  AddVm(AddNode(64, "a"), 4);
  AddVm(AddNode(64, "a"), 2).priority = 1;
  AddNode(4, "b");
  const DomainLoss loss = Lose("rack").at(0);
  EXPECT_EQ(std::tie(loss.domain, loss.nodes, loss.vms), std::tuple("a", 2U, 2U));
  EXPECT_EQ(loss.left_over, (std::vector<BlockedVm>{{0, Misfit::kVcpu}}));
}

TEST_F(FailoverTest, AffinityGroupFollowsOnlyIfAllOfItIsLost) {
  DefineGroup("g", {.kind = GroupRuleKind::kTogether, .key = "rack"});
  for (int i = 0; i < 2; ++i) AddVm(AddNode(4, "a"), 4, {"g"});
  AddNode(4, "b");
  AddNode(8, "c");
  EXPECT_TRUE(Lose("rack").at(0).is_absorbed());
  EXPECT_EQ(Lose("").at(0).left_over, (std::vector<BlockedVm>{{0, Misfit::kGroup}}));
}

}  // namespace

}  // namespace blixard::scheduler
