#include "raft/runtime/raft_proposal.h"

#include <gtest/gtest.h>

namespace blixard::raft {
namespace {

TEST(RaftProposalTest, ResetReleasesLargeBuffersAndKeepsSmallOnes) {
  RaftProposal proposal;
  proposal.request.resize(200'000);
  proposal.outcome.resize(1000);
  proposal.Reset();
  EXPECT_LE(proposal.request.capacity(), 4096U);
  EXPECT_GE(proposal.outcome.capacity(), 1000U);
}

}  // namespace
}  // namespace blixard::raft
