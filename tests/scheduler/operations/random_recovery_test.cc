// Recovers every loss of a host or zone in random fleets, and compares it with PlanFailover.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "gtest/gtest.h"
#include "memory_optimization/split_mix.h"
#include "scheduler/core/scheduler.h"
#include "tests/scheduler/random_cluster.h"
#include "tests/seed.h"

namespace blixard::scheduler {
namespace {

std::vector<NodeId> FindNodesOfDomain(const Fleet& fleet, absl::string_view label,
                                      absl::string_view domain) {
  if (label.empty()) return {fleet.Find(domain)};
  std::vector<NodeId> nodes;
  for (size_t row = 0; row < fleet.rows(); ++row) {
    if (fleet.room(row).is_node() && fleet.attributes(row).FindLabel(label) == domain)
      nodes.push_back(Fleet::IdOfRow(row));
  }
  return nodes;
}

size_t CountRuleBreakers(const Scheduler& scheduler, GroupRuleKind kind) {
  size_t sum = 0;
  for (const RuleViolation& violation : scheduler.FindViolations()) {
    if (violation.rule.kind == kind && violation.rule.required)
      sum += violation.members - violation.allowed;
  }
  return sum;
}

class RandomRecoveryTest : public testing::Test {
 protected:
  void RecoverEachLoss(Scheduler& scheduler, absl::string_view label) {
    for (const DomainLoss& loss : scheduler.PlanFailover(label)) {
      if (loss.vms == 0) continue;
      SCOPED_TRACE(absl::StrCat("the loss of ", label, " ", loss.domain));
      ++(loss.is_absorbed() ? absorbed_ : unabsorbed_);
      Recover(scheduler, FindNodesOfDomain(scheduler.fleet(), label, loss.domain), loss);
    }
  }

  size_t absorbed_ = 0;
  size_t unabsorbed_ = 0;

