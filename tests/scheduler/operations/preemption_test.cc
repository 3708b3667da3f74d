#include "scheduler/operations/preemption.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "scheduler/operations/ties.h"
#include "scheduler/search/query.h"
#include "tests/scheduler/operations/test_cluster.h"
#include "tests/scheduler/random_cluster.h"

namespace blixard::scheduler {
namespace {

using Ids = std::vector<uint64_t>;

struct PreemptionTest : testing::Test, TestCluster {
  void AddVictim(NodeId node, uint32_t vcpus, int32_t priority = 0,
                 const std::vector<std::string>& groups = {}) {
    AddVm(node, vcpus, groups).priority = priority;
    index.Add(vms.back());
  }
  Preemption Plan(const std::vector<Preemptor>& gang, uint32_t allowance = UINT32_MAX) {
    Transaction transaction(engine.journal);
    Preemption result =
        PlanPreemption(engine, transaction, index, gang, [&](auto) { return allowance; });
    size_t booked = 0;
    for (size_t row = 0; row < ledger.fleet().rows(); ++row) booked += ledger.fleet().room(row).vms;
    EXPECT_EQ(booked, vms.size() + result.holdings.size() - result.victims.size());
    std::ranges::sort(result.victims);
    return result;
  }

  PreemptibleIndex index;
};

TEST_F(PreemptionTest, PrefersFewerVictimsThenLowerPriorities) {
  const NodeId first = AddNode(4);
  for (int i = 0; i < 2; ++i) AddVictim(first, 2, 0);
  AddVictim(AddNode(4), 4, 2);
  AddVictim(AddNode(4), 4, 1);
  EXPECT_EQ(Plan({{Resolve(4), 3}}).victims, Ids{3});
  EXPECT_EQ(Plan({{Resolve(4), 3, first}}).victims, (Ids{0, 1}));
  EXPECT_EQ(Plan({{Resolve(4), 1}}).victims, (Ids{0, 1}));
  EXPECT_FALSE(Plan({{Resolve(4), 0}}).ok());
  index.Remove(3);
  EXPECT_EQ(Plan({{Resolve(4), 3}}).victims, Ids{2});
  const NodeId empty = AddNode(4);
  EXPECT_EQ(Plan({{Resolve(4), 3}}).holdings, std::vector<Holding>{{empty}});
}

TEST_F(PreemptionTest, EvictsManySmallVmsAtManyPriorities) {
  const NodeId node = AddNode(40);
  for (int32_t i = 0; i < 40; ++i) AddVictim(node, 1, i);
  for (int32_t priority = 1; priority <= 40; ++priority) {
    EXPECT_EQ(Plan({{Resolve(20), priority}}).victims.size(), priority < 20 ? 0U : 20U);
  }
}

TEST_F(PreemptionTest, GangSharesTheAllowanceAndFailsAsAWhole) {
  DefineGroup("g", {.kind = GroupRuleKind::kApart});
  for (int i = 0; i < 2; ++i) AddVictim(AddNode(4), 4, 0, {"g"});
  const Preemptor vm = {Resolve(4), 1};
  EXPECT_FALSE(Plan({vm, vm}, 1).ok());
  EXPECT_EQ(Plan({vm, vm}, 2).victims, (Ids{0, 1}));
}

TEST_F(PreemptionTest, GangTriesAnotherRack) {
  DefineGroup("g", {.kind = GroupRuleKind::kTogether, .key = "rack"});
  for (const char* rack : {"a", "b", "b"}) AddVictim(AddNode(4, rack), 4);
  const Preemptor vm = {Resolve(4, {"g"}), 1};
  EXPECT_EQ(Plan({vm, vm}).victims, (Ids{1, 2}));
}

TEST_F(PreemptionTest, GangSparesAVictimThatALaterEvictionMakesUnnecessary) {
  const NodeId node = AddNode(6);
  AddVictim(node, 2, 0);
  AddVictim(node, 4, 1);
  EXPECT_EQ(Plan({{Resolve(2), 2}, {Resolve(2), 2}}).victims, Ids{1});
}

TEST_F(PreemptionTest, EvictionsDoNotMakeRoomInTheQuota) {
  for (int i = 0; i < 2; ++i) AddVictim(AddNode(4), 4);
  TenantQuota quota;
  quota.amounts.vms = 3;
  ASSERT_TRUE(ledger.SetQuota("default", quota).ok());
  const Preemptor vm = {Resolve(4), 1};
  EXPECT_EQ(Plan({vm, vm}).verdict, Decision::Verdict::kOverQuota);
  EXPECT_TRUE(Plan({vm}).ok());
}

// Tries every subset on every node, with at most one victim per group. SIZE_MAX: none helps.
size_t FewestVictims(TestCluster& cluster, const Preemptor& preemptor) {
  const GroupIds ties = FindTyingGroups(cluster.ledger.groups(), preemptor.claim);
  size_t fewest = SIZE_MAX;
  for (size_t row = 0; row < cluster.ledger.fleet().rows(); ++row) {
    const NodeId node = Fleet::IdOfRow(row);
    std::vector<ResidentVm> vms = cluster.vms;
    std::erase_if(vms, [&](const ResidentVm& vm) {
      return vm.holding.node != node || vm.priority >= preemptor.priority ||
             IsInAny(vm.claim, ties);
    });
    for (size_t subset = 0; subset < size_t{1} << vms.size(); ++subset) {
      const auto size = static_cast<size_t>(std::popcount(subset));
      if (size >= fewest) continue;
      Transaction trial(cluster.engine.journal);
      std::set<GroupTable::GroupId> disrupted;
      bool is_allowed = true;
      for (size_t i = 0; i < vms.size(); ++i) {
        if ((subset >> i & 1) == 0) continue;
        trial.Release(vms[i].claim, vms[i].holding);
        for (const auto group : GroupsOf(vms[i].claim)) {
          is_allowed &= disrupted.insert(group).second;
        }
      }
      if (is_allowed &&
          CheckNode(cluster.engine, preemptor.claim, node, CheckFor::kPlacement) == Misfit::kNone) {
        fewest = size;
      }
    }
  }
  return fewest;
}

TEST(PreemptionPropertyTest, MatchesAnExhaustiveSearch) {
  size_t evicted = 0;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    RandomCluster random(seed);
    Scheduler scheduler;
    random.Populate(scheduler, 8);
    for (int i = 0; i < 150; ++i) random.Place(scheduler, random.Request()).IgnoreError();
    TestCluster cluster(scheduler, random.vms());
    PreemptibleIndex index;
    for (ResidentVm& vm : cluster.vms) {
      vm.priority = static_cast<int32_t>(random.Below(4));
      index.Add(vm);
    }
    for (uint64_t id = 1000; id < 1040; ++id) {
      Transaction transaction(cluster.engine.journal);
      Preemptor vm = {cluster.Resolve(random.Request()), static_cast<int32_t>(random.Below(5))};
      vm.claim.counts_for_tenant = false;
      vm.claim.tenant = {};
      const size_t fewest = FewestVictims(cluster, vm);
      const Preemption result =
          PlanPreemption(cluster.engine, transaction, index, {vm}, [](auto) { return 1U; });
      ASSERT_EQ(result.ok() ? result.victims.size() : SIZE_MAX, fewest) << "VM " << id;
      if (!result.ok()) continue;
      transaction.Commit();
      for (const uint64_t victim : result.victims) {
        index.Remove(victim);
        evicted += std::erase_if(cluster.vms, [&](const auto& each) { return each.id == victim; });
      }
      cluster.vms.push_back({id, vm.claim, result.holdings[0], vm.priority});
      index.Add(cluster.vms.back());
    }
  }
  EXPECT_GT(evicted, 100U);
}

}  // namespace

}  // namespace blixard::scheduler
