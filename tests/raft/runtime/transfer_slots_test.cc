#include "raft/runtime/snapshots/transfer_slots.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <list>
#include <map>

namespace blixard::raft {
namespace {

class TransferSlotsTest : public ::testing::Test {
 protected:
  void Request(uint64_t peer, size_t count) {
    for (size_t i = 0; i < count; ++i)
      tickets_[peer].emplace_back(slots_, ReplicaId{peer}, [this] { ++grants_; });
  }
  size_t Held(uint64_t peer) {
    return std::ranges::count_if(tickets_[peer], &TransferSlots::Ticket::is_granted);
  }

  TransferSlots slots_;
  size_t grants_ = 0;
  std::map<uint64_t, std::list<TransferSlots::Ticket>> tickets_;
};

TEST_F(TransferSlotsTest, PeerGetsItsLimitInOrder) {
  Request(1, TransferSlots::kPerPeer + 3);
  tickets_[1].pop_back();  // a waiting ticket frees nothing
  EXPECT_EQ(grants_, TransferSlots::kPerPeer);
  tickets_[1].pop_front();
  EXPECT_EQ(Held(1), TransferSlots::kPerPeer);
  EXPECT_FALSE(tickets_[1].back().is_granted());
}

TEST_F(TransferSlotsTest, HealthyPeerGetsAndKeepsTheFirstSlotThatStuckPeersFree) {
  for (uint64_t peer = 1; peer <= 4; ++peer) Request(peer, 100);
  Request(5, 10);
  EXPECT_EQ(grants_, TransferSlots::kPerProcess);
  EXPECT_EQ(Held(5), 0);
  tickets_[1].pop_front();
  for (; !tickets_[5].empty(); tickets_[5].pop_front()) EXPECT_EQ(Held(5), 1);
  EXPECT_EQ(Held(1), TransferSlots::kPerPeer);
}

TEST_F(TransferSlotsTest, MorePeersThanSlotsTakeTurns) {
  constexpr uint64_t kLast = TransferSlots::kPerProcess + 1;
  for (uint64_t peer = 1; peer <= kLast; ++peer) Request(peer, 1);
  Request(1, 1);
  tickets_[1].pop_front();
  EXPECT_EQ(Held(kLast), 1);
  EXPECT_EQ(Held(1), 0);
}

}  // namespace
}  // namespace blixard::raft
