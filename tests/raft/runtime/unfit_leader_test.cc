// Leaders that only a transfer can replace: one whose work hangs, and one with priority 0.
#include <gtest/gtest.h>

#include <cstdint>
#include <optional>

#include "absl/time/time.h"
#include "raft/core/types.h"
#include "raft/runtime/raft_proposal.h"
#include "raft/runtime/read_listener.h"
#include "tests/raft/runtime/stepped_group.h"

namespace blixard::raft {
namespace {

class UnfitLeaderTest : public testing::Test {
 protected:
  static constexpr int kStuckTicks = 200;  // 10 s

  void HoldAllApplies(bool holds) {
    for (const uint64_t id : {1, 2, 3}) group_.machine(id).holds_applies = holds;
  }
  bool AwaitLeader(uint64_t id) {
    return group_.TickUntil([&] { return group_.FindLeader() == id; });
  }
  void FoundWithPriorityZeroAtThree() {
    group_.Found();
    group_.Kill(3);
    group_.config.priority = 0;
    group_.Start(3);
    group_.config.priority = kHighestPriority;
    group_.Tick(2);
  }

  SteppedGroup group_;
};

TEST_F(UnfitLeaderTest, HungApplyMovesTheLeadershipAfterTenSeconds) {
  group_.Found();
  group_.machine(1).holds_applies = true;
  group_.Write(1);
  group_.Tick(kStuckTicks - 1);
  EXPECT_EQ(group_.FindLeader(), 1U);
  group_.Tick(30);
  const uint64_t leader = group_.FindLeader();
  ASSERT_GT(leader, 1U);
  EXPECT_EQ(group_.Propose(leader).end, ProposalEnd::kCommitted);
}

TEST_F(UnfitLeaderTest, TieBreakerReplacesAStuckLeaderIfNoOtherVoterCan) {
  group_.tie_breaker = 3;
  group_.Found();
  group_.Kill(2);
  group_.machine(1).holds_applies = true;
  group_.Write(1);
  ASSERT_TRUE(AwaitLeader(3));
  const Term term = group_.Status(3).node.term;
  group_.Tick(2 * kStuckTicks);
  EXPECT_EQ(group_.Status(3).node.term, term);
  EXPECT_EQ(group_.Propose(3).end, ProposalEnd::kCommitted);
}

TEST_F(UnfitLeaderTest, AppliesThatAreSlowEverywhereCostNoElectionAndNoRead) {
  struct Reader final : ReadListener {
    void OnReadEnd(uint64_t /*token*/, ReadEnd how, LogIndex /*index*/) override { end = how; }
    std::optional<ReadEnd> end;
  } reader;
  group_.Found();
  const Term term = group_.Status(1).node.term;
  for (int batch = 0; batch < 3; ++batch) {
    HoldAllApplies(true);
    const SteppedGroup::Proposed& write = group_.Propose(1);
    reader.end.reset();
    group_.Read(1, {.listener = &reader});
    group_.Tick(2 * kStuckTicks);
    HoldAllApplies(false);
    group_.Tick();
    EXPECT_EQ(write.end, ProposalEnd::kCommitted);
    EXPECT_EQ(reader.end, ReadEnd::kReady);
  }
  EXPECT_EQ(group_.FindLeader(), 1U);
  EXPECT_EQ(group_.Status(1).node.term, term);
}

TEST_F(UnfitLeaderTest, PriorityZeroCampaignsOnlyWhenItsLogBlocksAnElection) {
  FoundWithPriorityZeroAtThree();
  group_.Kill(2);
  group_.Write(1);
  group_.Kill(1);
  group_.Tick(200);
  EXPECT_EQ(group_.Status(3).node.campaigns, 0U);
  group_.Start(2);
  ASSERT_TRUE(AwaitLeader(3));
  ASSERT_TRUE(AwaitLeader(2));
  EXPECT_EQ(group_.machine(2).database.count(), 2U);

  const uint64_t campaigns = group_.Status(3).node.campaigns;
  group_.Kill(2);
  group_.Tick(200);
  EXPECT_EQ(group_.Status(3).node.campaigns, campaigns);
}

TEST_F(UnfitLeaderTest, PriorityZeroKeepsALeadershipThatItWasGiven) {
  FoundWithPriorityZeroAtThree();
  group_.Lead(3);
  group_.Tick(200);
  EXPECT_EQ(group_.FindLeader(), 3U);
}

}  // namespace
}  // namespace blixard::raft
