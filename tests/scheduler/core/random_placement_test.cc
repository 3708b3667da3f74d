// Random clusters, VMs and changes: no rule or capacity is ever passed, and what is removed leaves
// nothing behind.
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "memory_optimization/split_mix.h"
#include "scheduler/core/fleet.h"
#include "scheduler/core/scheduler.h"

namespace blixard::scheduler {
namespace {

const std::vector<std::string> kZones = {"north", "south", "east"};
const std::vector<std::string> kModels = {"A100", "T4"};

uint32_t Below(memory::SplitMix& random, uint32_t bound) {
  return static_cast<uint32_t>(random.Below(bound));
}

NodeSpec RandomNode(memory::SplitMix& random, const std::string& name) {
  const uint32_t half = 2 + Below(random, 6);
  NodeSpec node = {.name = name,
                   .capacity = {.vcpu_milli = half * 2000, .memory_mib = half * 8192}};
  if (Below(random, 4) > 0) {
    node.labels.push_back({.key = "zone", .value = kZones[Below(random, 3)]});
  }
  if (Below(random, 4) == 0) node.taints.push_back({.key = "dedicated", .value = "yes"});
  if (Below(random, 3) == 0) {
    const CellSpec cell = {.vcpu_milli = half * 1000, .memory_mib = half * 4096};
    node.cells = {cell, cell};
  }
  if (Below(random, 3) == 0) {
    node.devices.push_back({.model = kModels[Below(random, 2)], .count = 1 + Below(random, 4)});
  }
  if (Below(random, 5) == 0) node.others.push_back({.name = "port", .amount = 2});
  return node;
}

VmSpec RandomVm(memory::SplitMix& random) {
  const std::vector<std::string> policies = {"", "most_available", "least_available",
                                             "fragmentation", "cost_optimized"};
  VmSpec vm = {.resources = {.vcpu_milli = 500 + Below(random, 4) * 500,
                             .memory_mib = 1024 + Below(random, 4) * 1024},
               .policy = policies[Below(random, 5)]};
  if (Below(random, 4) == 0) vm.cells = 1 + Below(random, 2);
  if (Below(random, 4) == 0) {
    vm.devices = {.count = 1, .share = 200 * (1 + Below(random, 5))};
    if (Below(random, 2) == 0) vm.devices.models = {kModels[Below(random, 2)]};
  }
  if (Below(random, 8) == 0) vm.others = {{.name = "port", .amount = 1}};
  if (Below(random, 4) == 0) {
    vm.required.push_back({.key = "zone", .values = {kZones[Below(random, 3)], kZones[0]}});
  }
  if (Below(random, 4) == 0) {
    vm.preferred.push_back({.expression = {.key = "zone", .values = {kZones[Below(random, 3)]}}});
  }
  if (Below(random, 3) == 0) vm.tolerations.push_back({.any_value = true});
  return vm;
}

// Nodes of few kinds, and VMs that want nothing but theirs.
NodeSpec PlainNode(memory::SplitMix& random, const std::string& name) {
  const uint32_t size = 1 + Below(random, 3);
  return {.name = name,
          .capacity = {.vcpu_milli = size * 8000, .memory_mib = size * 30'000, .disk_gib = 100}};
}
VmSpec PlainVm(memory::SplitMix& random) {
  return {.resources = {.vcpu_milli = 500 + Below(random, 4) * 500,
                        .memory_mib = 1024 + Below(random, 4) * 1024,
                        .disk_gib = Below(random, 2) * 10},
          .policy = Below(random, 3) == 0 ? "least_available" : ""};
}

// What is left of each node adds up with what its VMs have.
void ExpectNothingPassed(const Fleet& fleet) {
  for (size_t row = 0; row < fleet.rows(); ++row) {
    const NodeRoom& room = fleet.room(row);
    if (!room.is_node()) continue;
    for (size_t i = 0; i < room.free.size(); ++i) {
      ASSERT_GE(room.free[i], 0);
      ASSERT_LE(room.free[i], room.promised[i]);
    }
    const NodeParts& parts = fleet.parts(row);
    for (size_t i = 0; i < parts.device_count; ++i) ASSERT_GE(parts.devices[i].free, 0);
    for (size_t i = 0; i < parts.cell_count; ++i) ASSERT_GE(parts.cells[i].free_vcpu_milli, 0);
    for (size_t i = 0; i < parts.other_count; ++i) ASSERT_GE(parts.others[i].free, 0);
  }
}

TEST(RandomPlacementTest, ABatchPlacesWhatOneByOneWould) {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    memory::SplitMix random(seed);
    const bool is_plain = seed % 2 == 0;
    Scheduler at_once;
    Scheduler one_by_one;
    for (int i = 0; i < 20; ++i) {
      const std::string name = absl::StrCat("n", i);
      const NodeSpec node = is_plain ? PlainNode(random, name) : RandomNode(random, name);
      ASSERT_TRUE(at_once.AddNode(node).ok() && one_by_one.AddNode(node).ok());
    }
    for (Scheduler* scheduler : {&at_once, &one_by_one}) {
      ASSERT_TRUE(scheduler->DefineGroup("apart", {{}}).ok());
      ASSERT_TRUE(scheduler->SetQuota("poor", {.amounts = {.vms = 30, .vcpu_milli = 20'000}}).ok());
    }
    for (int round = 0; round < 10; ++round) {
      std::vector<PlaceRequest> requests;
      while (requests.size() < 40) {
        PlaceRequest request = {.vm = is_plain ? PlainVm(random) : RandomVm(random)};
        if (Below(random, 4) == 0) request.tenant = "poor";
        if (Below(random, 8) == 0) request.groups = {"apart"};
        if (Below(random, 8) == 0) request.node = absl::StrCat("n", Below(random, 20));
        if (Below(random, 4) == 0) request.until = 1 + Below(random, 100'000);
        requests.insert(requests.end(), 1 + Below(random, 12), request);
      }
      // Somebody else gets the node that the first one was told of.
      PlaceRequest other = requests.back();
      for (Scheduler* scheduler : {&at_once, &one_by_one}) {
        const absl::StatusOr<Scheduler::Choice> asked = scheduler->Find(requests.front().view());
        ASSERT_TRUE(asked.ok());
        if (asked->node == kNoNode) continue;
        other.node = std::string(scheduler->fleet().name(asked->node));
        scheduler->Place(other).status().IgnoreError();
      }
      const auto placed = at_once.PlaceMany(requests);
      ASSERT_TRUE(placed.ok());
      ASSERT_EQ(placed->size(), requests.size());
      for (size_t i = 0; i < requests.size(); ++i) {
        const absl::StatusOr<PlacedVm> alone = one_by_one.Place(requests[i]);
        ASSERT_EQ((*placed)[i].status(), alone.status()) << "round " << round << ", VM " << i;
        if (!alone.ok()) continue;
        ASSERT_EQ((*placed)[i]->node(), alone->node()) << "round " << round << ", VM " << i;
        ASSERT_EQ((*placed)[i]->holding, alone->holding);
      }
      for (size_t i = 0; i < requests.size(); ++i) {  // a third goes again
        if (!(*placed)[i].ok() || Below(random, 3) > 0) continue;
        at_once.Remove(*(*placed)[i]);
        one_by_one.Remove(*(*placed)[i]);
      }
    }
    EXPECT_EQ(at_once.fleet().log().end(), one_by_one.fleet().log().end());
  }
}

TEST(RandomPlacementTest, NoRuleIsBrokenAndRemovalLeavesNothingBehind) {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    memory::SplitMix random(seed);
    Scheduler scheduler(seed);
    std::vector<NodeRoom> before;
    for (int i = 0; i < 30; ++i) {
      ASSERT_TRUE(scheduler.AddNode(RandomNode(random, absl::StrCat("n", i))).ok());
      before.push_back(scheduler.fleet().room(i));
    }
    ASSERT_TRUE(scheduler.DefineGroup("apart", {{.kind = GroupRuleKind::kApart}}).ok());
    ASSERT_TRUE(
        scheduler.DefineGroup("spread", {{.kind = GroupRuleKind::kSpread, .key = "zone"}}).ok());
    std::vector<PlacedVm> placed;
    std::map<NodeId, int> apart;
    for (int step = 0; step < 400; ++step) {
      PlaceRequest request = {.vm = RandomVm(random)};
      const bool is_apart = Below(random, 8) == 0;
      if (is_apart) request.groups.push_back("apart");
      if (Below(random, 8) == 0) request.groups.push_back("spread");
      const absl::StatusOr<PlacedVm> vm = scheduler.Place(request);
      if (!vm.ok()) {
        ASSERT_EQ(vm.status().code(), absl::StatusCode::kResourceExhausted) << vm.status();
        continue;
      }
      placed.push_back(*vm);
      if (is_apart) {
        ASSERT_EQ(++apart[vm->node()], 1);
      }
    }
    ASSERT_NO_FATAL_FAILURE(ExpectNothingPassed(scheduler.fleet()));
    for (const PlacedVm& vm : placed) scheduler.Remove(vm);
    for (size_t row = 0; row < before.size(); ++row) {
      ASSERT_EQ(scheduler.fleet().room(row).free, before[row].free);
      ASSERT_EQ(scheduler.fleet().room(row).vms, 0u);
    }
    EXPECT_EQ(scheduler.tenants().used({}), TenantAmounts{});
  }
}

}  // namespace
}  // namespace blixard::scheduler
