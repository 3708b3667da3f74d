#include "scheduler/replicated/planned/planned_state.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>

#include "memory_optimization/buffer_pool.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "tests/scheduler/replicated/recording_sink.h"
#include "tests/scheduler/replicated/sample_commands.h"

namespace blixard::scheduler {
namespace {

class PlannedStateTest : public testing::Test {
 protected:
  PlannedStateTest() {
    CommitEntry(1, {RegisterNode(1, "n1"), CreateVm(2, "applied")}, machine_);
    planner_.BeginTerm({1});
  }

  void Apply(uint64_t index) {
    RecordingSink sink;
    machine_.Apply({.term = {1}, .index = {index}}, entries_.at(index).view(), sink);
  }

  Outcome Plan(uint64_t index, const std::string& request) {
    entries_[index] = memory::BufferPool::Default().Acquire(4096).value();
    planner_.Plan({index}, {request}, entries_[index]);
    const absl::StatusOr<Request> decoded = DecodeRequest(request);
    return decoded.ok() ? planned_.FindKnown(decoded->id).value().outcome : Outcome{};
  }

  PlacementStateMachine machine_{{}};
  PlacementPlanner planner_{machine_};
  const PlannedState& planned_ = planner_.planned();
  std::map<uint64_t, memory::Buffer> entries_;
};

TEST_F(PlannedStateTest, StartsAsWhatIsApplied) {
  EXPECT_TRUE(planned_.FindVm("applied").has_value());
  EXPECT_TRUE(planned_.FindKnown(RequestOf(2)).has_value());
  EXPECT_EQ(planned_.vm_count(), 1u);
  EXPECT_EQ(planned_.next_vm_id(), VmId{2});
  EXPECT_EQ(planned_.ledger().fleet().view(NodeId{1}).used, kVmSize);
  EXPECT_EQ(planned_.inflight(), 0u);
}

TEST_F(PlannedStateTest, ShowsWhatIsInFlightBeforeItIsApplied) {
  EXPECT_EQ(Plan(2, CreateVm(3, "new")).vm_id, VmId{2});
  EXPECT_EQ(planned_.FindVm("new")->id, VmId{2});
  EXPECT_EQ(planned_.ledger().fleet().view(NodeId{1}).used, kVmSize + kVmSize);
  EXPECT_EQ(Plan(3, DeleteVm(4, "applied")).vm_id, VmId{1});
  EXPECT_FALSE(planned_.FindVm("applied").has_value()) << "deleted, although it is still applied";
  EXPECT_EQ(planned_.vm_count(), 1u);
  EXPECT_FALSE(machine_.FindVm("new").vm.has_value());
  EXPECT_TRUE(machine_.FindVm("applied").vm.has_value());
}

TEST_F(PlannedStateTest, ForgetsWhatHasBeenApplied) {
  Plan(2, CreateVm(3, "new"));
  Plan(3, DeleteVm(4, "new"));
  EXPECT_EQ(planned_.inflight(), 3u);
  Apply(2);
  Plan(4, "no request");
  EXPECT_EQ(planned_.inflight(), 2u);
  EXPECT_FALSE(planned_.FindVm("new").has_value()) << "its deletion is in flight";
  Apply(3);
  Plan(5, "no request");
  EXPECT_EQ(planned_.inflight(), 0u);
  EXPECT_FALSE(planned_.FindVm("new").has_value());
}

TEST_F(PlannedStateTest, ARequestInFlightIsAnsweredAndNotPlannedAgain) {
  const Outcome first = Plan(2, CreateVm(3, "new"));
  EXPECT_EQ(Plan(3, CreateVm(3, "new")), first);
  EXPECT_EQ(planned_.ledger().fleet().view(NodeId{1}).vm_count, 2u);
  EXPECT_EQ(planned_.vm_count(), 2u);
}

TEST_F(PlannedStateTest, CopyAppliedDropsWhatIsInFlight) {
  Plan(2, CreateVm(3, "new"));
  planner_.EndTerm();
  planner_.BeginTerm({2});
  EXPECT_EQ(planned_.inflight(), 0u);
  EXPECT_FALSE(planned_.FindVm("new").has_value());
  EXPECT_EQ(planned_.next_vm_id(), VmId{2});
  EXPECT_EQ(Plan(2, CreateVm(4, "new")).code, OutcomeCode::kOk);
}

TEST_F(PlannedStateTest, AnIndexThatFallsStopsTheProcess) {
  Plan(2, "no request");
  EXPECT_DEATH(Plan(2, "no request"), "index_ < index");
}

}  // namespace
}  // namespace blixard::scheduler
