#include "raft/runtime/pool_budgets.h"

#include <gtest/gtest.h>

#include <vector>

#include "raft/runtime/raft_proposal.h"
#include "raft/runtime/replica_config.h"

namespace blixard::raft {
namespace {

TEST(PoolBudgetsTest, TheLimitsAddUpToThePoolsSizes) {
  EXPECT_EQ(kProposalBudget.Total(), 65'536U);
  EXPECT_EQ(kMessageBudget.Total(), 81'920U);
  EXPECT_EQ(kBatchBudget.Total(), 4'096U);
}

TEST(PoolBudgetsTest, TheDefaultQueuesAreTheDeclaredLimits) {
  EXPECT_EQ(ReplicaConfig{}.max_queued_proposals, kMaxQueuedProposals);
  EXPECT_EQ(ReplicaConfig{}.max_queued_messages, kMaxQueuedMessages);
}

TEST(PoolBudgetsTest, ExactlyTheBudgetOfProposalsCanBeOut) {
  std::vector<memory::Pooled<RaftProposal>> held(kProposalBudget.Total());
  for (auto& proposal : held) proposal = AcquireRaftProposal();
  EXPECT_TRUE(held.back());
  EXPECT_FALSE(AcquireRaftProposal());
}

}  // namespace
}  // namespace blixard::raft
