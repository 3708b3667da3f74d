// The plans of RebalanceGoal::kLoad on random clusters.
#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <deque>
#include <vector>

#include "absl/strings/str_cat.h"
#include "memory_optimization/split_mix.h"
#include "scheduler/operations/rebalance.h"
#include "scheduler/operations/rule_excess.h"
#include "tests/scheduler/operations/plan_checker.h"
#include "tests/scheduler/random_cluster.h"
#include "tests/seed.h"

namespace blixard::scheduler {
namespace {

constexpr uint32_t kPlannedAt = 1000;

// A few nodes with steady load, among many unsuitable ones. It scores moves by the formulas of
// docs/balancing.md, without the library.
class PaddedCluster {
 public:
  PaddedCluster(uint64_t seed, uint32_t padding) : random_(seed) {
    cluster.DefineGroup("g", {.kind = GroupRuleKind::kApart});
    for (uint32_t real = 2 + Below(4); real + padding > 0;) {
      if (Below(real + padding) < real) {
        --real;
        AddRealNode();
      } else {
        --padding;
        AddUnsuitableNode();
      }
    }
  }

  // Not positive for a move that is not allowed.
  double ProfitOf(size_t vm, size_t row) const {
    const size_t source = Fleet::RowOf(cluster.vms[vm].holding.node);
    const Node to = nodes_[row].With(uses_[vm], 1);
    const Node from = nodes_[source].With(uses_[vm], -1);
    if (row == source || !cluster.vms[vm].is_movable || to.is_tainted || to.use.members > 1 ||
        to.use.gib > kGib || to.use.booked_gib > kGib * to.overcommit)
      return 0;
    return nodes_[source].Score() - from.Score() + nodes_[row].Score() - to.Score() -
           (9 + 3.0 * uses_[vm].booked_gib / 16);
  }
  double FindBestProfit() const {
    double best = 0;
    for (const ResidentVm& vm : cluster.vms) {
      for (size_t row = 0; vm.is_movable && row < nodes_.size(); ++row)
        best = std::max(best, ProfitOf(vm.id, row));
    }
    return best;
  }
  size_t CountOverloaded() const {
    return std::ranges::count_if(nodes_, [](const Node& node) { return node.Score() > 0; });
  }

  TestCluster cluster;

 private:
  static constexpr int kGib = 64;
  struct Use {
    int milli = 0;  // a multiple of 128, which a history stores exactly
    int gib = 0;
    int booked_gib = 0;
    int members = 0;
  };
  struct Node {
    int cores = 8;
    int overcommit = 1;
    bool is_tainted = false;
    Use use{};

    Node With(const Use& vm, int sign) const {
      return {cores,
              overcommit,
              is_tainted,
              {use.milli + sign * vm.milli, use.gib + sign * vm.gib,
               use.booked_gib + sign * vm.booked_gib, use.members + sign * vm.members}};
    }
    double Score() const {
      const double cpu = std::max(use.milli / 1000.0 / cores - 0.85, 0.0);
      const double memory =
          overcommit > 1 && use.booked_gib >= kGib ? std::max(1.0 * use.gib / kGib - 0.9, 0.0) : 0;
      return 1000 * cores * (cpu * cpu + 2.25 * memory * memory) +
             1e9 * std::max(use.gib - kGib, 0);
    }
  };

  uint32_t Below(uint32_t end) { return static_cast<uint32_t>(random_.Below(end)); }
  int Draw(int end) { return static_cast<int>(Below(end)); }

