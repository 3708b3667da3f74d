#include "scheduler/core/scheduler.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/status/status.h"

namespace blixard::scheduler {
namespace {

NodeSpec Node(const std::string& name) {
  return {.name = name, .capacity = {.vcpu_milli = 4000, .memory_mib = 8192}};
}

PlaceRequest OneVcpu() { return {.vm = {.resources = {.vcpu_milli = 1000, .memory_mib = 1024}}}; }

TEST(SchedulerTest, AScoreOfTheProgramsOwnDecidesAndLeavesOut) {
  Scheduler scheduler;
  for (const char* name : {"a", "b", "c"}) ASSERT_TRUE(scheduler.AddNode(Node(name)).ok());
  scheduler.AddScore([](const Fleet& fleet, NodeId node, const VmSpec&) {
    if (fleet.name(node) == "c") return kInfeasible;
    return fleet.name(node) == "b" ? 0.0F : 1.0F;
  });
  const absl::StatusOr<PlacedVm> vm = scheduler.Place(OneVcpu());
  ASSERT_TRUE(vm.ok()) << vm.status();
  EXPECT_EQ(scheduler.fleet().name(vm->node()), "b");
  PlaceRequest there = OneVcpu();
  there.node = "c";
  EXPECT_EQ(scheduler.Place(there).status().message(),
            "the VM does not fit on node \"c\": rejected by a custom filter");
}

// More than fits is adopted and comes back whole; more than can be counted is refused.
TEST(SchedulerTest, AdoptsUpToWhatCanBeCounted) {
  Scheduler scheduler;
  NodeSpec node = Node("a");
  node.devices = {{.model = "T4"}};
  node.others = {{.name = "port", .amount = 1}};
  const NodeId id = scheduler.AddNode(node).value();
  PlaceRequest request = OneVcpu();
  request.node = "a";
  request.vm.devices.count = 1;
  request.vm.others = {{.name = "port", .amount = 1}};
  std::vector<PlacedVm> vms;
  for (int i = 0; i < 100; ++i) vms.push_back(scheduler.Adopt(request).value());
  EXPECT_EQ(scheduler.fleet().parts(0).devices[0].free, 1000 - 100 * 1000);
  for (const PlacedVm& vm : vms) scheduler.Remove(vm);
  EXPECT_EQ(scheduler.fleet().parts(0).devices[0].free, 1000);

  request.vm.resources.vcpu_milli = kMaxAmount;
  ASSERT_TRUE(scheduler.Adopt(request).ok());
  EXPECT_EQ(scheduler.Adopt(request).status().code(), absl::StatusCode::kFailedPrecondition);
  request.vm.resources.vcpu_milli = 1;
  EXPECT_EQ(scheduler.Adopt(request).status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(scheduler.fleet().room(Fleet::RowOf(id)).vms, 1u);

  Scheduler ports;
  ASSERT_TRUE(ports.AddNode(node).ok());
  request.vm.others[0].amount = kMaxAmount;
  ASSERT_TRUE(ports.Adopt(request).ok());
  EXPECT_EQ(ports.Adopt(request).status().code(), absl::StatusCode::kFailedPrecondition);
}

// Nobody knows in which zone its first member is, so the others may begin one.
TEST(SchedulerTest, AMemberWithoutADomainKeepsNobodyAway) {
  Scheduler scheduler;
  NodeSpec zoned = Node("zoned");
  zoned.labels = {{.key = "zone", .value = "north"}};
  ASSERT_TRUE(scheduler.AddNode(Node("lost")).ok() && scheduler.AddNode(zoned).ok());
  ASSERT_TRUE(
      scheduler.DefineGroup("db", {{.kind = GroupRuleKind::kTogether, .key = "zone"}}).ok());
  PlaceRequest request = OneVcpu();
  request.groups = {"db"};
  request.node = "lost";
  ASSERT_TRUE(scheduler.Adopt(request).ok());
  request.node.clear();
  const absl::StatusOr<PlacedVm> vm = scheduler.Place(request);
  ASSERT_TRUE(vm.ok()) << vm.status();
  EXPECT_EQ(scheduler.fleet().name(vm->node()), "zoned");
}

// A question about the same request, and another VM on the node that it named, teach a batch
// nothing.
TEST(SchedulerTest, ABatchUsesAllRoomWhateverHappenedBefore) {
  Scheduler scheduler;
  for (const char* name : {"a", "b", "c", "d", "e"}) {
    const NodeSpec node = {.name = name, .capacity = {.vcpu_milli = 16'000, .memory_mib = 65'536}};
    ASSERT_TRUE(scheduler.AddNode(node).ok());
  }
  const PlaceRequest small = {.vm = {.resources = {.vcpu_milli = 2000, .memory_mib = 1024}}};
  const absl::StatusOr<Scheduler::Choice> asked = scheduler.Find(small.view());
  ASSERT_TRUE(asked.ok());
  const PlaceRequest whole = {.vm = {.resources = {.vcpu_milli = 16'000, .memory_mib = 1024}},
                              .node = std::string(scheduler.fleet().name(asked->node))};
  ASSERT_TRUE(scheduler.Place(whole).ok());

  const std::vector<PlaceRequest> batch(32, small);  // all that the other four have room for
  const auto placed = scheduler.PlaceMany(batch, batch.size());
  ASSERT_TRUE(placed.ok()) << placed.status();
  EXPECT_FALSE(scheduler.Place(small).ok());
}

TEST(SchedulerTest, ABatchPastTheBoundIsRefusedAtOnce) {
  Scheduler scheduler;
  const std::vector<PlaceRequest> many(kMaxBatch + 1, OneVcpu());
  EXPECT_EQ(scheduler.PlaceMany(many).status().code(), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(scheduler.PlaceMany({}, 1).status().code(), absl::StatusCode::kInvalidArgument);
  EXPECT_TRUE(scheduler.PlaceMany({}).ok());
}

TEST(SchedulerTest, CountsNodesForVms) {
  const VmSpec vm = OneVcpu().vm;
  EXPECT_EQ(CountNodesFor(Node("a"), vm, 0).value(), 0u);
  EXPECT_EQ(CountNodesFor(Node("a"), vm, 4).value(), 1u);
  EXPECT_EQ(CountNodesFor(Node("a"), vm, 5).value(), 2u);
  VmSpec large = vm;
  large.resources.vcpu_milli = 5000;
  EXPECT_EQ(CountNodesFor(Node("a"), large, 1).status().code(),
            absl::StatusCode::kResourceExhausted);
}

TEST(SchedulerTest, ExplainCountsEveryNodeOnce) {
  Scheduler scheduler;
  for (const char* name : {"a", "b", "c"}) ASSERT_TRUE(scheduler.AddNode(Node(name)).ok());
  scheduler.SetCordoned(scheduler.fleet().Find("a"), true);
  PlaceRequest large = OneVcpu();
  large.vm.resources.vcpu_milli = 8000;
  const absl::StatusOr<Refusal> refusal = scheduler.Explain(large);
  ASSERT_TRUE(refusal.ok()) << refusal.status();
  EXPECT_EQ(refusal->nodes, 3u);
  EXPECT_EQ(refusal->reasons[static_cast<size_t>(Misfit::kCordoned)], 1u);
  EXPECT_EQ(refusal->reasons[static_cast<size_t>(Misfit::kVcpu)], 2u);
  EXPECT_EQ(refusal->nearest, scheduler.fleet().Find("b"));
  EXPECT_DOUBLE_EQ(refusal->lacks, 0.5);
}

}  // namespace
}  // namespace blixard::scheduler
