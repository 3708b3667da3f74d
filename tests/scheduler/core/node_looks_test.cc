#include "scheduler/legacy/node_looks.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/strings/str_cat.h"
#include "memory_optimization/split_mix.h"
#include "scheduler/core/demand.h"
#include "scheduler/core/fleet.h"
#include "scheduler/core/node_spec.h"
#include "scheduler/core/rank_trees.h"

namespace blixard::scheduler {
namespace {

// Nodes that get VMs of one size, and lose them: they have few looks, and come back to them again
// and again.
class Nodes {
 public:
  explicit Nodes(size_t count) : holdings_(count) {
    for (size_t i = 0; i < count; ++i) {
      const NodeSpec node = {.name = absl::StrCat("node-", i),
                             .capacity = {.vcpu_milli = 4000, .memory_mib = 4096}};
      EXPECT_TRUE(fleet_.AddNode(node).ok());
    }
  }

  void ChangeOne(memory::SplitMix& random) {
    const size_t row = random.Below(holdings_.size());
    std::vector<Holding>& held = holdings_[row];
    if (!held.empty() && random.Below(2) == 0) {
      fleet_.Release(demand_, held.back());
      held.pop_back();
    } else if (fleet_.CheckRow(row, demand_) == Misfit::kNone) {
      held.push_back(fleet_.Reserve(Fleet::IdOfRow(row), demand_));
    }
  }

  const Fleet& fleet() const { return fleet_; }
  size_t vms_on(size_t row) const { return holdings_[row].size(); }

 private:
  Fleet fleet_;
  Demand demand_ = {.resources = {.vcpu_milli = 1000, .memory_mib = 1024}};
  std::vector<std::vector<Holding>> holdings_;  // by row
};

TEST(NodeLooksTest, TheLowestOfThoseThatLookTheSameComesFirst) {
  constexpr size_t kNodes = 60;
  constexpr uint64_t kSeed = 7;
  memory::SplitMix random(kSeed);
  Nodes nodes(kNodes);
  NodeLooks looks;
  for (int step = 0; step < 30'000; ++step) {
    nodes.ChangeOne(random);
    looks.Follow(nodes.fleet());
    if (step % 7 != 0) continue;  // between the questions many leave and come back
    const size_t asked = random.Below(kNodes);
    size_t lowest = 0;
    while (nodes.vms_on(lowest) != nodes.vms_on(asked)) ++lowest;
    SCOPED_TRACE(testing::Message() << "seed " << kSeed << ", step " << step);
    ASSERT_EQ(looks.at(lowest), looks.at(asked));
    ASSERT_EQ(looks.FirstRow(looks.at(asked)), lowest);

    // With something against some of them, the lowest of the others.
    const auto extra = [](size_t row) { return row % 3 == 0 ? 0.0F : 1.0F; };
    RankTrees::Best best;
    for (size_t row = 0; row < kNodes; ++row) {
      if (looks.at(row) == looks.at(asked) && extra(row) < best.score) {
        best = {.row = row, .score = extra(row)};
      }
    }
    ASSERT_EQ(looks.FindRow(looks.at(asked), extra).row, best.row);
  }
}

TEST(NodeLooksTest, NodesWithOtherAmountsLookDifferentAndCordonedOnesStandNowhere) {
  Fleet fleet;
  for (const uint32_t vcpus : {4000, 4000, 8000}) {
    const NodeSpec node = {.name = absl::StrCat("node-", fleet.size()),
                           .capacity = {.vcpu_milli = vcpus, .memory_mib = 4096}};
    ASSERT_TRUE(fleet.AddNode(node).ok());
  }
  NodeLooks looks;
  looks.Follow(fleet);
  EXPECT_EQ(looks.at(0), looks.at(1));
  EXPECT_NE(looks.at(0), looks.at(2));

  fleet.SetCordoned(Fleet::IdOfRow(0), true);
  looks.Follow(fleet);
  EXPECT_EQ(looks.at(0), NodeLooks::kNone);
  EXPECT_EQ(looks.FirstRow(looks.at(1)), 1);

  fleet.SetCordoned(Fleet::IdOfRow(0), false);
  looks.Follow(fleet);
  EXPECT_EQ(looks.at(0), looks.at(1));
  EXPECT_EQ(looks.FirstRow(looks.at(1)), 0);
}

}  // namespace
}  // namespace blixard::scheduler
