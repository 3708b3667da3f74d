// Draining and fencing several nodes in one request.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "tests/scheduler/lifecycle/fixture.h"

namespace blixard::scheduler::lifecycle {
namespace {

using namespace calls;
using enum OutcomeCode;
using stored::Operation;
using SeveralNodesTest = LifecycleTest;

TEST_F(SeveralNodesTest, NoVmMovesToAnotherDrainedNode) {
  AddHosts("abc");
  Boot("u", {.node = "a"});
  Boot("v", {.vcpus = 4, .node = "b"});
  const Prediction predicted = DryRun(DrainNodes({"a", "b"}));
  ASSERT_EQ(predicted.operations.size(), 2U);
  EXPECT_EQ(predicted.operations[1].subject(), "b");
  EXPECT_EQ(predicted.operations[1].state(), Operation::SUCCEEDED);
  EXPECT_FALSE(state().ledger().fleet().is_cordoned(IdOf("a")));

  Do(DrainNodes({"a", "b"}));
  Wait(10);
  ExpectRunsOnlyOn("u", "c");
  ExpectRunsOnlyOn("v", "c");
  EXPECT_EQ(hosts.transfers(), 2U);
}

TEST_F(SeveralNodesTest, LastCapacityGoesToTheHighestPriorityOfAllFencedNodes) {
  AddNodes("abc");
  Do(Submit("low", {.vcpus = 8, .node = "a", .priority = -10}));
  Do(Submit("db", {.vcpus = 8, .node = "b", .priority = 1000}));
  Do(FenceNodes({{"a", 0}, {"b", 0}}));
  EXPECT_EQ(NodeOf("db"), "c");
  EXPECT_EQ(NodeOf("low"), "a");
}

TEST_F(SeveralNodesTest, NodeThatIsBeingDrainedKeepsItsOperation) {
  AddNodes("abc");
  Do(Submit("v", {.node = "b", .pinned = true}));
  const uint64_t running = Do(Drain("b"));
  Do(Drain("c"));
  const Call call = DrainNodes({"a", "b", "c"});
  const uint64_t last = Do(call);
  Body body;
  ASSERT_TRUE(body.ParseFromString(call.body));
  EXPECT_THAT(ListOperationsOf(body, last, table(), state().ledger().fleet()),
              testing::ElementsAre(last - 1, running, last));
}

TEST_F(SeveralNodesTest, OneBadNodeChangesNothing) {
  AddNodes("ab");
  ExpectRefused(DrainNodes({"a", "x"}), kNotFound, "node \"x\" not found");
  ExpectRefused(DrainNodes({"a", "b", "a"}), kBadArgument, "named twice");
  ExpectRefused(DrainNodes({}), kBadArgument, "want 1 to 500");
  ExpectRefused(FenceNodes({{"a", 0}, {"b", 7}}), kUnsuitable, "has incarnation 0, not 7");
}

TEST_F(SeveralNodesTest, LargestRequestFitsOneEntry) {
  std::vector<std::string> small;
  std::vector<std::string> large;
  std::vector<Label> labels;
  for (int i = 100; i < 200; ++i) labels.push_back({absl::StrCat("key", i), std::string(100, 'v')});
  for (size_t i = 0; i < kMaxRequestedNodes; ++i) {
    Do(AddNode(
        {.name = small.emplace_back(absl::StrCat(std::string(60, 's'), i)), .capacity = Size(1)}));
    if (i < 50)
      Do(AddNode({.name = large.emplace_back(absl::StrCat("l", i)),
                  .capacity = Size(1),
                  .labels = labels}));
  }
  ExpectRefused(DrainNodes(large), kBadArgument, "name at most");
  large.resize(35);
  Do(DrainNodes(large));
  Do(DrainNodes(small));
  Wait(2);
  EXPECT_TRUE(table().index().active.empty());
}

}  // namespace
}  // namespace blixard::scheduler::lifecycle
