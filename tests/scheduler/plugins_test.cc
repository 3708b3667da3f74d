// Named filters and scores in the library.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/split_mix.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/core/scheduler_access.h"
#include "tests/scheduler/random_cluster.h"
#include "tests/scheduler/small_fleet.h"

namespace blixard::scheduler {
namespace {

using testing::HasSubstr;

std::string NoKey(const PluginRequest&) { return ""; }

// The parameter says whether the plug-ins are cached.
class PluginsTest : public SmallFleetTest, public testing::WithParamInterface<bool> {
 protected:
  void AddPlugin(Plugin plugin) {
    if (GetParam())
      plugin.cache_key = [](const PluginRequest& request) { return std::string(request.tenant); };
    ASSERT_EQ(scheduler_.AddPlugin(std::move(plugin)), absl::OkStatus());
  }
  void AddScoreOfA(float score) {
    AddPlugin({.name = "cost", .score = [score](const PluginRequest&, const PluginNode& node) {
                 return node.name() == "a" ? score : 0;
               }});
  }
  void Fill(const std::string& node, int vms) {
    for (int i = 0; i < vms; ++i) Adopt({.vm = {Size(2)}, .node = node});
  }

  const NodeId a_ = AddInZone("a", "east");
  const NodeId b_ = AddInZone("b", "west");
};

INSTANTIATE_TEST_SUITE_P(Cached, PluginsTest, testing::Bool());

TEST_P(PluginsTest, RefusalsAndExplanationsNameThePlugin) {
  AddPlugin({.name = "licence", .filter = [](const PluginRequest& request, const PluginNode& node) {
               return request.tenant == "default" || node.FindLabel("zone") == request.tenant;
             }});
  AddScoreOfA(7);
  EXPECT_EQ(scheduler_.Place({.vm = {Size(1)}, .tenant = "east"}).value().node(), a_);
  const PlaceRequest north = {.vm = {Size(1)}, .tenant = "north"};
  EXPECT_THAT(std::string(scheduler_.Place(north).status().message()),
              HasSubstr("rejected by filter \"licence\" (2)"));
  EXPECT_THAT(scheduler_.Explain(north).value().filters,
              testing::ElementsAre(FilterCount{"licence", 2}));
  EXPECT_EQ(scheduler_.ExplainNode(north, b_).value().filter, "licence");
  const std::vector<ScorePiece> pieces = scheduler_.ScorePieces({.vm = {Size(1)}}, a_).value();
  EXPECT_EQ(
      std::ranges::count_if(
          pieces, [](const ScorePiece& piece) { return piece.name == "cost" && piece.value == 7; }),
      1);
  Adopt({.vm = {Size(1)}, .tenant = "east", .node = "a"});
  EXPECT_EQ(scheduler_.PlanDrain(a_).value().blocked.at(0).message,
            "rejected by filter \"licence\"");
}

TEST_P(PluginsTest, FailureFailsOnlyItsRequest) {
  AddPlugin({.name = "price", .score = [](const PluginRequest& request, const PluginNode&) {
               if (request.tenant == "int") throw 1;
               if (request.tenant == "minus") return -1.0F;
               return request.tenant == "default" ? 0 : std::stof(std::string(request.tenant));
             }});
  for (const auto& [tenant, cause] : std::map<std::string, std::string>{{"text", "exception: stof"},
                                                                        {"int", "exception"},
                                                                        {"nan", "NaN"},
                                                                        {"minus", "negative"}}) {
    SCOPED_TRACE(tenant);
    const PlaceRequest request = {.vm = {Size(1)}, .tenant = tenant};
    const absl::Status status = scheduler_.Place(request).status();
    EXPECT_TRUE(absl::IsFailedPrecondition(status));
    EXPECT_THAT(std::string(status.message()),
                testing::AllOf(HasSubstr("plug-in \"price\" failed on node"), HasSubstr(cause)));
    EXPECT_TRUE(absl::IsFailedPrecondition(scheduler_.Explain(request).status()));
    EXPECT_TRUE(absl::IsFailedPrecondition(scheduler_.CountThatFit(request, 9).status()));
    EXPECT_TRUE(absl::IsFailedPrecondition(scheduler_.Preempt({request}, 9).status()));
    const auto batch = scheduler_.PlaceMany({request, {.vm = {Size(1)}}}).value();
    EXPECT_TRUE(absl::IsFailedPrecondition(batch[0].status()));
    scheduler_.Remove(batch[1].value());
  }
  EXPECT_EQ(Count({.vm = {Size(16)}}), 2U);
}

TEST_P(PluginsTest, RefreshShowsChangedData) {
  std::string allowed = "a";
  AddPlugin({.name = "own", .filter = [&](const PluginRequest&, const PluginNode& node) {
               return node.name() == allowed;
             }});
  EXPECT_EQ(scheduler_.Place({.vm = {Size(1)}}).value().node(), a_);
  allowed = "b";
  scheduler_.RefreshPlugins();
  EXPECT_EQ(scheduler_.Place({.vm = {Size(1)}}).value().node(), b_);
}

TEST_P(PluginsTest, FilterMayReadTheUsageOfItsNode) {
  AddPlugin({.name = "quarter", .filter = [](const PluginRequest&, const PluginNode& node) {
               return node.fleet().view(node.id()).used.vcpu_milli < 4000;
             }});
  EXPECT_EQ(Count({.vm = {Size(1)}}), 8U);
  for (int i = 0; i < 8; ++i) EXPECT_TRUE(scheduler_.Place({.vm = {Size(1)}}).ok());
  EXPECT_FALSE(scheduler_.Place({.vm = {Size(1)}}).ok());
}

TEST_P(PluginsTest, PreemptionEvictsForAFilterThatReadsUsage) {
  AddPlugin({.name = "alone", .filter = [](const PluginRequest&, const PluginNode& node) {
               return node.fleet().view(node.id()).used.vcpu_milli == 0;
             }});
  Fill("a", 1);
  ASSERT_TRUE(
      scheduler_
          .SetOptions(Adopt({.vm = {Size(1)}, .node = "b", .id = 7}), {.is_preemptible = true})
          .ok());
  EXPECT_EQ(scheduler_.Preempt({{.vm = {Size(1)}}}, 1).value().victims.at(0).id, 7U);
}

TEST_P(PluginsTest, BlockedMoveNamesTheFilterBesideTheMostCommonReason) {
  for (const char* name : {"c", "d"}) AddInZone(name, "east", 1);
  AddPlugin({.name = "calendar", .filter = [](const PluginRequest&, const PluginNode& node) {
               return node.name() != "b";
             }});
  Fill("a", 1);
  EXPECT_EQ(scheduler_.PlanDrain(a_).value().blocked.at(0).message,
            "insufficient vCPU, or rejected by filter \"calendar\"");
}

TEST_P(PluginsTest, RebalancingRespectsNamedScores) {
  Fill("b", 6);
  ASSERT_FALSE(scheduler_.PlanRebalance({.goal = RebalanceGoal::kBalance}).value().moves.empty());
  AddScoreOfA(1e6);
  EXPECT_TRUE(scheduler_.PlanRebalance({.goal = RebalanceGoal::kBalance}).value().moves.empty());
}

TEST_P(PluginsTest, RebalancingRespectsUnnamedScores) {
  Fill("a", 4);
  Fill("b", 2);
  scheduler_.AddScore([](const Fleet& fleet, NodeId node, const VmSpec&) {
    return fleet.name(node) == "a" ? 0.0F : -1e6F;
  });
  const RebalanceGoal goal = GetParam() ? RebalanceGoal::kConsolidate : RebalanceGoal::kBalance;
  const RebalancePlan plan = scheduler_.PlanRebalance({.goal = goal}).value();
  EXPECT_THAT(plan.moves, testing::Not(testing::IsEmpty()));
  for (const Move& move : plan.moves) EXPECT_EQ(move.to.node, b_);
}

using PluginRequestTest = SmallFleetTest;

TEST_F(PluginRequestTest, ShowsTheWholeRequestInEveryOperation) {
  const NodeId a = AddInZone("a", "east");
  AddInZone("b", "west");
  DefineGroup({{GroupRuleKind::kSpread}});
  std::set<std::string> seen;
  const auto record = [&](const PluginRequest& request, const PluginNode&) {
    seen.insert(absl::StrCat(
        request.tenant, " ", request.name, " ", request.FindLabel("app").value_or("-"), " ",
        absl::StrJoin(request.groups, ","), " ", request.spec.resources.vcpu_milli, " ",
        request.source_node, " ", static_cast<int>(request.reason)));
    return true;
  };
  const auto expect = [&](absl::string_view source, PlacementReason reason) {
    EXPECT_THAT(std::exchange(seen, {}),
                testing::ElementsAre(
                    absl::StrCat("red web shop g 2000 ", source, " ", static_cast<int>(reason))));
  };
  ASSERT_TRUE(scheduler_.AddPlugin({.name = "record", .filter = record}).ok());
  const PlacedVm vm = scheduler_
                          .Place({.vm = {Size(2)},
                                  .tenant = "red",
                                  .groups = {"g"},
                                  .node = "a",
                                  .name = "web",
                                  .labels = {{"z", ""}, {"app", "shop"}}})
                          .value();
  expect("", PlacementReason::kCreate);
  ASSERT_TRUE(scheduler_.PlanMigration(vm).ok());
  expect("a", PlacementReason::kMigrate);
  scheduler_.PlanFailover("");
  expect("a", PlacementReason::kRecovery);
  const DrainPlan plan = scheduler_.PlanDrain(a).value();
  expect("a", PlacementReason::kDrain);
  ASSERT_TRUE(scheduler_.BeginMoves(plan.moves).ok());
  expect("a", PlacementReason::kDrain);
}

TEST_F(PluginRequestTest, RejectsInvalidPlugins) {
  const auto filter = [](const PluginRequest&, const PluginNode&) { return true; };
  ASSERT_TRUE(scheduler_.AddPlugin({.name = "taken", .filter = filter}).ok());
  for (const char* name : {"", "a b", "taken"})
    EXPECT_TRUE(absl::IsInvalidArgument(scheduler_.AddPlugin({.name = name, .filter = filter})));
  EXPECT_TRUE(absl::IsInvalidArgument(scheduler_.AddPlugin({.name = "empty"})));
  for (size_t i = 1; i <= kMaxPlugins; ++i)
    EXPECT_EQ(scheduler_.AddPlugin({.name = absl::StrCat("p", i), .filter = filter}).ok(),
              i < kMaxPlugins);
}

TEST_F(PluginRequestTest, CachedPluginIsCalledOncePerNodeAndChange) {
  for (int i = 0; i < 500; ++i) AddInZone(absl::StrCat("n", i), "east");
  int calls = 0;
  const auto score = [&](const PluginRequest&, const PluginNode& node) {
    ++calls;
    return node.FindLabel("zone") == "west" ? 0.0F : 100.0F;
  };
  ASSERT_TRUE(scheduler_.AddPlugin({.name = "west", .score = score, .cache_key = NoKey}).ok());
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(scheduler_.Place({.vm = {Size(1)}}).ok());
  EXPECT_EQ(std::exchange(calls, 0), 500);
  ASSERT_TRUE(
      scheduler_
          .UpdateNode({.name = "n400", .capacity = Size(16, 64), .labels = {{"zone", "west"}}})
          .ok());
  EXPECT_EQ(fleet_.name(scheduler_.Place({.vm = {Size(1)}}).value().node()), "n400");
  EXPECT_EQ(calls, 1);
}

// Rejects one node in seven, and gives the others one of `scores` values.
Plugin HashedPlugin(uint64_t scores) {
  return {.name = "hashed",
          .score = [scores](const PluginRequest& request, const PluginNode& node) {
            const std::string input =
                absl::StrCat(request.tenant, node.name(), node.FindLabel("zone").value_or(""));
            const uint64_t hash = memory::SplitMix(std::hash<std::string>()(input)).Next();
            return hash % 7 == 0 ? kInfeasible : static_cast<float>(hash / 7 % scores) / 4;
          }};
}

TEST(PluginCachePropertyTest, ChoosesAsWellAsUncachedCalls) {
  int placed = 0;
  for (uint64_t seed = 1; seed <= 9; ++seed) {
    RandomCluster random(seed);
    Scheduler cached;
    random.Populate(cached, seed % 2 == 0 ? 40 : 300);
    Plugin plugin = HashedPlugin(std::array<uint64_t, 3>{1, 3, 1000}[seed % 3]);
    const Plugin uncached = plugin;
    plugin.cache_key = [](const PluginRequest& request) { return std::string(request.tenant); };
    ASSERT_TRUE(cached.AddPlugin(plugin).ok());
    for (int step = 0; step < 150; ++step) {
      SCOPED_TRACE(testing::Message() << "seed " << seed << ", step " << step);
      for (int i = 0; i < 6; ++i) random.Change(cached);
      PlaceRequest request = random.Request();
      request.vm.policy = "least_available";
      Scheduler reference;
      LedgerOf(reference) = LedgerOf(cached);  // a copy of the scheduler would have its plug-in
      ASSERT_TRUE(reference.AddPlugin(uncached).ok());
      ASSERT_EQ(cached.Explain(request).value().reasons,
                reference.Explain(request).value().reasons);
      const auto got = cached.BestNodes(request, 1).value();
      const auto want = reference.BestNodes(request, 1).value();
      ASSERT_EQ(got.size(), want.size());
      if (got.empty()) continue;
      ++placed;
      ASSERT_NEAR(got[0].score, want[0].score, 1e-3 * (1 + want[0].score));
    }
  }
  EXPECT_GT(placed, 400);
}

}  // namespace
}  // namespace blixard::scheduler
