#include "rpc/service/self_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <thread>

namespace blixard::rpc {
namespace {

class SelfCheckTest : public ::testing::Test {
 protected:
  SelfCheckResults RunFor(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      now_ += std::chrono::seconds(1);
      check_.Poll(node_.leader, now_);
      check_.ObservePeers(node_, now_);
    }
    return check_.Results(now_);
  }

  SelfCheck::Clock::time_point now_;
  raft::NodeStatus node_;
  raft::ReadEnd reads_end_ = raft::ReadEnd::kRefused;
  SelfCheck check_{[this](const raft::ReadRequest& read) {
                     read.listener->OnReadEnd(read.token, reads_end_, {});
                     return absl::OkStatus();
                   },
                   {.timeout = std::chrono::seconds(4), .stall_timeout = std::chrono::seconds(10)}};
};

TEST_F(SelfCheckTest, ReadyOnlyWhileReadsSucceed) {
  EXPECT_FALSE(RunFor(10).is_cut_off) << "no leader";
  node_.leader = raft::ReplicaId{1};
  EXPECT_FALSE(RunFor(1).read.ok());
  EXPECT_FALSE(RunFor(1).is_cut_off) << "the leader is new";
  EXPECT_TRUE(RunFor(4).is_cut_off);
  reads_end_ = raft::ReadEnd::kReady;
  EXPECT_TRUE(RunFor(1).read.ok());
  EXPECT_FALSE(check_.Results(now_ + std::chrono::seconds(5)).read.ok()) << "polling has stopped";
  reads_end_ = raft::ReadEnd::kRefused;
  EXPECT_TRUE(RunFor(4).read.ok());
  EXPECT_FALSE(RunFor(1).read.ok());
}

TEST_F(SelfCheckTest, PeerLagsWhileAnOldEntryIsUnacknowledged) {
  const std::jthread reader([this] {
    for (int i = 0; i < 100; ++i) check_.Results();
  });
  raft::PeerStatus& peer = node_.peers.emplace_back();
  peer.id = raft::ReplicaId{2};
  peer.recent_active = true;
  EXPECT_TRUE(RunFor(10).lagging.empty()) << "idle";
  for (int i = 0; i < 10; ++i) {
    peer.match = node_.last_index;
    node_.last_index.value += 100;
    EXPECT_TRUE(RunFor(1).lagging.empty()) << "always behind, but keeping up";
  }
  EXPECT_THAT(RunFor(4).lagging, testing::ElementsAre(peer.id));
  peer.match = node_.last_index;
  EXPECT_TRUE(RunFor(1).lagging.empty());
}

}  // namespace
}  // namespace blixard::rpc
