// Replicas on real threads whose planner, state machine or disk is slow or hangs.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <cstdint>
#include <string>

#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "raft/runtime/replica.h"
#include "tests/raft/runtime/replica_group.h"

namespace blixard::raft {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr absl::Duration kStallTimeout = absl::Seconds(1);

// Blocks one kind of callback on one replica.
class Gate {
 public:
  void Close(uint64_t id, Callback callback) {
    callback_ = callback;
    id_ = id;
  }
  void Open() { id_ = 0; }
  void Pass(uint64_t id, Callback callback) {
    while (id_ == id && callback_ == callback) {
      reached_ = true;
      absl::SleepFor(absl::Milliseconds(2));
    }
  }
  void AwaitCaller() {
    ReplicaGroup::Await([this] { return reached_.load(); }, "the callback was not called");
  }

 private:
  std::atomic<uint64_t> id_{0};
  std::atomic<Callback> callback_{Callback::kPlan};
  std::atomic<bool> reached_{false};
};

class StallTest : public ::testing::Test {
 protected:
  explicit StallTest(size_t size = 3)
      : size_(size),
        group_({.size = size,
                .snapshots = true,
                .segment_bytes = 128 << 10,
                .reserve_bytes = 0,
                .configure =
                    [this](ReplicaConfig& config) {
                      config.async_planning = config.async_tasks = true;
                      config.stall_timeout = stall_timeout_;
                      config.max_retained_bytes = 0;
                      config.holds_level = true;  // a raise would overtake plans
                    },
                .before_callback = [this](uint64_t id,
                                          Callback callback) { gate_.Pass(id, callback); }}) {}
  void TearDown() override { gate_.Open(); }

  uint64_t Start() {
    for (uint64_t id = 1; id <= size_; ++id) group_.Start(id);
    return group_.Elect();
  }
  uint64_t StartAndCommit() {
    const uint64_t leader = Start();
    Propose(leader, "first");
    group_.AwaitApplied(1);
    box_.Await(1);
    return leader;
  }
  void Propose(uint64_t id, const std::string& request) {
    ASSERT_TRUE(group_.Propose(id, request, box_).ok());
  }
  ReplicaStatus Status(uint64_t id) { return group_.replica(id).Status(); }
  ReadEnd Read(uint64_t id) {
    EXPECT_TRUE(group_.replica(id).Read({.listener = &reads_}).ok());
    return reads_.Await(++read_count_).back().end;
  }
  std::string AwaitStall(uint64_t id) {
    ReplicaGroup::Await([&] { return !Status(id).stall.empty(); }, "no stall is reported");
    return Status(id).stall;
  }
  void AwaitRecovery(uint64_t id) {
    ReplicaGroup::Await([&] { return Status(id).stall.empty(); }, "the stall does not end");
  }
  uint64_t AwaitSuccessor(uint64_t id) {
    ReplicaGroup::Await([&] { return group_.AwaitLeader() != id; }, "the leader stays");
    return group_.AwaitLeader();
  }

