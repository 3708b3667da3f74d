// The index against a plain scan, on clusters that keep changing.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/core/scheduler_access.h"
#include "scheduler/index/set_kernels.h"
#include "scheduler/model/policies.h"
#include "scheduler/operations/trial.h"
#include "scheduler/planners/explain.h"
#include "scheduler/search/column_scan.h"
#include "scheduler/search/engine.h"
#include "scheduler/search/load_penalty.h"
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

std::shared_ptr<const LoadSummary> DrawLoad(const Fleet& fleet, RandomCluster& random) {
  const auto load = std::make_shared<LoadSummary>(LoadSummary{.threshold = 0.8F});
  for (size_t row = 0; row < fleet.rows(); ++row) {
    load->nodes.push_back({.registration = fleet.room(row).registration,
                           .busy = {static_cast<float>(random.Below(20'000)),
                                    static_cast<float>(random.Below(20'000))}});
  }
  return load;
}

// Calls `check(engine, claim)` after each change, within a transaction that is then committed.
// The seeds above kPlainSeeds have pools, CPU features and cell resources, and at times a failover
// reserve, measured load and avoided nodes.
constexpr uint64_t kPlainSeeds = 18;
void ForRandomRequests(const auto& check, uint64_t seeds = kPlainSeeds + 12) {
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    RandomCluster random(seed, seed > kPlainSeeds);
    Scheduler scheduler;
    random.Populate(scheduler, std::array{12, 150, 700}[seed % 3]);
    for (size_t row = 0; seed > kPlainSeeds && row < scheduler.fleet().rows(); row += 4) {
      const auto vcpu_milli = static_cast<uint32_t>(scheduler.fleet().room(row).promised[0]);
      scheduler
          .Adopt({.vm = {{vcpu_milli, 1}},
                  .node = std::string(scheduler.fleet().name(Fleet::IdOfRow(row)))})
          .IgnoreError();
    }
    Engine engine(LedgerOf(scheduler), {});
    for (int step = 0; step < 500; ++step) {
      SCOPED_TRACE(testing::Message() << "seed " << seed << ", step " << step);
      for (int i = 0; i < 4; ++i) random.Change(scheduler);
      const PlaceRequest request = random.Request();
      Transaction transaction(engine.journal);
      Claim claim = transaction.Resolve(request.view()).value();
      scheduler.fleet().DeferDisk(request.vm, claim.demand);
      claim.cpu_features = random.CpuFeatures();
      std::vector<uint64_t> avoided;
      if (seed > kPlainSeeds) {
        transaction.SetFailoverReserve(step % 8 == 0 ? 90 - random.Below(30) : 0);
        if (step % 50 == 0)
          engine.policy_state.load =
              step % 150 == 0 ? DrawLoad(scheduler.fleet(), random) : nullptr;
        for (size_t row = 0; step % 7 == 0 && row < scheduler.fleet().rows();
             row += 1 + random.Below(3))
          Exclude(avoided, row);
        if (!avoided.empty()) claim.avoided_rows = &avoided;
      }
      check(engine, transaction, claim);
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

TEST(SearchPropertyTest, RefusalCountsAreExact) {
  std::array<uint64_t, kMisfits> seen{};
  ForRandomRequests([&](Engine& engine, Transaction&, const Claim& claim) {
    const Scan scan = ScanNodes(engine.ledger, claim);
    for (size_t i = 0; i < kMisfits; ++i) seen[i] += scan.reasons[i];
    const Refusal refusal = CountReasons(engine, claim);
    ASSERT_EQ(refusal.reasons, scan.reasons);
    // What a node lacks of a disk that might be pooled has no measure.
    if (claim.demand.storage_pool == kNodesDefaultPool) return;
    ASSERT_EQ(refusal.nearest == kNoNode, scan.least_lack == kInfeasible);
    if (refusal.nearest == kNoNode) return;
    ASSERT_NEAR(refusal.lacks, scan.least_lack, 1e-4);
  });
  for (size_t i = 0; i < kMisfits; ++i)
    EXPECT_TRUE(seen[i] > 1000 || static_cast<Misfit>(i) == Misfit::kFilter)
        << i << ": " << seen[i];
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

// A few sizes recur, and the others displace their tiers.
TEST(SearchPropertyTest, KeptTiersOfTheLoadEqualTheirDefinition) {
  RandomCluster random(1);
  Scheduler scheduler;
  random.Populate(scheduler, 250);
  Engine engine(LedgerOf(scheduler), {});
  for (int step = 0; step < 1500; ++step) {
    if (step % 400 == 0) engine.policy_state.load = DrawLoad(scheduler.fleet(), random);
    if (step % 10 == 0) {
      ASSERT_TRUE(
          scheduler.AddNode({.name = absl::StrCat("new", step), .capacity = {9000, 9000}}).ok());
    }
    random.Change(scheduler);
    const VmSpec vm = {.resources = {step % 3 == 0 ? 1 + random.Below(9000) : 2000, 1000}};
    const Claim claim = {.vm = &vm, .demand = scheduler.fleet().Count(vm)};
    const Query query(engine, claim);
    const Constraint& load = *query.constraints().soft().back();
    std::vector<uint64_t> words(engine.index.words());
    for (uint64_t& word : words) word = random.Below(2) == 0 ? 0 : UINT64_MAX;
    const NodeSet set = Intersect(engine.index.schedulable(), words, engine.scratch);
    const uint32_t limit = random.Below(3);
    const NodeSet kept = load.Keep(set, limit);
    for (size_t row = 0; row < scheduler.fleet().rows(); ++row)
      ASSERT_EQ(kept.Contains(row), set.Contains(row) && load.Violations(row) <= limit) << step;
  }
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

// Most tight fits are on nodes that the request cannot use, so the tree gives up. There are also
// too many tenants and tolerations to cache a bitmap for each.
TEST(SearchPropertyTest, FindsTheBestAmongGapsOfOtherTenants) {
  RandomCluster random(1);
  Scheduler scheduler;
  for (uint32_t i = 0; i < 15'000; ++i) {
    const std::string owner = absl::StrCat(i / 100);
    NodeSpec node = {.name = absl::StrCat(i),
                     .capacity = {(3 + random.Below(4)) * 16'000, 200'000 + random.Below(99'000)},
                     .labels = {{"cost", absl::StrCat(random.Below(3))}}};
    if (i % 3 == 0) node.tenants = {owner};
    if (i % 3 == 1) node.taints = {{"owner", owner}};
    ASSERT_TRUE(scheduler.AddNode(node).ok());
    const uint32_t free_vcpus =
        i % 3 == 2 ? 6 + random.Below(i % 2 == 0 ? 3 : 40) : random.Below(40);
    const Resources used = {node.capacity.vcpu_milli - free_vcpus * 1000,
                            1 + random.Below(200'000)};
    ASSERT_TRUE(scheduler.Adopt({.vm = {.resources = used}, .node = node.name}).ok());
  }
  Engine engine(LedgerOf(scheduler), {});
  for (int step = 0; step < 150; ++step) {
    const PlaceRequest request = {
        .vm = {.resources = {500 + random.Below(16'000), 1 + random.Below(99'000)},
               .tolerations = {{.key = "owner", .value = absl::StrCat(random.Below(300))}},
               .policy =
                   std::array{"least_available", "cost_optimized", "most_available", ""}[step % 4]},
        .tenant = absl::StrCat(random.Below(300))};
    Transaction transaction(engine.journal);
    const Claim claim = transaction.Resolve(request.view()).value();
    const Scan scan = ScanNodes(engine.ledger, claim);
    const Refusal refusal = CountReasons(engine, claim);
    ASSERT_EQ(refusal.reasons, scan.reasons) << step;
    ASSERT_NEAR(refusal.lacks, scan.least_lack == kInfeasible ? 0 : scan.least_lack, 1e-6) << step;
    const size_t chosen = Fleet::RowOf(SelectNode(engine, transaction, claim));
    ASSERT_TRUE(std::ranges::binary_search(scan.fitting, chosen)) << step;
    if (request.vm.policy.empty()) continue;
    const Query query(engine, claim);
    ASSERT_EQ(chosen, *std::ranges::min_element(scan.fitting, {},
                                                [&](size_t row) { return query.Score(row); }))
        << step;
  }
}

TEST(SearchPropertyTest, PoolsAndCellsHaveBookedWhatTheirVmsUse) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    RandomCluster random(seed, /*has_pools=*/true);
    Scheduler scheduler;
    random.Populate(scheduler, 40);
    for (int step = 0; step < 3000; ++step) random.Change(scheduler);
    std::map<std::string, uint64_t> used;
    for (const PlacedVm& vm : random.vms()) {
      const VmSpec spec = scheduler.spec(vm);
      used[spec.storage_pool] += spec.resources.disk_gib;
      for (const auto& [name, amount] : spec.pools) used[name] += amount;
    }
    const Fleet& fleet = scheduler.fleet();
    for (const PoolId id : fleet.pools().List())
      EXPECT_EQ(fleet.pools().at(id).used, used[fleet.pools().at(id).spec.name]) << seed;
    for (const PlacedVm& vm : random.vms()) scheduler.Remove(vm);
    for (const PoolId id : fleet.pools().List()) EXPECT_EQ(fleet.pools().at(id).claims, 0U) << seed;
    for (size_t row = 0; row < fleet.rows(); ++row) {
      for (const auto& resource : fleet.parts(row).cell_resources)
        EXPECT_EQ(resource.free, resource.promised) << seed;
    }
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
