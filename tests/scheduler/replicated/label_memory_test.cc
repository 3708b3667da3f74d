// What shared labels add to the heap memory of a node, in the library and in a leader.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <iostream>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/allocation_report.h"
#include "memory_optimization/allocation_switch.h"
#include "memory_optimization/buffer_pool.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::scheduler {
namespace {

constexpr uint64_t kLabelledNodes = 5000;

// One label is the node's own, so that no two nodes can share a whole profile.
NodeSpec LabelledNode(uint64_t number, uint64_t shared_labels) {
  NodeSpec node = {.name = absl::StrCat("node-", number), .capacity = {64'000, 1 << 18}};
  for (uint64_t i = 0; i < shared_labels; ++i) {
    node.labels.push_back({absl::StrCat("example.com/label-", 10 + i),
                           absl::StrCat("a-shared-label-value-", number % (1 + i % 5))});
  }
  node.labels.push_back({"kubernetes.io/hostname", node.name});
  return node;
}

double LiveBytesPerNode() {
  return static_cast<double>(memory::CollectAllocationReport().live_bytes) / kLabelledNodes;
}

double MeasureLibrary(uint64_t labels) {
  Scheduler scheduler;
  const double before = LiveBytesPerNode();
  for (uint64_t i = 0; i < kLabelledNodes; ++i)
    EXPECT_TRUE(scheduler.AddNode(LabelledNode(i, labels)).ok());
  EXPECT_TRUE(scheduler
                  .Place({.vm = {.resources = {1, 1},
                                 .required = {{.key = "example.com/label-10",
                                               .op = LabelOperator::kExists}}}})
                  .ok());
  return LiveBytesPerNode() - before;
}

// The applied state and the planned one, without the log and the change feed.
double MeasureLeader(uint64_t labels) {
  struct : raft::OutcomeSink {
    void Set(size_t, absl::string_view outcome) override {
      EXPECT_EQ(DecodeOutcome(outcome.substr(0, kOutcomeBytes))->code, OutcomeCode::kOk);
    }
  } outcomes;
  PlacementStateMachine machine(
      {.limits = {.remembered_requests = 64}, .checkpoint_interval = 1 << 30, .kept_changes = 64});
  machine.SetLevel({.raft = 1, .state_machine = kNewestLevel});
  PlacementPlanner planner(machine);
  planner.BeginTerm({1});
  memory::Buffer payload = memory::BufferPool::Default().Acquire(1 << 16).value();
  uint64_t index = 0;
  const auto run = [&](Request request) {
    request.id = {.client_id = 1, .sequence = ++index};
    request.terms = {.answered_through = {index - 1}, .repeat_seconds = 30};
    std::string bytes;
    EncodeRequest(request, &bytes);
    const absl::string_view view = bytes;
    planner.Plan({index}, {&view, 1}, payload);
    machine.Apply({.term = {1}, .index = {index}}, payload.view(), outcomes);
  };
  const double before = LiveBytesPerNode();
  for (uint64_t i = 0; i < kLabelledNodes; ++i) {
    const NodeSpec node = LabelledNode(i, labels);
    std::string traits;
    EncodeTraits(node, traits);
    run({.op = RequestOp::kAddNode, .name = node.name, .resources = node.capacity, .body = traits});
  }
  run({.op = RequestOp::kCreateVm, .name = "builds-the-index", .resources = {1, 1}});
  return LiveBytesPerNode() - before;
}

void ExpectLittleGrowth(double (*measure)(uint64_t)) {
  ASSERT_TRUE(SetAllocationTracking(memory::AllocationTracking::kAllSites, {.max_frames = 1}).ok());
  const double few = measure(4);
  const double many = measure(40);
  std::cout << few << " bytes per node with 4 shared labels, " << many << " with 40\n";
  EXPECT_GT(few, 100);
  EXPECT_LE(many, 1.5 * few);
}

TEST(LabelMemoryTest, FortyLabelsCostLittleMoreThanFourInTheLibrary) {
  ExpectLittleGrowth(MeasureLibrary);
}

TEST(LabelMemoryTest, FortyLabelsCostLittleMoreThanFourInALeader) {
  ExpectLittleGrowth(MeasureLeader);
}

}  // namespace
}  // namespace blixard::scheduler
