// The planner's time limit, from the request to the applied outcome.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "memory_optimization/buffer_pool.h"
#include "scheduler/replicated/format/batch_results.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/format/vm_batch.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "tests/scheduler/lifecycle/calls.h"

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

// Nodes of 4 and 3 vCPUs. The leader pauses for the whole limit at one reading of its clock.
class PausedLeader : public raft::OutcomeSink {
 public:
  PausedLeader() {
    planner_.BeginTerm(raft::Term{1});
    Commit(lifecycle::calls::AddNode({.name = "a", .capacity = lifecycle::Size(4)}));
    Commit(lifecycle::calls::AddNode({.name = "b", .capacity = lifecycle::Size(3)}));
  }

  OutcomeCode Commit(const lifecycle::Call& call, int pause_at = -1) {
    readings_until_pause_ = pause_at;
    memory::Buffer payload = memory::BufferPool::Default().Acquire(512 << 10).value();
    ++index_;
    planner_.Plan(index_, {call.Encode({.client_id = 1, .sequence = index_.value})}, payload);
    machine_.Apply({.term = raft::Term{1}, .index = index_}, payload.view(), *this);
    return code_;
  }
  size_t vms() const { return machine_.Summary().vms; }
  const std::string& details() const { return details_; }

 private:
  static constexpr std::chrono::seconds kLimit{2};

  void Set(size_t /*position*/, absl::string_view outcome) override {
    code_ = DecodeOutcome(outcome.substr(0, kOutcomeBytes)).value().code;
    details_ = std::string(outcome.substr(kOutcomeBytes));
  }
  raft::LogClock::TimePoint ReadClock() {
    return readings_until_pause_-- == 0 ? now_ += kLimit : now_;
  }

  int readings_until_pause_ = -1;
  raft::LogClock::TimePoint now_;
  PlacementStateMachine machine_{{}};
  PlacementPlanner planner_{machine_,
                            {.clock = [this] { return ReadClock(); }, .time_limit = kLimit}};
  raft::LogIndex index_;
  OutcomeCode code_ = kOk;
  std::string details_;
};

constexpr int kPauses = 12;

// It fits only in another order.
std::string TightGang() {
  std::string batch;
  VmBatchWriter writer(3, 3, batch);
  for (const auto& [name, vcpus] : {std::pair("x", 2U), {"y", 2U}, {"z", 3U}})
    writer.Add({.name = name, .resources = lifecycle::Size(vcpus)});
  return batch;
}

lifecycle::Call SubmitTightGang(bool waits) {
  return lifecycle::calls::Lifecycle("x", [&](lifecycle::calls::Body& body) {
    body.mutable_submit()->set_batch(TightGang());
    body.mutable_submit()->set_wait(waits);
  });
}

TEST(PausedLeaderTest, RequestThatFitsSucceedsOrMayBeRetried) {
  for (const lifecycle::Call& call :
       {lifecycle::calls::Reserve(7, {.wait_seconds = 60}), SubmitTightGang(/*waits=*/false)}) {
    std::set<OutcomeCode> codes;
    for (int pause_at = 0; pause_at < kPauses; ++pause_at) {
      PausedLeader leader;
      const OutcomeCode code = leader.Commit(call, pause_at);
      codes.insert(code);
      if (code == kOk) continue;
      EXPECT_THAT(leader.details(), ::testing::HasSubstr("ran out of time"));
      EXPECT_EQ(leader.Commit(call), kOk);
    }
    EXPECT_THAT(codes, ElementsAre(kOk, kBusy));
  }
}

TEST(PausedLeaderTest, NoVmOfABatchThatFitsIsSaidNotToFit) {
  for (int pause_at = 0; pause_at < kPauses; ++pause_at) {
    PausedLeader leader;
    EXPECT_EQ(
        leader.Commit({.op = RequestOp::kPlaceVms, .name = "", .body = TightGang()}, pause_at),
        kOk);
    const BatchResults results(leader.details());
    for (size_t i = 0; i < results.size(); ++i)
      EXPECT_EQ(results.at(i).code, leader.vms() == 0 ? kConflict : kOk) << pause_at;
  }
}

TEST(PausedLeaderTest, QueuedGangIsPlacedInTheNextPass) {
  const lifecycle::Call pass = lifecycle::calls::Lifecycle(
      "cluster", [](lifecycle::calls::Body& body) { body.mutable_reconcile(); });
  for (int pause_at = 0; pause_at < kPauses; ++pause_at) {
    PausedLeader leader;
    ASSERT_EQ(leader.Commit(SubmitTightGang(/*waits=*/true), pause_at), kOk);
    leader.Commit(pass);
    EXPECT_EQ(leader.vms(), 3U) << pause_at;
  }
}

}  // namespace
}  // namespace blixard::scheduler
