// Rollback, dry runs and budgets, through the public Scheduler.
#include <gtest/gtest.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/state/pooled_name.h"
#include "tests/scheduler/random_cluster.h"

namespace blixard::scheduler {
namespace {

void ExpectSameState(const Scheduler& a, const Scheduler& b) {
  ASSERT_EQ(a.fleet().rows(), b.fleet().rows());
  for (size_t row = 0; row < a.fleet().rows(); ++row) {
    ASSERT_EQ(a.fleet().room(row).free, b.fleet().room(row).free);
    ASSERT_EQ(a.fleet().room(row).vms, b.fleet().room(row).vms);
    ASSERT_EQ(a.fleet().expected_end(row), b.fleet().expected_end(row));
    ASSERT_TRUE(a.fleet().parts(row) == b.fleet().parts(row));
    ASSERT_EQ(a.VmsOn(Fleet::IdOfRow(row)).size(), a.fleet().room(row).vms);
  }
  a.tenants().ForEach([&](const TenantTable::Tenant& tenant) {
    const TenantTable::Tenant* other = b.tenants().Find(tenant.name);
    ASSERT_NE(other, nullptr) << tenant.name;
    EXPECT_TRUE(tenant.used == other->used && tenant.others_used == other->others_used);
  });
}

// Everything that runs in a transaction and rolls back.
void TryThings(Scheduler& scheduler, RandomCluster& random, const std::vector<PlacedVm>& vms) {
  std::vector<PlaceRequest> gang = {random.Request(), random.Request(), random.Request()};
  EXPECT_TRUE(scheduler.DryRun(gang).ok());
  EXPECT_TRUE(scheduler.CountThatFit(gang[0], 20).ok());
  EXPECT_TRUE(scheduler.Find(gang[1].view()).ok());
  EXPECT_TRUE(scheduler.BestNodes(gang[2], 3).ok());
  const VmSpec too_large = {.resources = {kMaxAmount, 1}};
  gang.push_back({.vm = too_large});
  EXPECT_FALSE(scheduler.PlaceMany(gang, gang.size()).ok());
  if (vms.empty()) return;
  PlacedVm vm = vms[random.Below(vms.size())];
  EXPECT_FALSE(scheduler.Change(vm, too_large).ok());
}

TEST(PlannersTest, RollbackRestoresTheStateAndTheNextDecision) {
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    std::array<RandomCluster, 3> random = {RandomCluster(seed), RandomCluster(seed),
                                           RandomCluster(seed + 100)};
    Scheduler disturbed, undisturbed, unused;
    random[0].Populate(disturbed, 60);
    random[1].Populate(undisturbed, 60);
    random[2].Populate(unused, 60);
    for (int step = 0; step < 400; ++step) {
      SCOPED_TRACE(testing::Message() << "seed " << seed << ", step " << step);
      TryThings(disturbed, random[2], random[0].vms());
      random[0].Change(disturbed);
      random[1].Change(undisturbed);
      ExpectSameState(disturbed, undisturbed);
      ASSERT_FALSE(HasFailure());
    }
  }
}

TEST(PlannersTest, DryRunFindAndExplainNameTheRealNode) {
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    RandomCluster random(seed);
    Scheduler scheduler;
    random.Populate(scheduler, 200);
    for (int step = 0; step < 400; ++step) {
      SCOPED_TRACE(testing::Message() << "seed " << seed << ", step " << step);
      random.Change(scheduler);
      const PlaceRequest request = random.Request();
      const absl::StatusOr<Holding> tried = scheduler.DryRun({request})->front();
      const NodeId found = scheduler.Find(request.view())->node;
      const auto best = scheduler.BestNodes(request, 1).value();
      const absl::StatusOr<PlacedVm> placed = random.Place(scheduler, request);
      ASSERT_EQ(tried.status(), placed.status());
      if (!placed.ok()) continue;
      ASSERT_EQ(*tried, placed->holding);
      ASSERT_EQ(found, placed->node());
      ASSERT_EQ(best.at(0).node, placed->node());
    }
  }
}

