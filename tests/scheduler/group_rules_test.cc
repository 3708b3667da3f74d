// Spread domains, group ownership, changes of rules and membership, and violations.

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "scheduler/core/scheduler_access.h"
#include "tests/scheduler/small_fleet.h"

namespace blixard::scheduler {
namespace {

using enum GroupRuleKind;

class GroupRulesTest : public SmallFleetTest {
 protected:
  std::string Violations() const {
    std::string text;
    for (const RuleViolation& each : scheduler_.FindViolations()) {
      absl::StrAppend(&text, each.lacks_label ? "?" : "", each.domain, ":", each.members, ">",
                      each.allowed, ";");
    }
    return text;
  }

  const NodeId a_ = AddInZone("a", "n");
  const NodeId b_ = AddInZone("b", "s");
  const NodeId c_ = AddInZone("c", "w", 1);
};

TEST_F(GroupRulesTest, SpreadIgnoresUnusableDomainsButNotFullOnes) {
  DefineGroup({{kSpread}});
  std::vector<NodeSpec> closed(3, fleet_.spec(c_));
  const NodeSpec open = closed[0];
  closed[0].cordoned = true;
  closed[1].taints = {{"owner", "db"}};
  closed[2].tenants = {"blue"};
  for (const char* key : {"", "zone"}) {
    ASSERT_TRUE(scheduler_.SetGroupRules("g", {{kSpread, key}}).ok());
    for (const NodeSpec& node : closed) {
      ASSERT_TRUE(scheduler_.UpdateNode(node).ok());
      EXPECT_EQ(Count(Member()), 32U);
    }
    ASSERT_TRUE(scheduler_.UpdateNode(open).ok());
    PlaceRequest vm = Member();
    EXPECT_EQ(Count(vm), 5U);
    vm.vm.required = {{.key = "zone", .values = {"n", "s"}}};
    EXPECT_EQ(Count(vm), 32U);
  }
}

TEST_F(GroupRulesTest, SpreadStaysWithinTheDomainOfAnAffinityRule) {
  AddInZone("d", "s");
  DefineGroup({{kSpread}, {kTogether, "zone"}});
  EXPECT_EQ(Count(Member()), 32U);
  ASSERT_TRUE(scheduler_.PlaceMany(std::vector(20, Member()), 20).ok());
  EXPECT_EQ(scheduler_.VmsOn(b_).size(), 10U);
  EXPECT_EQ(Violations(), "");
}

TEST_F(GroupRulesTest, SpreadOverManyNodesFollowsCordonsAndRemovals) {
  for (int i = 0; i < 98; ++i) AddInZone(absl::StrCat(i), "n");
  DefineGroup({{kSpread}});
  scheduler_.SetCordoned(c_, true);
  ASSERT_TRUE(scheduler_.PlaceMany(std::vector(600, Member()), 600).ok());
  EXPECT_EQ(Violations(), "");
  EXPECT_EQ(Count(Member(1, "a")), 1U);
  for (const PlacedVm& vm : scheduler_.VmsOn(b_)) scheduler_.Remove(vm);
  EXPECT_EQ(Count(Member(1, "a")), 0U);
  EXPECT_EQ(Count(Member(1, "b")), 7U);
}

TEST_F(GroupRulesTest, ATenantsGroupIsSeparateAndClosedToOthers) {
  for (const char* name : {"blue:db", "red:db", "default:db"}) {
    ASSERT_TRUE(scheduler_.DefineGroup(name, {{kApart}}).ok());
  }
  for (const char* name : {":db", "blue:", "a:b:c", "a/b:c"}) {
    EXPECT_TRUE(absl::IsInvalidArgument(scheduler_.DefineGroup(name, {{kApart}}))) << name;
  }
  PlaceRequest vm = {
      .vm = {{1, 1}}, .tenant = "blue", .groups = {QualifyGroupName({"blue", "db"})}};
  ASSERT_TRUE(scheduler_.PlaceMany(std::vector(3, vm), 3).ok());
  vm.tenant = "red";
  EXPECT_TRUE(absl::IsNotFound(scheduler_.Place(vm).status()));
  vm.groups = {"red:db"};
  EXPECT_EQ(Count(vm), 3U);
  EXPECT_EQ(Count({.vm = vm.vm, .groups = {"default:db"}}), 3U);
}

TEST_F(GroupRulesTest, ViolationsFollowLabelsAndRules) {
  DefineGroup({{kApart, "zone"}});
  for (const char* node : {"a", "b", "c"}) Adopt(Member(1, node));
  EXPECT_EQ(Violations(), "");
  NodeSpec b = fleet_.spec(b_);
  b.labels = {{"zone", "w"}};
  ASSERT_TRUE(scheduler_.UpdateNode(b).ok());
  EXPECT_EQ(Violations(), "w:2>1;");
  EXPECT_EQ(FindViolations(LedgerOf(scheduler_), b_).at(0).group, "g");
  EXPECT_TRUE(FindViolations(LedgerOf(scheduler_), AddInZone("d", "e")).empty());

  ASSERT_TRUE(scheduler_.SetGroupRules("g", {{kTogether, "zone"}, {kSpread, "zone"}}).ok());
  EXPECT_EQ(Violations(), "n:1>0;");
  ASSERT_TRUE(scheduler_.SetGroupRules("g", {{kSpread, "zone"}}).ok());
  EXPECT_EQ(Violations(), "w:2>1;");
  ASSERT_TRUE(scheduler_.SetGroupRules("g", {{kTogether, "rack"}}).ok());
  EXPECT_TRUE(absl::IsInvalidArgument(scheduler_.SetGroupRules("g", {})));
  EXPECT_TRUE(absl::IsNotFound(scheduler_.SetGroupRules("h", {{kApart}})));
  EXPECT_EQ(Violations(), "?a:1>0;?b:1>0;?c:1>0;");
}

TEST_F(GroupRulesTest, ADomainOutsideTheMembersSelectorIsNoViolation) {
  DefineGroup({{kSpread, "zone"}});
  PlaceRequest vm = Member();
  vm.vm.required = {{.key = "zone", .values = {"n", "s"}}};
  ASSERT_TRUE(scheduler_.PlaceMany(std::vector(4, vm), 4).ok());
  EXPECT_EQ(Violations(), "");
  Adopt(Member(1, "a"));
  Adopt(Member(1, "a"));
  EXPECT_EQ(Violations(), "n:4>3;");
}

TEST_F(GroupRulesTest, AVmJoinsAndLeavesInPlace) {
  DefineGroup({{kApart}});
  const VmSpec spec = {Size(1)};
  PlacedVm first = Adopt({.vm = spec, .node = "a"});
  PlacedVm second = Adopt({.vm = spec, .node = "a"});
  scheduler_.SetCordoned(a_, true);
  EXPECT_TRUE(scheduler_.Update(first, spec, {"g"}).ok());
  EXPECT_TRUE(absl::IsResourceExhausted(scheduler_.Update(second, spec, {"g"})));
  EXPECT_TRUE(scheduler_.Update(first, spec, {}).ok());
  EXPECT_TRUE(scheduler_.Update(second, spec, {"g"}).ok());
  scheduler_.Remove(second);
  EXPECT_TRUE(scheduler_.RemoveGroup("g").ok());
}

TEST_F(GroupRulesTest, AViolatedRuleDoesNotBlockAResize) {
  DefineGroup({{kApart}});
  Adopt(Member(2, "a"));
  PlacedVm vm = Adopt(Member(2, "a"));
  EXPECT_TRUE(scheduler_.Change(vm, {Size(1)}).ok());
  EXPECT_TRUE(scheduler_.Update(vm, {Size(3)}, {"g"}).ok());
}

}  // namespace

}  // namespace blixard::scheduler
