// Gangs and counts: known cases, and small seeded ones against an exhaustive search.

#include "scheduler/planners/gang.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <iostream>
#include <map>
#include <optional>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "memory_optimization/split_mix.h"
#include "scheduler/core/scheduler_access.h"
#include "scheduler/planners/batch.h"
#include "tests/scheduler/small_fleet.h"

namespace blixard::scheduler {
namespace {

using enum GroupRuleKind;
using GangTest = SmallFleetTest;

bool GaveUp(const absl::Status& status) { return absl::StrContains(status.message(), "gave up"); }

TEST_F(GangTest, GangsAndCountsFindTheOneLargeDomainAmongThousands) {
  for (int i = 0; i < 5000; ++i) Add({absl::StrCat("small", i), Size(8, 32)});
  const NodeId big = Add({"big", Size(64, 256)});
  DefineGroup({{kTogether}});
  for (const char* policy : {"balanced", "least_available", "round_robin"}) {
    const PlaceRequest vm = {.vm = {.resources = Size(4, 16), .policy = policy}, .groups = {"g"}};
    EXPECT_EQ(Count(vm), 16U);
    EXPECT_EQ(scheduler_.DryRun(std::vector(3, vm), 3).value()[0]->node, big);
    const absl::Status refusal = scheduler_.DryRun(std::vector(17, vm), 17).status();
    EXPECT_TRUE(absl::IsResourceExhausted(refusal) && !GaveUp(refusal)) << refusal;
  }
}

TEST_F(GangTest, TheLargestGangGoesLargestFirstAndKeepsTheRequestOrder) {
  for (size_t i = 0; i < kMaxBatch / 2; ++i) Add({absl::StrCat(i), Size(16, 64)});
  std::vector<PlaceRequest> gang(kMaxBatch / 2, {.vm = {Size(4)}});
  gang.resize(kMaxBatch, {.vm = {Size(12)}});
  const auto vms = scheduler_.PlaceMany(gang, gang.size()).value();
  for (size_t i = 0; i < gang.size(); ++i) ASSERT_EQ(scheduler_.spec(vms[i].value()), gang[i].vm);
  EXPECT_EQ(Count({.vm = {Size(1)}}), 0U);
}

TEST_F(GangTest, ASmallMemberGetsTheOnlyNodeThatItCanUse) {
  const NodeId special = AddInZone("special", "s", 8);
  for (int i = 0; i < 100; ++i) AddInZone(absl::StrCat(i), "n");
  std::vector<PlaceRequest> gang(30, {.vm = {.resources = Size(8), .policy = "least_available"}});
  gang.push_back({.vm = {.resources = Size(1), .required = {{.key = "zone", .values = {"s"}}}}});
  EXPECT_EQ(scheduler_.PlaceMany(gang, gang.size()).value().back()->node(), special);
}

TEST_F(GangTest, ASearchThatGivesUpSaysSoAndBooksNothing) {
  std::vector<PlaceRequest> gang;
  for (uint32_t i = 0; i < 12; ++i) Add({absl::StrCat(i), Size(100, 64)});
  for (uint32_t i = 0; i < 13; ++i) gang.push_back({.vm = {Size(51 + i)}});
  const absl::Status refusal = scheduler_.PlaceMany(gang, gang.size()).status();
  EXPECT_TRUE(absl::IsResourceExhausted(refusal) && GaveUp(refusal)) << refusal;
  EXPECT_EQ(scheduler_.tenants().used({}), TenantAmounts{});

  TenantQuota quota;
  quota.amounts.vms = 9;
  ASSERT_TRUE(scheduler_.SetQuota("default", quota).ok());
  const absl::Status over_quota = scheduler_.PlaceMany(gang, gang.size()).status();
  EXPECT_TRUE(absl::StrContains(over_quota.message(), "quota") && !GaveUp(over_quota));
}

// Like the service with a duplicate name, it rejects the last VM once the first is placed.
struct BatchWithDuplicate final : Batch {
  std::optional<VmToPlace> Next(Transaction& transaction) override {
    if (++read == vms.size() && !placed.empty()) return std::nullopt;
    return VmToPlace{.claim = transaction.Resolve({.vm = vms[read - 1]}).value()};
  }
  void OnDecision(Transaction&, const VmToPlace&, const Decision& decision) override {
    if (decision.is_placed()) placed.push_back(read);
  }
  bool Restart() override {
    read = 0;
    placed.clear();
    return true;
  }

