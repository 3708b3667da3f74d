// Required affinity groups get room to grow.
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/core/scheduler_access.h"
#include "tests/scheduler/random_cluster.h"

namespace blixard::scheduler {
namespace {

GroupRule SameRack() { return {.kind = GroupRuleKind::kTogether, .key = "rack"}; }

class AffinityRoomTest : public testing::Test {
 protected:
  // The nodes are named after the rack: a0, a1 and so on.
  void AddRack(const std::string& rack, int nodes, const Resources& capacity, NodeSpec node = {}) {
    node.capacity = capacity;
    node.labels = {{"rack", rack}};
    for (int i = 0; i < nodes; ++i) {
      node.name = absl::StrCat(rack, i);
      ASSERT_TRUE(scheduler_.AddNode(node).ok());
    }
  }

  // Each returns the rack of the new VM.
  char Place(const std::vector<std::string>& groups = {}) {
    last_ = scheduler_.Place({.vm = vm_, .groups = groups}).value();
    return scheduler_.fleet().name(last_.node()).front();
  }
  char Start(const std::string& group, const std::vector<GroupRule>& rules = {SameRack()}) {
    EXPECT_TRUE(scheduler_.DefineGroup(group, rules).ok());
    return Place({group});
  }

  Scheduler scheduler_;
  VmSpec vm_ = {.resources = {4, 8}};
  PlacedVm last_;
};

TEST_F(AffinityRoomTest, RoomIsTheNumberOfMembersThatFit) {
  AddRack("a", 2, {64, 8});  // the most vCPUs
  AddRack("b", 5, {7, 15});  // the highest totals
  AddRack("c", 2, {12, 24});
  EXPECT_EQ(Start("g"), 'c');
}

TEST_F(AffinityRoomTest, GroupsShareTheRoomOfADomain) {
  AddRack("a", 2, {32, 64});
  AddRack("b", 3, {32, 64});
  vm_.policy = "lifetime_aware";
  EXPECT_EQ(Start("g1"), 'b');
  EXPECT_EQ(Start("g2"), 'a');
  EXPECT_EQ(Start("g3"), 'b');
}

TEST_F(AffinityRoomTest, OnlyAllowedAndPreferredNodesCount) {
  AddRack("a", 1, {4, 8});
  AddRack("b", 1, {16, 32});
  AddRack("c", 1, {64, 128}, {.name = "", .taints = {{.key = "owner"}}});
  AddRack("d", 1, {64, 128});
  vm_.preferred = {{{"rack", LabelOperator::kNotIn, {"d"}}, 1}};
  EXPECT_EQ(Start("g"), 'b');
}

TEST_F(AffinityRoomTest, MembersOnSeparateNodesNeedManyNodes) {
  AddRack("a", 2, {64, 128});
  AddRack("b", 4, {8, 16});
  EXPECT_EQ(Start("g", {SameRack(), {.kind = GroupRuleKind::kApart}}), 'b');
}

TEST_F(AffinityRoomTest, OnlyGpusOfTheRequestedModelCount) {
  for (int i = 0; i < 10; ++i)
    AddRack(absl::StrCat("a", i), 1, {64, 128}, {.name = "", .devices = {{"T4", 8}}});
  AddRack("b", 1, {64, 128}, {.name = "", .devices = {{"A100", 1}}});
  AddRack("c", 1, {64, 128}, {.name = "", .devices = {{"A100", 4}}});
  vm_.devices = {.count = 1, .models = {"A100"}};
  EXPECT_EQ(Start("g"), 'c');
}

TEST_F(AffinityRoomTest, OtherVmsUseTheDomainOfAGroupLast) {
  AddRack("a", 20, {16, 32});
  AddRack("b", 20, {8, 16});
  ASSERT_EQ(Start("g"), 'a');
  for (int i = 0; i < 40; ++i) ASSERT_EQ(Place(), 'b');
  EXPECT_EQ(Place(), 'a');
}

TEST_F(AffinityRoomTest, OtherVmsAvoidTheDomainOfAGroupInALargeFleet) {
  AddRack("a", 20, {8192, 16384});
  AddRack("b", 5000, {16, 32});
  ASSERT_EQ(Start("g"), 'a');
  for (int i = 0; i < 8; ++i) ASSERT_EQ(Place({"g"}), 'a');
  for (int i = 0; i < 40; ++i) ASSERT_EQ(Place(), 'b');
}

TEST_F(AffinityRoomTest, BinPackingLeavesNoRoom) {
  AddRack("a", 1, {64, 128});
  AddRack("b", 1, {8, 16});
  vm_.policy = "least_available";
  EXPECT_EQ(Start("g"), 'b');
  EXPECT_EQ(Place(), 'b');
}

TEST_F(AffinityRoomTest, AGroupOnOneNodeGetsEnoughRoomAndKeepsIt) {
  AddRack("a", 10, {12, 24});
  AddRack("b", 10, {256, 512});
  AddRack("c", 1, {64, 128});
  EXPECT_EQ(Start("g", {{.kind = GroupRuleKind::kTogether}}), 'c');
  for (int i = 1; i < 16; ++i) {
    ASSERT_NE(Place(), 'c');
    ASSERT_EQ(Place({"g"}), 'c');
  }
}

TEST_F(AffinityRoomTest, AGroupClaimsPartOfALargeDomainWhileItHasMembers) {
  AddRack("a", 200, {8, 16});
  AddRack("b", 150, {8, 16});
  const Headroom& headroom = LedgerOf(scheduler_).groups().headroom();
  ASSERT_EQ(Start("g"), 'a');
  EXPECT_EQ(headroom.size(), Headroom::kNodesPerGroup);
  scheduler_.Remove(last_);
  EXPECT_EQ(headroom.size(), 0U);
}

std::vector<bool> RecountHeadroom(const Ledger& ledger) {
  const GroupTable& groups = ledger.groups();
  std::vector<bool> claimed(ledger.fleet().rows());
  std::map<std::string, std::map<uint32_t, size_t>> nodes;  // by label and domain
  for (const GroupTable::GroupId group : groups.List()) {
    const GroupTable::RuleView rule = groups.rule(group, 0);
    if (rule.rule.kind != GroupRuleKind::kTogether || !rule.rule.required) continue;
    for (const auto& [domain, members] : rule.counts.occupied()) {
      size_t left = nodes[rule.rule.key][domain] += Headroom::kNodesPerGroup;
      for (size_t row = claimed.size(); left > 0 && row-- > 0;) {
        if (rule.DomainOf(row) != domain) continue;
        claimed[row] = true;
        --left;
      }
    }
  }
  return claimed;
}

TEST_F(AffinityRoomTest, HeadroomFollowsMembersNodesRulesAndRollbacks) {
  RandomCluster random(1);
  random.Populate(scheduler_, 500);
  for (int step = 0; step < 1000; ++step) {
    random.Change(scheduler_);
    ASSERT_TRUE(scheduler_.DryRun({random.Request()}).ok());
    if (step % 10 != 0) continue;
    const GroupRule rule = {.kind = GroupRuleKind::kTogether,
                            .key = std::vector{"", "zone", "rack"}[random.Below(3)],
                            .required = random.Below(3) == 0};
    ASSERT_TRUE(
        LedgerOf(scheduler_).SetGroupRules(absl::StrCat("g", random.Below(9)), {rule}).ok());
    const std::vector<bool> claimed = RecountHeadroom(LedgerOf(scheduler_));
    for (size_t row = 0; row < claimed.size(); ++row) {
      ASSERT_EQ(LedgerOf(scheduler_).groups().headroom().Contains(row), claimed[row])
          << "step " << step << ", row " << row;
    }
  }
}

}  // namespace
}  // namespace blixard::scheduler