 private:
  static void Recover(const Scheduler& before, const std::vector<NodeId>& dead,
                      const DomainLoss& loss) {
    Scheduler serial = before;
    for (const NodeId node : dead) ASSERT_TRUE(serial.SetUnavailable(node, true).ok());
    const RecoveryPlan plan = serial.PlanRecovery(dead).value();
    ASSERT_EQ(plan.left_over, loss.left_over);
    ASSERT_EQ(plan.moves.size() + plan.left_over.size(), loss.vms);

    Scheduler parallel = serial;
    for (absl::Span<const Move> rest = plan.moves; !rest.empty();) {
      const absl::Span<const Move> step = FirstStep(rest);
      rest.remove_prefix(step.size());
      ASSERT_EQ(parallel.BeginMoves(step).status(), absl::OkStatus());
      const auto begun = serial.BeginMoves(step);
      ASSERT_EQ(begun.status(), absl::OkStatus());
      for (const Move& move : *begun) ASSERT_TRUE(serial.ConfirmMove(move).ok());
    }
    const RecoveryPlan again = parallel.PlanRecovery(dead).value();
    EXPECT_TRUE(again.interrupted.empty());
    EXPECT_EQ(again.moves.size() + again.left_over.size(), plan.left_over.size());
    for (const Move& move : plan.moves) {
      const NodeRoom& target = serial.fleet().room(Fleet::RowOf(move.to.node));
      EXPECT_TRUE(!target.cordoned && target.free[0] >= 0);
    }
    // The rules concern the VMs that are not down.
    size_t down = 0;
    for (const NodeId node : dead) {
      down += serial.VmsOn(node).size();
      for (const PlacedVm& vm : serial.VmsOn(node)) serial.Remove(vm);
    }
    EXPECT_EQ(down, loss.left_over.size());
    for (const GroupRuleKind kind : {GroupRuleKind::kTogether, GroupRuleKind::kApart})
      EXPECT_LE(CountRuleBreakers(serial, kind), CountRuleBreakers(before, kind));
  }
};

// Twelve nodes in four zones, filled up to the reserve. Some VMs have affinity by zone.
void FillUpToReserve(Scheduler& scheduler, uint32_t reserve_percent, uint64_t seed) {
  memory::SplitMix random(seed);
  for (int i = 0; i < 12; ++i) {
    const NodeSpec node = {.name = absl::StrCat("h", i),
                           .capacity = {32'000, 65'536},
                           .labels = {{"zone", absl::StrCat("z", i % 4)}}};
    ASSERT_TRUE(scheduler.AddNode(node).ok());
  }
  ASSERT_TRUE(scheduler.SetFailoverReserve(reserve_percent).ok());
  for (int i = 0; i < 150; ++i) {
    const uint32_t vcpus = 1U << random.Below(4);
    const auto gib_per_vcpu = static_cast<uint32_t>(1 + random.Below(3));
    PlaceRequest request = {.vm = {.resources = {vcpus * 1000, vcpus * gib_per_vcpu * 1024}}};
    if (seed % 2 == 0 && i % 10 < 3) request.groups = {absl::StrCat("g", i / 10)};
    if (seed % 2 == 0 && i % 10 == 0) {
      const GroupRule rule = {.kind = GroupRuleKind::kTogether, .key = "zone"};
      ASSERT_TRUE(scheduler.DefineGroup(request.groups[0], {rule}).ok());
    }
    scheduler.Place(request).IgnoreError();
  }
}

// All kinds of constraints and rules, with stopped and pinned VMs, and at times measured load.
void FillWithMixedVms(Scheduler& scheduler, uint64_t seed) {
  RandomCluster cluster(seed, /*has_pools=*/seed % 3 == 0);
  cluster.Populate(scheduler, 8 + cluster.Below(24));
  const bool has_load = cluster.Below(4) == 0;
  for (uint32_t left = 20 + cluster.Below(200); left > 0; --left) {
    PlaceRequest request = cluster.Request();
    if (cluster.Below(2) == 0) request.vm = {.resources = request.vm.resources};
    const auto vm = scheduler.Place(request);
    if (!vm.ok()) continue;
    const Scheduler::VmOptions options = {.priority = static_cast<int32_t>(cluster.Below(3)),
                                          .is_pinned = cluster.Below(60) == 0,
                                          .eviction = EvictionStrategy(cluster.Below(3)),
                                          .is_stopped = cluster.Below(4) == 0,
                                          .can_migrate_live = cluster.Below(4) != 0};
    ASSERT_TRUE(scheduler.SetOptions(*vm, options).ok());
    if (!has_load) continue;
    ASSERT_TRUE(scheduler.RecordLoad(*vm, 1, {.cpu_milli = 500, .memory_mib = 900}).ok());
  }
  if (!has_load) return;
  ASSERT_TRUE(scheduler.SetPlacementLoad(LoadOptions{.now = 1}).ok());
}

TEST_F(RandomRecoveryTest, RecoversWhatFailoverPredictsInFullFleets) {
  for (uint64_t i = 0; i < SeedCount(400) && !HasFailure(); ++i) {
    const uint64_t seed = (uint64_t{TestSeed()} << 32) + i;
    SCOPED_TRACE(absl::StrCat("seed ", TestSeed(), ", fleet ", i));
    for (const absl::string_view label : {"", "zone"}) {
      Scheduler scheduler;
      FillUpToReserve(scheduler, label.empty() ? 10 : 27, seed);
      RecoverEachLoss(scheduler, label);
    }
  }
  EXPECT_GT(absorbed_, 0U);
  EXPECT_GT(unabsorbed_, 0U);
}

TEST_F(RandomRecoveryTest, RecoversWhatFailoverPredictsUnderAllRules) {
  for (uint64_t i = 0; i < SeedCount(2000) && !HasFailure(); ++i) {
    SCOPED_TRACE(absl::StrCat("seed ", TestSeed(), ", fleet ", i));
    Scheduler scheduler;
    FillWithMixedVms(scheduler, (uint64_t{TestSeed()} << 32) + i);
    for (const absl::string_view label : {"", "zone"}) RecoverEachLoss(scheduler, label);
  }
  EXPECT_GT(absorbed_, 0U);
  EXPECT_GT(unabsorbed_, 0U);
}

}  // namespace
}  // namespace blixard::scheduler