  std::vector<VmSpec> vms;
  size_t read = 0;
  std::vector<size_t> placed;
};

TEST_F(GangTest, AVmThatTheCallerRejectsLateIsNotBooked) {
  for (const char* name : {"a", "b"}) Add({name, Size(17, 64)});
  Engine engine(LedgerOf(scheduler_), {});
  BatchWithDuplicate batch;
  for (const uint32_t vcpus : {4, 4, 12, 12, 1}) {
    batch.vms.push_back({.resources = Size(vcpus), .policy = "least_available"});
  }
  EXPECT_EQ(PlanBatch(engine, {.vms = 5, .at_least = 5}, batch), BatchEnd::kTooFewFit);
  batch.Restart();
  EXPECT_EQ(PlanBatch(engine, {.vms = 5, .at_least = 4}, batch), BatchEnd::kCommitted);
  EXPECT_EQ(batch.placed, (std::vector<size_t>{1, 2, 3, 4}));
  EXPECT_EQ(scheduler_.tenants().used({}).vcpu_milli, 32'000U);
}

// A running VM is adopted in any case, so the others can take neither its room nor another domain.
TEST_F(GangTest, ARunningMemberIsNeverLeftOutToFitTheOthers) {
  const NodeId small = Add({"small", Size(8, 64)});
  const auto plan = [&](const PlaceRequest& running, const PlaceRequest& added) {
    Engine engine(LedgerOf(scheduler_), {});
    Transaction transaction(engine.journal);
    const auto claim = [&](const PlaceRequest& vm) {
      return transaction.Resolve({.vm = vm.vm, .groups = vm.groups}).value();
    };
    const std::array<VmToPlace, 3> vms = {
        {{.claim = claim(running), .node = small, .is_running = true},
         {.claim = claim(added)},
         {.claim = claim(added)}}};
    return PlanGang(engine, transaction, vms, 2, [] { return false; }).end;
  };
  EXPECT_EQ(plan({.vm = {Size(8)}}, {.vm = {Size(4)}}), GangPlan::End::kNoFit);
  EXPECT_EQ(plan({.vm = {Size(4)}}, {.vm = {Size(4)}}), GangPlan::End::kPlaced);

  Add({"large", Size(64, 64)});
  DefineGroup({{kTogether}});
  EXPECT_EQ(plan({.vm = {Size(8)}, .groups = {"g"}}, {.vm = {Size(4)}, .groups = {"g"}}),
            GangPlan::End::kNoFit);
}

// A tight packing problem with 2 to 5 nodes and 3 to 8 VMs, and a solver that tries every node and
// cell for every VM. The solver shares no code with the scheduler.
class Problem {
 public:
  explicit Problem(uint64_t seed) : random_(seed), cells_(Below(4) == 0 ? 2 : 1) {
    uint32_t total = 0;
    for (uint32_t i = 0, count = 2 + Below(4); i < count; ++i) {
      const CellSpec cell = {8 + Below(17), 8 + Below(17)};
      nodes.push_back({.name = absl::StrCat(i),
                       .capacity = {cells_ * cell.vcpu_milli, cells_ * cell.memory_mib},
                       .cells = std::vector(cells_, cell),
                       .labels = {{"zone", absl::StrCat(Below(2))}}});
      free_.insert(free_.end(), cells_, cell);
      total += cells_ * cell.vcpu_milli;
    }
    rule = {static_cast<GroupRuleKind>(1 + Below(3)), Below(2) == 0 ? "zone" : ""};
    const uint32_t count = 3 + Below(6);
    const uint32_t largest = std::min(total * 3 / 2 / count, 18U);
    const uint32_t grouped = Below(4);  // in thirds
    while (vms.size() < count) {
      PlaceRequest vm = {
          .vm = {.resources = {1 + Below(largest), 1 + Below(largest)}, .cells = cells_ - 1}};
      if (Below(3) < grouped) {
        vm.groups = {"g"};
      } else if (Below(4) == 0) {
        vm.vm.required = {{.key = "zone", .values = {nodes[0].labels[0].value}}};
      }
      vms.insert(vms.end(), Below(4) == 0 ? 1 + Below(count - vms.size()) : 1, vm);
    }
    at_least = count - (Below(5) == 0);
  }

  // With `only`, considers just that assignment.
  bool Solve(const std::vector<absl::StatusOr<Holding>>* only = nullptr) {
    only_ = only;
    for (const NodeSpec& node : nodes) members_[DomainOf(node)] = 0;
    return Assign(0, vms.size() - at_least);
  }

  std::vector<NodeSpec> nodes;
  GroupRule rule;
  std::vector<PlaceRequest> vms;
  size_t at_least = 0;

 private:
  uint32_t Below(size_t bound) { return static_cast<uint32_t>(random_.Below(bound)); }
  char DomainOf(const NodeSpec& node) const {
    return (rule.key.empty() ? node.name : node.labels[0].value)[0];
  }

  bool RuleCanHold(size_t unplaced) const {
    size_t most = 0;
    size_t occupied = 0;
    for (const auto& [domain, members] : members_) {
      most = std::max(most, members);
      occupied += members > 0;
    }
    if (rule.kind != kSpread) return (rule.kind == kTogether ? occupied : most) <= 1;
    size_t missing = 0;
    for (const auto& [domain, members] : members_) missing += most - std::min(most, members + 1);
    return missing <= unplaced;
  }

  bool Allows(size_t vm, size_t cell) const {
    const VmSpec& spec = vms[vm].vm;
    if (spec.resources.vcpu_milli > free_[cell].vcpu_milli ||
        spec.resources.memory_mib > free_[cell].memory_mib ||
        (!spec.required.empty() && nodes[cell / cells_].labels != nodes[0].labels)) {
      return false;
    }
    if (only_ == nullptr) return true;
    const absl::StatusOr<Holding>& at = (*only_)[vm];
    return at.ok() && cell == Fleet::RowOf(at->node) * cells_ + at->cells / 2;
  }

  bool Assign(size_t vm, size_t spare) {
    if (!RuleCanHold(vms.size() - vm)) return false;
    if (vm == vms.size()) return true;
    const Resources& want = vms[vm].vm.resources;
    for (size_t cell = 0; cell < free_.size(); ++cell) {
      if (!Allows(vm, cell)) continue;
      const CellSpec before = free_[cell];
      size_t& members = members_[DomainOf(nodes[cell / cells_])];
      free_[cell] = {before.vcpu_milli - want.vcpu_milli, before.memory_mib - want.memory_mib};
      members += vms[vm].groups.size();
      const bool solved = Assign(vm + 1, spare);
      members -= vms[vm].groups.size();
      free_[cell] = before;
      if (solved) return true;
    }
    return spare > 0 && (only_ == nullptr || !(*only_)[vm].ok()) && Assign(vm + 1, spare - 1);
  }

  memory::SplitMix random_;
  const uint32_t cells_;  // per node
  std::vector<CellSpec> free_;
  std::map<char, size_t> members_;  // by domain
  const std::vector<absl::StatusOr<Holding>>* only_ = nullptr;
};

TEST(GangPropertyTest, RarelyMissesASolutionAndNeverDeniesOne) {
  constexpr uint64_t kCases = 2000;
  size_t solvable = 0;
  size_t missed = 0;
  size_t missed_in_order = 0;
  size_t unproven = 0;
  for (uint64_t seed = 1; seed <= kCases; ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    Problem problem(seed);
    Scheduler scheduler;
    for (const NodeSpec& node : problem.nodes) ASSERT_TRUE(scheduler.AddNode(node).ok());
    ASSERT_TRUE(scheduler.DefineGroup("g", {problem.rule}).ok());
    const auto gang = scheduler.DryRun(problem.vms, problem.at_least);
    if (!gang.ok() && !problem.Solve()) {
      unproven += GaveUp(gang.status());
      continue;
    }
    ASSERT_TRUE(gang.ok() ? problem.Solve(&*gang) : GaveUp(gang.status())) << gang.status();
    const auto in_order = scheduler.DryRun(problem.vms).value();
    ++solvable;
    missed += !gang.ok();
    missed_in_order += !problem.Solve(&in_order);
  }
  std::cout << solvable << " of " << kCases << " gangs have a solution. The search misses "
            << missed << ", and the request order alone " << missed_in_order << ". It gives up on "
            << unproven << " of the others.\n";
  EXPECT_GT(missed_in_order, solvable / 10);
  EXPECT_LE(missed, solvable / 100);
}

}  // namespace

}  // namespace blixard::scheduler
