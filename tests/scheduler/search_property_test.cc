// The index against a plain scan, on clusters that keep changing.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "absl/strings/str_cat.h"
#include "scheduler/core/policies.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/index/set_kernels.h"
#include "scheduler/planners/explain.h"
#include "scheduler/search/column_scan.h"
#include "scheduler/search/engine.h"
#include "scheduler/search/query.h"
#include "scheduler/search/select_node.h"
#include "scheduler/search/tree_search.h"
#include "tests/scheduler/random_cluster.h"
#include "tests/scheduler/reference_filter.h"

namespace blixard::scheduler {
namespace {

struct Scan {
  std::vector<size_t> fitting;
  std::array<uint32_t, kMisfits> reasons{};
  double least_lack = kInfeasible;
};

Scan ScanNodes(const Ledger& ledger, const Claim& claim) {
  Scan scan;
  const std::vector<Misfit> misfits = CheckAllRows(ledger, claim);
  for (size_t row = 0; row < ledger.fleet().rows(); ++row) {
    const NodeRoom& room = ledger.fleet().room(row);
    if (!room.is_node()) continue;
    const Misfit misfit = misfits[row];
    ++scan.reasons[static_cast<size_t>(misfit)];
    if (misfit == Misfit::kNone) scan.fitting.push_back(row);
    if (misfit < Misfit::kVcpu || misfit > Misfit::kDisk) continue;
    double lack = 0;
    for (size_t i = 0; i < kDimensions.size(); ++i) {
      const double wanted = claim.demand.resources.*kDimensions[i].amount;
      if (wanted > 0) lack += std::max(wanted - room.free[i], 0.0) / wanted;
    }
    if (lack > 0) scan.least_lack = std::min(scan.least_lack, lack);
  }
  return scan;
}

// Calls `check(engine, claim)` after each change, within a transaction that is then committed.
void ForRandomRequests(const auto& check) {
  for (uint64_t seed = 1; seed <= 18; ++seed) {
    RandomCluster random(seed);
    Scheduler scheduler;
    random.Populate(scheduler, std::array{12, 150, 700}[seed % 3]);
    Engine engine(scheduler.ledger(), {});
    for (int step = 0; step < 500; ++step) {
      SCOPED_TRACE(testing::Message() << "seed " << seed << ", step " << step);
      for (int i = 0; i < 4; ++i) random.Change(scheduler);
      const PlaceRequest request = random.Request();
      Transaction transaction(engine.journal);
      check(engine, transaction, transaction.Resolve(request.view()).value());
      transaction.Commit();
      if (testing::Test::HasFailure()) return;
    }
  }
}

TEST(SearchPropertyTest, FindsANodeWheneverOneFitsAndExactPoliciesFindTheBest) {
  size_t exact = 0;
  size_t refused = 0;
  ForRandomRequests([&](Engine& engine, Transaction& transaction, const Claim& claim) {
    const Scan scan = ScanNodes(engine.ledger, claim);
    const NodeId node = SelectNode(engine, transaction, claim);
    refused += node == kNoNode;
    ASSERT_EQ(node == kNoNode, scan.fitting.empty());
    if (node == kNoNode) return;
    ASSERT_TRUE(std::ranges::binary_search(scan.fitting, Fleet::RowOf(node)));
    const Query query(engine, claim);
    if (query.policy().order != Order::kBest || query.policy().weights.unusable > 0) return;
    ++exact;
    for (const size_t row : scan.fitting)
      ASSERT_LE(query.Score(Fleet::RowOf(node)), query.Score(row));
  });
  EXPECT_GT(exact, 1000U);
  EXPECT_GT(refused, 1000U);
}

TEST(SearchPropertyTest, LegacyRulesChooseOnlyWhatOldReplicasAccept) {
  size_t differences = 0;
  ForRandomRequests([&](Engine& engine, Transaction& transaction, Claim claim) {
    if (claim.group_count == 0) {  // a required spread over zones, where the rules differ most
      claim.groups[claim.group_count++] = engine.ledger.groups().Find("g5").value();
    }
    const auto is_rejected = [&] {
      const NodeId node = SelectNode(engine, transaction, claim);
      return node != kNoNode && engine.ledger.Check(claim, node) != Misfit::kNone;
    };
    const VmSpec original = *claim.vm;
    VmSpec vm;
    claim.vm = &vm;
    // Only the legacy rules count a zone that the VM excludes towards the skew.
    for (const char* zone : {"none", "0", "1"}) {
      vm = original;
      vm.required.push_back({.key = "zone", .op = LabelOperator::kNotIn, .values = {zone}});
      claim.legacy_rules = false;
      differences += is_rejected();
      claim.legacy_rules = true;
      ASSERT_FALSE(is_rejected());
    }
  });
  EXPECT_GT(differences, 20U);
}

TEST(SearchPropertyTest, RefusalCountsAreExact) {
  ForRandomRequests([](Engine& engine, Transaction&, const Claim& claim) {
    const Scan scan = ScanNodes(engine.ledger, claim);
    const Refusal refusal = CountReasons(engine, claim);
    ASSERT_EQ(refusal.reasons, scan.reasons);
    ASSERT_EQ(refusal.nearest == kNoNode, scan.least_lack == kInfeasible);
    if (refusal.nearest == kNoNode) return;
    ASSERT_NEAR(refusal.lacks, scan.least_lack, 1e-4);
  });
}

TEST(SearchPropertyTest, TreeAndColumnsAgreeOnScoreAndRow) {
  size_t compared = 0;
  ForRandomRequests([&](Engine& engine, Transaction&, const Claim& claim) {
    const Query query(engine, claim);
    if (query.policy().weights.unusable > 0 || engine.index.tree().root() == NodeTree::kNone)
      return;
    NodeSet set = engine.index.schedulable();
    for (const auto& [constraint, reason] : query.constraints().hard()) {
      if (constraint->stage() == Constraint::Stage::kPrefilter) set = constraint->Keep(set, 0);
    }
    const std::optional<Candidate> by_tree = SearchTree(query, set);
    if (!by_tree) return;
    ++compared;
    const Candidate by_columns = ScanColumns(query, set);
    ASSERT_EQ(by_tree->score, by_columns.score);
    ASSERT_EQ(by_tree->row, by_columns.row);
  });
  EXPECT_GT(compared, 5000U);
}

// A new engine has a rebuilt index, and this one caches nothing.
TEST(SearchPropertyTest, DecisionsDoNotDependOnTheHistoryOfIndexOrCache) {
  size_t step = 0;
  ForRandomRequests([&](Engine& engine, Transaction& transaction, const Claim& claim) {
    const PolicyState before = engine.policy_state;
    const NodeId node = SelectNode(engine, transaction, claim);
    if (++step % 4 != 0) return;
    Engine fresh(engine.ledger, {.cache_bytes = 0});
    fresh.policy_state = before;
    Transaction other(fresh.journal);
    ASSERT_EQ(SelectNode(fresh, other, claim), node);
  });
}

TEST(SearchPropertyTest, CustomScoresAndFiltersAreExact) {
  ForRandomRequests([](Engine& engine, Transaction& transaction, const Claim& claim) {
    const auto custom = [](const Fleet&, NodeId node, const VmSpec& vm) {
      const uint32_t kind = (static_cast<uint32_t>(node) + vm.resources.memory_mib) % 97;
      return kind % 2 == 1 ? kInfeasible : static_cast<float>(kind) * 1000;
    };
    engine.plugins.unnamed = {custom};
    const auto custom_of = [&](NodeId node) {
      return custom(engine.ledger.fleet(), node, *claim.vm);
    };
    float best = kInfeasible;
    for (const size_t row : ScanNodes(engine.ledger, claim).fitting)
      best = std::min(best, custom_of(Fleet::IdOfRow(row)));
    const NodeId node = SelectNode(engine, transaction, claim);
    ASSERT_EQ(node == kNoNode, best == kInfeasible);
    if (node == kNoNode || FindPolicy(claim.vm->policy)->order != Order::kBest) return;
    ASSERT_EQ(custom_of(node), best);
  });
}

// Dense and sparse ranges of rows, in a fleet that is large enough for the scan to be chosen.
TEST(SearchPropertyTest, FindsTheBestOfAnyRangeOfALargeFleet) {
  constexpr uint32_t kNodes = 6000;
  RandomCluster random(1);
  Scheduler scheduler;
  for (uint32_t i = 0; i < kNodes; ++i) {
    const std::string name = absl::StrCat(i);
    ASSERT_TRUE(
        scheduler
            .AddNode(
                {.name = name, .capacity = {8U << random.Below(3), 64}, .labels = {{"row", name}}})
            .ok());
  }
  for (int step = 0; step < 200; ++step) {
    const uint32_t first = random.Below(kNodes - 10);
    const PlaceRequest request = {
        .vm = {.resources = {1 + random.Below(8), 1},
               .required = {{"row", LabelOperator::kGreater, {absl::StrCat(first)}},
                            {"row",
                             LabelOperator::kLess,
                             {absl::StrCat(first + (10U << random.Below(9)))}}},
               .policy = step % 2 == 0 ? "least_available" : "most_available"}};
    const auto best = scheduler.BestNodes(request, 2).value();
    ASSERT_LT(std::pair(best.at(0).score, best[0].node), std::pair(best.at(1).score, best[1].node))
        << step;
    ASSERT_EQ(scheduler.Place(request)->node(), best[0].node) << step;
  }
}

TEST(SearchPropertyTest, TheIndexRecoversFromAnOverrunChangeLog) {
  Scheduler scheduler;
  for (int i = 0; i < 40; ++i) {
    ASSERT_TRUE(scheduler.AddNode({.name = absl::StrCat("n", i), .capacity = {1, 1}}).ok());
  }
  const PlaceRequest request = {.vm = {.resources = {1, 1}}};
  ASSERT_EQ(scheduler.Place(request)->node(), NodeId{1});
  scheduler.SetCordoned(NodeId{2}, true);
  for (size_t i = 0; i < ChangeLog::kKept; ++i) scheduler.SetCordoned(NodeId{40}, false);
  EXPECT_EQ(scheduler.Place(request)->node(), NodeId{3});
}

}  // namespace
}  // namespace blixard::scheduler