  const size_t size_;
  absl::Duration stall_timeout_ = kStallTimeout;
  Gate gate_;
  AnswerBox box_;
  ReadBox reads_;
  size_t read_count_ = 0;
  ReplicaGroup group_;
};

TEST_F(StallTest, PlanOfSeveralElectionTimeoutsKeepsTheTermAndServesReads) {
  stall_timeout_ = absl::InfiniteDuration();
  const uint64_t leader = StartAndCommit();
  const Term term = Status(leader).node.term;
  gate_.Close(leader, Callback::kPlan);
  Propose(leader, "slow");
  gate_.AwaitCaller();
  absl::SleepFor(absl::Seconds(4));  // the election timeout is 1 s
  for (uint64_t id = 1; id <= size_; ++id) EXPECT_NE(Read(id), ReadEnd::kRefused);
  gate_.Open();
  EXPECT_EQ(box_.Await(2).back().end, ProposalEnd::kCommitted);
  for (uint64_t id = 1; id <= size_; ++id) EXPECT_EQ(Status(id).node.term, term);
}

TEST_F(StallTest, LeaderWithAHungPlannerStepsDownAndRefusesItsProposals) {
  const uint64_t leader = StartAndCommit();
  gate_.Close(leader, Callback::kPlan);
  Propose(leader, "discarded");
  EXPECT_THAT(AwaitStall(leader), HasSubstr("a plan"));
  EXPECT_EQ(box_.Await(2).back().end, ProposalEnd::kRefused);
  Propose(AwaitSuccessor(leader), "second");
  gate_.Open();
  group_.AwaitApplied(2);
  EXPECT_THAT(group_.state_machine(leader).journal(), ElementsAre("first", "second"));
  AwaitRecovery(leader);
}

TEST_F(StallTest, LeaderWithAHungApplyStepsDown) {
  const uint64_t leader = StartAndCommit();
  gate_.Close(leader, Callback::kApply);
  Propose(leader, "second");
  EXPECT_THAT(AwaitStall(leader), HasSubstr("an apply"));
  AwaitSuccessor(leader);
  gate_.Open();
  EXPECT_EQ(box_.Await(2).back().end, ProposalEnd::kCommitted);
  AwaitRecovery(leader);
}

TEST_F(StallTest, LeaderWithAHungDiskStepsDownWithoutBlockingItsCaller) {
  const uint64_t leader = StartAndCommit();
  {
    const auto hang = group_.disk(leader).Hang();
    group_.replica(leader).Gather();
    Propose(leader, "second");
    group_.replica(leader).CarryOut();
    AwaitStall(leader);
    EXPECT_EQ(box_.Await(2).back().end, ProposalEnd::kUnknown);
    Propose(AwaitSuccessor(leader), "third");
    EXPECT_EQ(box_.Await(3).back().end, ProposalEnd::kCommitted);
    ReplicaGroup::Await([&] { return group_.replica(leader).leader() != kNoReplica; }, "no leader");
    EXPECT_EQ(Read(leader), ReadEnd::kRefused) << "it cannot catch up, so the read must not wait";
  }
  AwaitRecovery(leader);
  group_.AwaitApplied(3);
}

TEST_F(StallTest, LongSnapshotRestoreIsNotAStall) {
  const uint64_t leader = StartAndCommit();
  const uint64_t follower = leader % 3 + 1;
  group_.Stop(follower);
  Propose(leader, "second");
  box_.Await(2);
  const LogIndex missed = Status(leader).applied;
  ASSERT_TRUE(group_.Request(leader, {.kind = ReplicaRequest::Kind::kTakeSnapshot}).ok());
  ReplicaGroup::Await([&] { return Status(leader).node.first_index > missed; }, "no compaction");
  gate_.Close(follower, Callback::kRestore);
  group_.Start(follower);
  gate_.AwaitCaller();
  Propose(leader, "waits for the restore");
  absl::SleepFor(2 * kStallTimeout);
  EXPECT_EQ(Status(follower).stall, "");
  gate_.Open();
  group_.AwaitApplied(3);
}

class SoleVoterStallTest : public StallTest {
 protected:
  SoleVoterStallTest() : StallTest(1) {}
};

TEST_F(SoleVoterStallTest, KeepsLeadingAndServesReadsWhileBeginTermHangs) {
  gate_.Close(1, Callback::kBeginTerm);
  Start();
  const Term term = Status(1).node.term;
  Propose(1, "first");
  AwaitStall(1);
  EXPECT_NE(Read(1), ReadEnd::kRefused);
  gate_.Open();
  EXPECT_EQ(box_.Await(1).back().end, ProposalEnd::kCommitted);
  EXPECT_EQ(Status(1).node.term, term);
}

TEST_F(SoleVoterStallTest, IdleReplicaReportsAHungFileSystem) {
  StartAndCommit();
  const auto hang = group_.disk(1).Hang();
  EXPECT_THAT(AwaitStall(1), HasSubstr("data directory"));
}

TEST_F(SoleVoterStallTest, FullDiskIsNotAStall) {
  StartAndCommit();
  group_.disk(1).set_capacity_bytes(group_.disk(1).used_bytes());
  constexpr size_t kProposals = 200;  // more than the prepared segments hold
  for (size_t i = 0; i < kProposals; ++i) Propose(1, std::string(4000, 'x'));
  absl::SleepFor(2 * kStallTimeout);
  EXPECT_LT(box_.size(), kProposals);
  EXPECT_EQ(Status(1).stall, "");
  group_.disk(1).set_capacity_bytes(UINT64_MAX);
  EXPECT_EQ(box_.Await(kProposals + 1).back().end, ProposalEnd::kCommitted);
}

}  // namespace
}  // namespace blixard::raft