  void AddNode(const Node& node) {
    NodeSpec spec = {.name = absl::StrCat("n", nodes_.size()),
                     .capacity = {1000U * node.cores, 1024 * kGib},
                     .overcommit = {.vcpu = 10'000, .memory = 1000U * node.overcommit}};
    if (node.is_tainted) spec.taints = {{.key = "other"}};
    ASSERT_TRUE(cluster.ledger.AddNode(spec).ok());
    nodes_.push_back(node);
  }
  ResidentVm& AddVm(const Use& use) {
    PlaceRequest request = {.vm = {{4000, 1024U * use.booked_gib}}};
    if (use.members > 0) request.groups = {"g"};
    ResidentVm& vm =
        cluster.AddVm(cluster.Resolve(request), {.node = Fleet::IdOfRow(nodes_.size() - 1)});
    vm.load = &histories_.emplace_back();
    for (uint32_t i = 0; i < LoadHistory::kMinSamples; ++i)
      histories_.back().Record(kPlannedAt - i, {static_cast<uint32_t>(use.milli), 1024U * use.gib});
    uses_.push_back(use);
    nodes_.back() = nodes_.back().With(use, 1);
    return vm;
  }
  void AddRealNode() {
    AddNode({.cores = 8 << Draw(2), .overcommit = 1 + Draw(2)});
    for (int i = Draw(9); i > 0; --i) {
      const int gib = 4 << Draw(4);
      if (nodes_.back().use.booked_gib + gib > kGib * nodes_.back().overcommit) continue;
      AddVm({128 * Draw(40), gib - Draw(3), gib, i == 1}).is_movable = Draw(5) > 0;
    }
  }
  // It is idle, but tainted, fully booked or out of memory.
  void AddUnsuitableNode() {
    const int kind = Draw(3);
    AddNode({.overcommit = kind == 2 ? 2 : 1, .is_tainted = kind == 0});
    if (kind > 0) AddVm({.gib = kind == 2 ? 63 : 1, .booked_gib = 63}).is_movable = false;
  }

  memory::SplitMix random_;
  std::vector<Node> nodes_;
  std::vector<Use> uses_;
  std::deque<LoadHistory> histories_;
};

TEST(LoadPropertyTest, FindsTheMoveOfAnExhaustiveSearchOrSaysWhyThereIsNone) {
  constexpr double kRounding = 0.5;
  memory::SplitMix seeds(TestSeed());
  size_t moves = 0;
  size_t stuck = 0;
  for (uint32_t run = 0; run < 400; ++run) {
    SCOPED_TRACE(run);
    // A large cluster is searched only up to the first window with a worthwhile target.
    const bool is_large = run % 40 == 0;
    PaddedCluster padded(seeds.Next(), is_large ? 2500 : run % 80);
    const RebalancePlan plan =
        PlanRebalance(padded.cluster.engine, padded.cluster.vms,
                      {.goal = RebalanceGoal::kLoad, .max_moves = 1, .load = {.now = kPlannedAt}},
                      kNeverCancelled)
            .value();
    ASSERT_FALSE(plan.is_truncated);
    ASSERT_EQ(plan.stuck_nodes.size() + plan.moves.size(), padded.CountOverloaded());
    if (plan.moves.empty()) {
      ASSERT_LT(padded.FindBestProfit(), kRounding);
      stuck += plan.stuck_nodes.size();
      continue;
    }
    ++moves;
    const double profit = padded.ProfitOf(plan.moves[0].vm, Fleet::RowOf(plan.moves[0].to.node));
    ASSERT_GT(profit, is_large ? 0 : std::max(padded.FindBestProfit() - kRounding, 0.0));
  }
  EXPECT_GT(moves, 100U);
  EXPECT_GT(stuck, 10U);
}

TEST(LoadPropertyTest, PlansObeyEveryRuleGainWhatTheyStateAndConverge) {
  size_t moves = 0;
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE(seed);
    RandomCluster random(seed);
    Scheduler scheduler;
    random.Populate(scheduler, 12);
    for (uint32_t i = 0; i < 100; ++i) {
      random.Place(scheduler, random.Request()).IgnoreError();
      random.Change(scheduler);
    }
    TestCluster cluster(scheduler, random.vms());
    std::vector<LoadHistory> histories(cluster.vms.size());
    for (ResidentVm& vm : cluster.vms) {
      vm.is_movable = random.Below(10) > 0;
      if (random.Below(10) > 0) vm.load = &histories[vm.id];
      for (uint32_t i = 0; i < 20; ++i)
        histories[vm.id].Record(
            kPlannedAt - i,
            {.cpu_milli = random.Below(1 + 2 * vm.claim.demand.resources.vcpu_milli)});
    }
    for (int run = 0;; ++run) {
      ASSERT_LT(run, 50);
      const RebalancePlan plan =
          PlanRebalance(cluster.engine, cluster.vms,
                        {.goal = RebalanceGoal::kLoad,
                         .max_moves = 5,
                         .load = {.now = kPlannedAt, .threshold_percent = 50}},
                        kNeverCancelled)
              .value();
      if (plan.moves.empty()) break;
      ASSERT_EQ(PlanChecker(cluster).Replay(plan.moves), "");
      ASSERT_LE(plan.violations_after, plan.violations_before);
      double stated = 0;
      int restored = 0;
      for (size_t i = 0; i < plan.moves.size(); ++i) {
        const ResidentVm& vm = cluster.vms[plan.moves[i].vm];
        const LoadGain& gain = plan.load_gains[i];
        ASSERT_TRUE(vm.load != nullptr || gain.restores_rule);
        stated += plan.moves[i].with_previous && !gain.makes_room ? 0 : gain.gain;
        ASSERT_TRUE(gain.gain > 0 || gain.makes_room ||
                    (i > 0 && plan.load_gains[i - 1].makes_room));
        restored += CountRestored(cluster.ledger, vm, Fleet::RowOf(plan.moves[i].to.node));
        cluster.Apply({plan.moves[i]});
      }
      ASSERT_GE(plan.before - plan.after + 60 * restored, stated - std::abs(stated) / 1000 - 0.01);
      moves += plan.moves.size();
    }
  }
  EXPECT_GT(moves, 200U);
}

}  // namespace

}  // namespace blixard::scheduler
