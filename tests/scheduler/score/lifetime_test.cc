// The lifetime_aware policy.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <vector>

#include "absl/strings/str_cat.h"
#include "scheduler/core/scheduler.h"
#include "tests/scheduler/random_cluster.h"

namespace blixard::scheduler {
namespace {

constexpr uint32_t kDay = 86'400;

class LifetimeTest : public testing::Test {
 protected:
  // Adds a node with one VM that ends at `until`.
  NodeId AddBusyNode(uint32_t vcpus_used, uint32_t until, uint32_t gpus = 0) {
    NodeSpec node = {.name = absl::StrCat("n", scheduler_.fleet().size()), .capacity = {16, 64}};
    if (gpus > 0) node.devices = {{"T4", gpus}};
    EXPECT_TRUE(scheduler_.AddNode(node).ok());
    return scheduler_
        .Place({.vm = {.resources = {vcpus_used, 1}}, .node = node.name, .until = until})
        .value()
        .node();
  }

  NodeId Find(uint32_t until) {
    return scheduler_
        .Find({.vm = {.resources = {2, 1}, .policy = "lifetime_aware"}, .until = until})
        .value()
        .node;
  }

  Scheduler scheduler_;
};

TEST_F(LifetimeTest, PrefersANodeThatOutlastsTheVmToAFullerOne) {
  const NodeId fuller = AddBusyNode(12, kDay);
  const NodeId lasting = AddBusyNode(2, 30 * kDay);
  EXPECT_EQ(Find(3 * kDay), lasting);
  EXPECT_EQ(Find(0), fuller);
}

TEST_F(LifetimeTest, KeepsLongLivedNodesForLongLivedVms) {
  AddBusyNode(8, 30 * kDay);
  const NodeId brief = AddBusyNode(8, kDay);
  EXPECT_EQ(Find(kDay - 60), brief);
}

TEST_F(LifetimeTest, VmWithoutALifetimeNeverEnds) {
  AddBusyNode(8, kDay);
  const NodeId permanent = AddBusyNode(8, 0);
  EXPECT_EQ(Find(kDay + 4 * 3600), permanent);
}

TEST_F(LifetimeTest, ForgetsTheLifetimesOfDeletedVms) {
  AddBusyNode(8, 3600);
  const NodeId weeks = AddBusyNode(8, 20 * kDay);
  for (const uint32_t until : {365 * kDay, 0U}) {
    scheduler_.Remove(scheduler_.Place({.vm = {{1, 1}}, .node = "n0", .until = until}).value());
    EXPECT_EQ(Find(22 * kDay), weeks);
  }
}

TEST_F(LifetimeTest, NodeEndsWithItsLastVm) {
  const NodeId node = AddBusyNode(1, 1);
  memory::SplitMix random(1);
  for (int step = 0; step < 500; ++step) {
    const auto until = static_cast<uint32_t>(random.Below(9));
    const std::vector<PlacedVm> vms = scheduler_.VmsOn(node);
    if (vms.size() > 1 + random.Below(8)) {
      scheduler_.Remove(vms[random.Below(vms.size())]);
    } else {
      ASSERT_TRUE(scheduler_.Place({.vm = {{1, 1}}, .until = until}).ok());
    }
    uint32_t end = 0;
    for (const PlacedVm& vm : scheduler_.VmsOn(node))
      end = std::max(end, vm.until == 0 ? UINT32_MAX : vm.until);
    ASSERT_EQ(scheduler_.fleet().expected_end(0), end);
  }
}

TEST_F(LifetimeTest, AvoidsStrandingCapacity) {
  AddBusyNode(8, kDay);
  const NodeId has_remainder = AddBusyNode(6, kDay);
  for (int i = 0; i < 8; ++i)
    scheduler_.Remove(scheduler_.Place({.vm = {.resources = {8, 1}}}).value());
  EXPECT_EQ(Find(kDay), has_remainder);
}

TEST_F(LifetimeTest, AvoidsUnneededGpus) {
  AddBusyNode(8, 30 * kDay, 4);
  const NodeId plain = AddBusyNode(8, kDay);
  EXPECT_EQ(Find(30 * kDay), plain);
}

TEST_F(LifetimeTest, EqualsBalancedWithoutALifetime) {
  RandomCluster random(1);
  random.Populate(scheduler_, 100);
  for (int step = 0; step < 500; ++step) {
    random.Change(scheduler_);
    PlaceRequest request = random.Request();
    request.until = 0;
    request.vm.policy = "balanced";
    const NodeId balanced = scheduler_.Find(request.view()).value().node;
    request.vm.policy = "lifetime_aware";
    ASSERT_EQ(scheduler_.Find(request.view()).value().node, balanced) << "step " << step;
  }
}

}  // namespace
}  // namespace blixard::scheduler
