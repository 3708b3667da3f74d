// The fragmentation score within NUMA cells.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "memory_optimization/split_mix.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/score/copies.h"
#include "scheduler/score/request_mix.h"

namespace blixard::scheduler {
namespace {

// Takes the vCPUs of each cell. Memory is plentiful.
NodeId AddNode(Scheduler& scheduler, const std::vector<uint32_t>& cells) {
  NodeSpec node = {.name = absl::StrCat("n", scheduler.fleet().size())};
  for (const uint32_t vcpu : cells) {
    node.cells.push_back({vcpu, 100});
    node.capacity.vcpu_milli += vcpu;
    node.capacity.memory_mib += 100;
  }
  return scheduler.AddNode(node).value();
}

VmSpec Pinned(uint32_t vcpu_per_cell, uint32_t cells, const std::string& policy = "") {
  return {.resources = {vcpu_per_cell * cells, cells}, .cells = cells, .policy = policy};
}

void MakeTypical(Scheduler& scheduler, const VmSpec& vm) {
  for (int i = 0; i < 8; ++i) scheduler.Remove(scheduler.Place({.vm = vm}).value());
}

TEST(NumaFragmentationTest, PicksTheCellThatTypicalVmsCannotUse) {
  Scheduler scheduler;
  AddNode(scheduler, {16, 20});
  const auto cells = [&](const char* policy) {
    return scheduler.DryRun({{.vm = Pinned(4, 1, policy)}}).value().at(0).value().cells;
  };
  EXPECT_EQ(cells("balanced"), 0b01) << "the fullest cell wins a tie";
  MakeTypical(scheduler, Pinned(16, 2));
  EXPECT_EQ(cells("balanced"), 0b10);
  EXPECT_EQ(cells("lifetime_aware"), 0b10);
  EXPECT_EQ(cells("least_available"), 0b01);
}

TEST(NumaFragmentationTest, PicksSeveralCells) {
  Scheduler scheduler;
  AddNode(scheduler, {11, 8, 16, 10});
  MakeTypical(scheduler, Pinned(8, 1));
  EXPECT_EQ(scheduler.Place({.vm = Pinned(2, 2)}).value().holding.cells, 0b1001);
}

TEST(NumaFragmentationTest, TellsNodesWithEqualTotalsApart) {
  for (const int even_nodes : {1, 100}) {  // scored one by one, and through the tree
    Scheduler scheduler;
    for (int i = 0; i < even_nodes; ++i) AddNode(scheduler, {16, 16});
    const NodeId uneven = AddNode(scheduler, {8, 24});
    MakeTypical(scheduler, Pinned(16, 2));
    EXPECT_EQ(scheduler.Place({.vm = Pinned(4, 1)}).value().node(), uneven);
  }
}

// Always taking the emptiest cells is optimal.
uint32_t CountByPlacing(std::vector<uint32_t> cells, uint32_t share, size_t width) {
  for (uint32_t copies = 0;; ++copies) {
    std::ranges::sort(cells, std::greater());
    if (width > cells.size() || cells[width - 1] < share) return copies;
    for (size_t i = 0; i < width; ++i) cells[i] -= share;
  }
}

TEST(NumaFragmentationTest, CountsCopiesExactlyForAnyNumberOfCells) {
  Scheduler scheduler;
  const Fleet& fleet = scheduler.fleet();
  for (uint64_t seed = 1; seed <= 500; ++seed) {
    memory::SplitMix random(seed);
    const auto up_to = [&](size_t most) { return static_cast<uint32_t>(1 + random.Below(most)); };
    std::vector<uint32_t> cells(1 + up_to(kMaxCells - 1));
    for (uint32_t& vcpu : cells) vcpu = up_to(40);
    const size_t row = Fleet::RowOf(AddNode(scheduler, cells));
    const uint32_t share = up_to(9);
    const Demand demand = fleet.Count(Pinned(share, up_to(kMaxCells)));
    const uint32_t copies = CountByPlacing(cells, share, demand.cells);
    ASSERT_EQ(CountCopies(demand, fleet.room(row), fleet.parts(row)), copies) << "seed " << seed;

    std::vector<RequestMix::Asked> asked = {{.demand = demand, .times = 1}};
    RequestMix mix;
    mix.Learn(asked);
    const int64_t unusable =
        int64_t{fleet.room(row).free[0]} - int64_t{copies} * demand.resources.vcpu_milli;
    ASSERT_EQ(mix.UnusableOf(fleet.room(row), fleet.parts(row)), static_cast<float>(unusable))
        << "seed " << seed;
  }
}

}  // namespace
}  // namespace blixard::scheduler
