#include "rpc/daemon/unreachable_leader.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

namespace blixard::rpc {
namespace {

// Replica 1 leads, and replica 2 observes.
class UnreachableLeaderTest : public ::testing::Test {
 protected:
  v1::ReplicaStatus Reporter(uint64_t id) const {
    v1::ReplicaStatus status;
    status.set_replica_id(id);
    status.set_term(term_);
    status.set_unreachable_leader_term(term_);
    for (uint64_t voter = 1; voter <= voters_; ++voter) status.mutable_members()->add_voters(voter);
    return status;
  }

  uint64_t Poll(const std::vector<v1::ReplicaStatus>& peers, bool missed_leader = true) {
    now_ += std::chrono::seconds(3);
    return static_cast<uint64_t>(check_.Observe(Reporter(2), peers, missed_leader, now_));
  }

  uint64_t term_ = 5;
  uint64_t voters_ = 3;
  UnreachableLeader check_;
  UnreachableLeader::Clock::time_point now_;
};

TEST_F(UnreachableLeaderTest, NeedsTwoMissesInARowInOneTerm) {
  EXPECT_EQ(Poll({Reporter(3)}), 0u);
  EXPECT_EQ(Poll({Reporter(3)}, /*missed_leader=*/false), 0u);
  EXPECT_EQ(Poll({Reporter(3)}), 0u);
  ++term_;
  EXPECT_EQ(Poll({Reporter(3)}), 0u);
  EXPECT_EQ(check_.reported_term(), 0u);
  EXPECT_EQ(Poll({Reporter(3)}), 3u);
  EXPECT_EQ(check_.reported_term(), term_);
  Poll({}, /*missed_leader=*/false);
  EXPECT_EQ(check_.reported_term(), 0u);
}

TEST_F(UnreachableLeaderTest, NeedsAReadyVoterThatReportsTheSame) {
  struct Case {
    std::string_view name;
    std::function<void(v1::ReplicaStatus&)> change;
  };
  Poll({});
  EXPECT_EQ(Poll({}), 0u) << "no peer answers at its client address";
  for (const Case& c : std::vector<Case>{
           {"older release", [](auto& peer) { peer.clear_unreachable_leader_term(); }},
           {"earlier term", [](auto& peer) { peer.set_unreachable_leader_term(4); }},
           {"learner", [](auto& peer) { peer.set_replica_id(4); }},
           {"other cluster", [](auto& peer) { peer.set_cluster_id(9); }},
           {"lost data", [](auto& peer) { peer.set_lost_data(true); }},
           {"stalled", [](auto& peer) { peer.set_stall("a log write"); }},
           {"full disk", [](auto& peer) { peer.mutable_disk()->set_reserve_bytes(1); }}}) {
    v1::ReplicaStatus peer = Reporter(3);
    c.change(peer);
    EXPECT_EQ(Poll({peer}), 0u) << c.name;
  }
  EXPECT_EQ(Poll({Reporter(3)}), 3u);
}

TEST_F(UnreachableLeaderTest, NeedsAMajorityAndPrefersTheLongestLog) {
  voters_ = 4;
  Poll({});
  EXPECT_EQ(Poll({Reporter(3)}), 0u);
  v1::ReplicaStatus ahead = Reporter(4);
  ahead.set_last_index(1);
  EXPECT_EQ(Poll({Reporter(3), ahead}), 4u);
}

TEST_F(UnreachableLeaderTest, FailedTransferIsRepeatedAfterTheCooldown) {
  Poll({});
  EXPECT_EQ(Poll({Reporter(3)}), 3u);
  EXPECT_EQ(Poll({Reporter(3)}), 0u);
  now_ += UnreachableLeader::kCooldown;
  EXPECT_EQ(Poll({Reporter(3)}), 3u);
}

TEST_F(UnreachableLeaderTest, NextLeaderIsNotReportedDuringTheCooldown) {
  Poll({});
  Poll({});
  ++term_;
  for (int round = 0; round < 5; ++round) EXPECT_EQ(Poll({Reporter(3)}), 0u);
  EXPECT_EQ(check_.reported_term(), 0u);
  now_ += UnreachableLeader::kCooldown;
  EXPECT_EQ(Poll({Reporter(3)}), 3u);
}

}  // namespace
}  // namespace blixard::rpc
