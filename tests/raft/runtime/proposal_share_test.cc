#include "raft/runtime/replica/proposal_share.h"

#include <gtest/gtest.h>

#include <deque>
#include <thread>
#include <vector>

#include "raft/runtime/raft_proposal.h"

namespace blixard::raft {
namespace {

size_t TakeAll(ProposalShare& share) {
  size_t taken = 0;
  while (share.Take()) ++taken;
  return taken;
}

void GiveBack(ProposalShare& share, size_t count) {
  for (size_t i = 0; i < count; ++i) share.GiveBack();
}

TEST(ProposalShareTest, EveryReplicaHasSomeHoweverManyOthersAreStuck) {
  std::deque<ProposalShare> stuck(kMaxLiveProposals / 2 / ProposalShare::kOwnProposals - 1);
  size_t taken = 0;
  for (ProposalShare& share : stuck) taken += TakeAll(share);
  EXPECT_EQ(stuck[0].held(), ProposalShare::kOwnProposals + ProposalShare::CommonProposals());
  EXPECT_EQ(stuck[1].held(), ProposalShare::kOwnProposals);
  ProposalShare healthy;
  EXPECT_EQ(TakeAll(healthy), ProposalShare::kOwnProposals);
  EXPECT_LE(taken + healthy.held(), kMaxLiveProposals) << "the pool has them all";
  GiveBack(healthy, healthy.held());
  for (ProposalShare& share : stuck) GiveBack(share, share.held());
  EXPECT_EQ(TakeAll(healthy), ProposalShare::kOwnProposals + ProposalShare::CommonProposals());
  GiveBack(healthy, healthy.held());
}

TEST(ProposalShareTest, ThreadsLoseNone) {
  ProposalShare share;
  std::vector<std::thread> threads;
  for (int i = 0; i < 4; ++i) {
    threads.emplace_back([&] {
      for (int round = 0; round < 20; ++round) {
        size_t taken = 0;
        while (taken < 5'000 && share.Take()) ++taken;
        GiveBack(share, taken);
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(share.held(), 0u);
  EXPECT_EQ(TakeAll(share), ProposalShare::kOwnProposals + ProposalShare::CommonProposals());
  GiveBack(share, share.held());
}

TEST(ProposalShareTest, ProposalGivesItBackWithItself) {
  ProposalShare share;
  {
    memory::Pooled<RaftProposal> proposal = AcquireRaftProposal();
    ASSERT_TRUE(proposal->TakeFrom(share));
    EXPECT_EQ(share.held(), 1u);
  }
  EXPECT_EQ(share.held(), 0u);
}

// What one thread gives back may be counted before what another took.
TEST(ProposalShareTest, ThreadsAtTheEndOfTheirOwnAreNeverRefused) {
  ProposalShare share;
  for (size_t i = 0; i + 1 < ProposalShare::kOwnProposals; ++i) ASSERT_TRUE(share.Take());
  std::atomic<int> refused{0};
  {
    std::vector<std::jthread> threads;
    for (int i = 0; i < 4; ++i) {
      threads.emplace_back([&] {
        for (int turn = 0; turn < 200'000; ++turn) {
          share.Take() ? share.GiveBack() : static_cast<void>(++refused);
        }
      });
    }
  }
  EXPECT_EQ(refused, 0);
  while (share.held() > 0) share.GiveBack();
}

}  // namespace
}  // namespace blixard::raft
