// The planner's time limit, from the request to the applied outcome.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "memory_optimization/buffer_pool.h"
#include "scheduler/replicated/format/batch_results.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/format/vm_batch.h"
#include "scheduler/replicated/leader/placement_planner.h"

namespace blixard::scheduler {
namespace {

using ::testing::ElementsAre;
using enum OutcomeCode;

// One node with capacity for four VMs. Every reading of the clock advances it by `step_`.
class PlanBudgetTest : public ::testing::Test, public raft::OutcomeSink {
 protected:
  static constexpr std::chrono::seconds kLimit{2};

  void SetUp() override {
    planner_.BeginTerm(raft::Term{1});
    Commit({Encode({.op = RequestOp::kRegisterNode, .name = "node", .resources = {4, 4, 4}})});
  }
  void Set(size_t, absl::string_view outcome) override { outcome_ = std::string(outcome); }

  std::string Encode(Request request) {
    request.id = {.client_id = 1, .sequence = ++sequence_};
    std::string bytes;
    EncodeRequest(request, &bytes);
    return bytes;
  }
  std::string BatchOfFour(size_t at_least) {
    std::string body;
    VmBatchWriter writer(4, at_least, body);
    for (int i = 0; i < 4; ++i) writer.Add({.name = absl::StrCat("vm", i), .resources = {1, 1, 1}});
    return Encode({.op = RequestOp::kPlaceVms, .body = body});
  }
  size_t Commit(const std::vector<absl::string_view>& requests) {
    memory::Buffer payload = memory::BufferPool::Default().Acquire(4096).value();
    const size_t taken = planner_.Plan(++index_, requests, payload);
    machine_.Apply({.term = raft::Term{1}, .index = index_}, payload.view(), *this);
    EXPECT_EQ(planner_.planned().vm_count(), machine_.Summary().vms);
    return taken;
  }
  std::vector<OutcomeCode> Place(size_t at_least) {
    Commit({BatchOfFour(at_least)});
    const BatchResults results(absl::string_view(outcome_).substr(kOutcomeBytes));
    std::vector<OutcomeCode> codes(results.size());
    for (size_t i = 0; i < codes.size(); ++i) codes[i] = results.at(i).code;
    return codes;
  }

  std::chrono::milliseconds step_{0};
  raft::LogClock::TimePoint now_;
  PlacementStateMachine machine_{{}};
  PlacementPlanner planner_{machine_,
                            {.clock = [this] { return now_ += step_; }, .time_limit = kLimit}};
  raft::LogIndex index_;
  uint64_t sequence_ = 0;
  std::string outcome_;
};

TEST_F(PlanBudgetTest, VmsBeyondTheLimitAreDeferredAndRetriesMakeProgress) {
  step_ = kLimit;
  EXPECT_THAT(Place(0), ElementsAre(kOk, kConflict, kConflict, kConflict));
  EXPECT_THAT(Place(0), ElementsAre(kAlreadyExists, kOk, kConflict, kConflict));
}

TEST_F(PlanBudgetTest, GangBeyondTheLimitIsRolledBack) {
  step_ = kLimit;
  EXPECT_THAT(Place(4), ElementsAre(kConflict, kConflict, kConflict, kConflict));
  step_ = {};
  EXPECT_EQ(Place(4), std::vector(4, kOk));
}

TEST_F(PlanBudgetTest, SlowEntryLeavesFurtherRequestsToTheNextEntry) {
  EXPECT_EQ(Commit({BatchOfFour(0), BatchOfFour(0)}), 2U);
  step_ = std::chrono::milliseconds(100);
  EXPECT_EQ(Commit({BatchOfFour(0), BatchOfFour(0)}), 1U);
}

TEST_F(PlanBudgetTest, CancellationLastsUntilTheTermEnds) {
  planner_.CancelPlan();
  EXPECT_EQ(Place(4)[1], kConflict);
  planner_.EndTerm();
  planner_.BeginTerm(raft::Term{1});
  EXPECT_EQ(Place(4), std::vector(4, kOk));
}

}  // namespace
}  // namespace blixard::scheduler
