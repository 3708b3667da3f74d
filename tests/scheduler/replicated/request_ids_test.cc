// What becomes of a request that is sent again, over the whole way from the leader's planner
// through the log into the state, on two replicas that must agree.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "memory_optimization/buffer_pool.h"
#include "scheduler/replicated/format/request_record.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/machine/placement_state_machine.h"
#include "tests/raft/runtime/memory_stream.h"
#include "tests/scheduler/replicated/recording_sink.h"
#include "tests/scheduler/replicated/sample_commands.h"

namespace blixard::scheduler {
namespace {

constexpr uint64_t kClient = 7;

struct Asked {
  RequestOp op = RequestOp::kCreateVm;
  uint64_t sequence = 0;
  std::string name = "vm";
  raft::RepeatTerms terms{};
  uint64_t client = kClient;
};

std::string BytesOf(const Asked& asked) {
  std::string bytes;
  EncodeRequest({.op = asked.op,
                 .id = {.client_id = asked.client, .sequence = asked.sequence},
                 .terms = asked.terms,
                 .name = asked.name,
                 .resources = asked.op == RequestOp::kRegisterNode ? kNodeCapacity : kVmSize},
                &bytes);
  return bytes;
}

raft::RepeatTerms Terms(uint64_t answered_through, uint32_t repeat_seconds = 30) {
  return {.answered_through = {answered_through}, .repeat_seconds = repeat_seconds};
}

class Replica {
 public:
  Replica(const raft::LogClock::TimePoint& now, size_t max_remembered)
      : planner_(machine_, {.clock = [&now] { return now; }, .max_remembered = max_remembered}) {}

  PlacementStateMachine& machine() { return machine_; }
  PlacementPlanner& planner() { return planner_; }

  std::string Snapshot() {
    raft::MemorySink sink;
    EXPECT_TRUE(machine_.Freeze()->WriteTo(sink).ok());
    return sink.bytes();
  }
  void Restore(const std::string& bytes) {
    raft::MemorySource source(bytes);
    const absl::Status restored = machine_.Restore(source);
    EXPECT_TRUE(restored.ok()) << restored;
  }

 private:
  PlacementStateMachine machine_{{}};
  PlacementPlanner planner_;
};

class RequestIdsTest : public testing::Test {
 protected:
  explicit RequestIdsTest(size_t max_remembered = kMaxRememberedRequests)
      : max_remembered_(max_remembered) {
    for (auto& replica : replicas_) replica = std::make_unique<Replica>(now_, max_remembered_);
    replicas_[0]->planner().BeginTerm({term_});
    Ask({.op = RequestOp::kRegisterNode, .sequence = 1, .name = "n1", .client = 1});
  }

  void Pass(int seconds) { now_ += std::chrono::seconds(seconds); }

  // The other replica leads from now on.
  void ChangeLeader() {
    replicas_[leader_]->planner().EndTerm();
    leader_ = 1 - leader_;
    replicas_[leader_]->planner().BeginTerm({++term_});
  }

  // The outcomes of one entry.
  std::vector<Outcome> Ask(const std::vector<std::string>& requests) {
    const std::vector<absl::string_view> views(requests.begin(), requests.end());
    memory::Buffer payload = memory::BufferPool::Default().Acquire(64 * 1024).value();
    EXPECT_EQ(replicas_[leader_]->planner().Plan({++index_}, views, payload), views.size());
    std::vector<Outcome> outcomes;
    for (const auto& replica : replicas_) {
      RecordingSink sink;
      replica->machine().Apply({.term = {term_}, .index = {index_}}, payload.view(), sink);
      if (!outcomes.empty()) {
        EXPECT_EQ(sink.outcomes(), outcomes);
      }
      outcomes = sink.outcomes();
      earlier_ = sink.earlier();
    }
    EXPECT_EQ(replicas_[0]->machine().Summary().digest, replicas_[1]->machine().Summary().digest);
    return outcomes;
  }
  Outcome Ask(const Asked& asked) { return Ask(std::vector<std::string>{BytesOf(asked)}).front(); }

  // As many requests of others, each the deletion of nobody.
  void AskForOthers(uint64_t requests) {
    constexpr uint64_t kBatch = 500;
    std::vector<std::string> batch;
    for (uint64_t sent = 1; sent <= requests; ++sent) {
      batch.push_back(BytesOf(
          {.op = RequestOp::kDeleteVm, .sequence = ++others_, .name = "nobody", .client = 99}));
      if (batch.size() < kBatch && sent < requests) continue;
      Ask(batch);
      batch.clear();
    }
  }

  bool Exists(absl::string_view vm) const {
    return replicas_[0]->machine().FindVm(vm).vm.has_value();
  }