TEST(PlannersTest, AnExhaustedBudgetIsNotReportedAsNoFit) {
  Scheduler scheduler(SchedulerOptions{.work_per_request = 1});
  ASSERT_TRUE(scheduler.AddNode({.name = "a", .capacity = {100, 100}}).ok());
  const std::vector<PlaceRequest> batch(3, {.vm = {.resources = {1, 1}}});
  EXPECT_TRUE(absl::IsAborted(scheduler.PlaceMany(batch, 3).status()));
  EXPECT_TRUE(absl::IsAborted(scheduler.CountThatFit(batch[0], 3).status()));
  EXPECT_TRUE(scheduler.VmsOn(NodeId{1}).empty());
  const auto vms = scheduler.PlaceMany(batch).value();
  EXPECT_TRUE(vms[0].ok());
  EXPECT_TRUE(absl::IsAborted(vms[1].status()));
  EXPECT_TRUE(scheduler.Place(batch[0]).ok());
}

TEST(PlannersTest, UnknownLabelKeysCostNoPassOverTheNodes) {
  Scheduler scheduler(SchedulerOptions{.work_per_request = 3000});
  RandomCluster(1).Populate(scheduler, 1000);
  std::vector<PlaceRequest> batch(10, {.vm = {.resources = {1, 1}}});
  for (size_t i = 0; i < batch.size(); ++i)
    batch[i].vm.required = {{absl::StrCat("key", i), LabelOperator::kExists}};
  EXPECT_TRUE(absl::IsResourceExhausted(scheduler.PlaceMany(batch)->back().status()));
}

TEST(PlannersTest, AnAffinityGroupStartsInTheDomainWithTheMostRoom) {
  Scheduler scheduler;
  for (const char* name : {"a", "b"}) {
    ASSERT_TRUE(
        scheduler.AddNode({.name = name, .capacity = {16, 64}, .labels = {{"rack", name}}}).ok());
  }
  ASSERT_TRUE(scheduler.Place({.vm = {.resources = {12, 8}}}).ok());
  ASSERT_TRUE(
      scheduler.DefineGroup("app", {{.kind = GroupRuleKind::kTogether, .key = "rack"}}).ok());
  const std::vector<PlaceRequest> gang(2, {.vm = {.resources = {4, 8}}, .groups = {"app"}});
  ASSERT_TRUE(scheduler.PlaceMany(gang, 2).ok());
  EXPECT_EQ(scheduler.VmsOn(scheduler.fleet().Find("b")).size(), 2U);
}

TEST(PlannersTest, CachesStayWithinTheirBudget) {
  constexpr size_t kBudget = size_t{1} << 20;
  Scheduler scheduler(SchedulerOptions{.cache_bytes = kBudget});
  RandomCluster(1).Populate(scheduler, 1000);
  for (int i = 0; i < 5000; ++i) {
    const VmSpec vm = {.resources = {1, 1},
                       .required = {{.key = "zone", .values = {"1", absl::StrCat("x", i)}}}};
    ASSERT_NE(scheduler.Find({.vm = vm})->node, kNoNode);
    ASSERT_LE(scheduler.ComputeCacheBytes(), kBudget);
  }
  EXPECT_GT(scheduler.ComputeCacheBytes(), kBudget * 3 / 4);
}

TEST(PlannersTest, UnusedNamesLeaveTheStringPool) {
  Scheduler scheduler;
  const NodeId node = scheduler
                          .AddNode({.name = "a",
                                    .capacity = {1, 1},
                                    .devices = {{"model"}},
                                    .labels = {{"key", "value"}}})
                          .value();
  ASSERT_TRUE(scheduler.DefineGroup("group", {{.key = "key"}}).ok());
  const PlacedVm vm = scheduler.Place({.vm = {.resources = {1, 1}}, .tenant = "tenant"}).value();
  const auto names = {"model", "key", "value", "tenant"};
  for (const char* name : names) EXPECT_TRUE(PooledName::Pool().Find(name)) << name;
  scheduler.Remove(vm);
  ASSERT_TRUE(scheduler.RemoveNode(node).ok() && scheduler.RemoveGroup("group").ok());
  for (const char* name : names) EXPECT_FALSE(PooledName::Pool().Find(name)) << name;
}

}  // namespace
}  // namespace blixard::scheduler
