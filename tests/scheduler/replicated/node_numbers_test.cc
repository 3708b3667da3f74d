// By which number users know a node: one that stays, and never names another node.
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/string_view.h"
#include "memory_optimization/buffer_pool.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/machine/placement_state_machine.h"
#include "tests/raft/runtime/memory_stream.h"
#include "tests/scheduler/replicated/recording_sink.h"
#include "tests/scheduler/replicated/sample_commands.h"

namespace blixard::scheduler {
namespace {

class NodeNumbersTest : public testing::Test {
 protected:
  NodeNumbersTest() { planner_.BeginTerm({1}); }

  Outcome Ask(RequestOp op, absl::string_view name) {
    std::string request;
    EncodeRequest({.op = op,
                   .id = {.client_id = 7, .sequence = ++sequence_},
                   .name = name,
                   .resources = op == RequestOp::kRegisterNode ? kNodeCapacity : kVmSize},
                  &request);
    const absl::string_view view = request;
    memory::Buffer payload = memory::BufferPool::Default().Acquire(4096).value();
    EXPECT_EQ(planner_.Plan({++index_}, {&view, 1}, payload), 1u);
    RecordingSink sink;
    machine_->Apply({.term = {1}, .index = {index_}}, payload.view(), sink);
    EXPECT_EQ(sink.outcomes().front().code, OutcomeCode::kOk) << name;
    return sink.outcomes().front();
  }

  // A new replica, which has all from a snapshot.
  void TakeOverSnapshot() {
    raft::MemorySink written;
    ASSERT_TRUE(machine_->Freeze()->WriteTo(written).ok());
    raft::MemorySource source(written.bytes());
    auto restored = std::make_unique<PlacementStateMachine>(PlacementOptions{});
    ASSERT_TRUE(restored->Restore(source).ok());
    machine_ = std::move(restored);
  }

  NodeId Listed(absl::string_view name) const {
    NodeId id = kNoNode;
    machine_->ListNodes({}, [&](const NodeDetails& node) {
      if (node.name.view() == name) id = node.id;
    });
    return id;
  }

  std::unique_ptr<PlacementStateMachine> machine_ =
      std::make_unique<PlacementStateMachine>(PlacementOptions{});
  PlacementPlanner planner_{*machine_};
  uint64_t index_ = 0;
  uint64_t sequence_ = 0;
};

TEST_F(NodeNumbersTest, TheNumberOfARemovedNodeIsNotGivenToAnother) {
  const NodeId first = Ask(RequestOp::kRegisterNode, "n1").node_id;
  EXPECT_EQ(Ask(RequestOp::kRemoveNode, "n1").node_id, first);
  const NodeId second = Ask(RequestOp::kRegisterNode, "n2").node_id;
  EXPECT_NE(second, first);
  EXPECT_EQ(Listed("n2"), second);
  EXPECT_EQ(Ask(RequestOp::kCreateVm, "vm").node_id, second);
  EXPECT_EQ(machine_->FindVm("vm").vm->node, second);
  EXPECT_EQ(Ask(RequestOp::kDeleteVm, "vm").node_id, second);
  EXPECT_EQ(Ask(RequestOp::kRemoveNode, "n2").node_id, second);
}

TEST_F(NodeNumbersTest, ASnapshotKeepsThem) {
  Ask(RequestOp::kRegisterNode, "n1");
  Ask(RequestOp::kRemoveNode, "n1");
  const NodeId before = Ask(RequestOp::kRegisterNode, "n2").node_id;
  const NodeId after = Ask(RequestOp::kRegisterNode, "n3").node_id;
  TakeOverSnapshot();
  EXPECT_EQ(Listed("n2"), before);
  EXPECT_EQ(Listed("n3"), after);
}

}  // namespace
}  // namespace blixard::scheduler