  const size_t max_remembered_;
  raft::LogClock::TimePoint now_;
  std::unique_ptr<Replica> replicas_[2];
  size_t leader_ = 0;
  uint64_t term_ = 1;
  uint64_t index_ = 0;
  uint64_t others_ = 0;
  std::string earlier_;  // what the latest id that was used again stands for
};

TEST_F(RequestIdsTest, AVmThatWasDeletedMeanwhileIsNotPlacedAgain) {
  const Asked create = {.sequence = 1};
  const Outcome first = Ask(create);
  ASSERT_EQ(first.code, OutcomeCode::kOk);
  ASSERT_EQ(Ask({.op = RequestOp::kDeleteVm, .sequence = 2}).code, OutcomeCode::kOk);
  AskForOthers(raft::kRetainedRequests + 1);
  Pass(30);
  EXPECT_EQ(Ask(create), first);
  EXPECT_FALSE(Exists("vm"));
}

TEST_F(RequestIdsTest, AnIdThatStandsForAnotherRequestIsRefused) {
  ASSERT_EQ(Ask(Asked{.sequence = 1, .name = "first"}).code, OutcomeCode::kOk);
  EXPECT_EQ(Ask(Asked{.sequence = 1, .name = "second"}).code, OutcomeCode::kIdReused);
  EXPECT_EQ(earlier_, "3 first");
  EXPECT_FALSE(Exists("second"));
  EXPECT_EQ(Ask({.op = RequestOp::kDeleteVm, .sequence = 1, .name = "first"}).code,
            OutcomeCode::kIdReused);
  EXPECT_TRUE(Exists("first"));
  EXPECT_EQ(Ask(Asked{.sequence = 1, .name = "first"}).code, OutcomeCode::kOk)
      << "the first one's own";
}

TEST_F(RequestIdsTest, TwoRequestsUnderOneIdInOneEntryAreToldApart) {
  const std::vector<Outcome> outcomes =
      Ask({BytesOf({.sequence = 1, .name = "a"}), BytesOf({.sequence = 1, .name = "b"}),
           BytesOf({.sequence = 1, .name = "a"})});
  EXPECT_EQ(outcomes[0].code, OutcomeCode::kOk);
  EXPECT_EQ(outcomes[1].code, OutcomeCode::kIdReused);
  EXPECT_EQ(outcomes[2], outcomes[0]);
}

TEST_F(RequestIdsTest, ARepeatedRequestIsKnownToTheNextLeader) {
  const Asked create = {.sequence = 5, .terms = Terms(4)};
  const Outcome first = Ask(create);
  Pass(20);
  ChangeLeader();
  Pass(10);
  EXPECT_EQ(Ask(create), first);
  EXPECT_EQ(Ask({.sequence = 4, .name = "late", .terms = Terms(3)}).code, OutcomeCode::kIdAnswered);
  EXPECT_FALSE(Exists("late"));
}

TEST_F(RequestIdsTest, WhatNobodyMayRepeatAnyMoreIsForgotten) {
  // A request without a retry window is retained for longer.
  const Asked create = {.sequence = 1, .terms = Terms(0, 120 - raft::kLateCopySeconds)};
  ASSERT_EQ(Ask(create).code, OutcomeCode::kOk);
  ASSERT_EQ(Ask({.op = RequestOp::kDeleteVm, .sequence = 2}).code, OutcomeCode::kOk);
  Pass(121);
  EXPECT_EQ(Ask(create).vm_id, VmId{2}) << "a new request, which happens to have the old id";
}

TEST_F(RequestIdsTest, ARequestWithoutARetryWindowOutlivesTwoMinutes) {
  const Asked create = {.sequence = 1};
  const Outcome first = Ask(create);
  for (int i = 0; i < 3; ++i) {
    Pass(7200);
    AskForOthers(1);
  }
  EXPECT_EQ(Ask(create), first);
}

TEST_F(RequestIdsTest, ASnapshotKeepsWhatIsRemembered) {
  const Asked create = {.sequence = 1, .terms = Terms(0)};
  const Outcome first = Ask(create);
  replicas_[1]->Restore(replicas_[0]->Snapshot());

  Ask({.sequence = 2, .name = "b", .terms = Terms(1)});
  Ask({.sequence = 1, .name = std::string(kMaxNameBytes, 'c'), .client = 8});
  const std::string behind = replicas_[0]->Snapshot();
  replicas_[1]->Restore(behind);
  EXPECT_EQ(replicas_[1]->Snapshot(), behind);
  ChangeLeader();
  EXPECT_EQ(Ask(create).code, OutcomeCode::kIdAnswered);
  EXPECT_EQ(Ask({.sequence = 2, .name = "b", .terms = Terms(1)}).code, OutcomeCode::kOk);
  EXPECT_EQ(first.code, OutcomeCode::kOk);
}

class RequestIdsAtTheBoundTest : public RequestIdsTest {
 protected:
  RequestIdsAtTheBoundTest() : RequestIdsTest(1000) {}
};

TEST_F(RequestIdsAtTheBoundTest, NewRequestsAreRefusedAndOldOnesKnown) {
  const Asked create = {.sequence = 1};
  const Outcome first = Ask(create);
  AskForOthers(1500);
  EXPECT_EQ(Ask(Asked{.sequence = 2, .name = "new"}).code, OutcomeCode::kBusy);
  EXPECT_FALSE(Exists("new"));
  EXPECT_EQ(Ask(create), first);
  Pass(121);
  EXPECT_EQ(Ask(Asked{.sequence = 2, .name = "new"}).code, OutcomeCode::kOk) << "the same id";
}

TEST_F(RequestIdsAtTheBoundTest, AClientThatSaysWhatItHasNeverReachesIt) {
  for (uint64_t sequence = 1; sequence <= 5000; ++sequence) {
    ASSERT_EQ(Ask({.op = RequestOp::kDeleteVm,
                   .sequence = sequence,
                   .name = "nobody",
                   .terms = Terms(sequence - 1)})
                  .code,
              OutcomeCode::kNotFound);
  }
}

}  // namespace
}  // namespace blixard::scheduler
