#include "rpc/service/level_holders.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "raft/core/node_status.h"

namespace blixard::rpc {
namespace {

// Replica 1 leads replica 2 at level 1, and both support level 4.
raft::NodeStatus AboutToUpgrade() {
  raft::NodeStatus node;
  node.id = raft::ReplicaId{1};
  node.role = raft::Role::kLeader;
  node.configuration.feature_level = {.raft = 1, .state_machine = 1};
  node.newest_level = {.raft = 1, .state_machine = 4};
  raft::PeerStatus& peer = node.peers.emplace_back();
  peer.id = raft::ReplicaId{2};
  peer.match = raft::LogIndex{9};
  peer.recent_active = true;
  peer.offered_level = node.newest_level;
  return node;
}

TEST(LevelHoldersTest, NamesEachMemberWithItsReason) {
  raft::NodeStatus node = AboutToUpgrade();
  node.newest_level.state_machine = 1;
  EXPECT_THAT(DescribeLevelHolders(node, 1),
              ::testing::EndsWith(": replica 1 runs an older version (upgrade it)"));
  node = AboutToUpgrade();
  node.peers[0].offered_level.state_machine = 1;
  EXPECT_THAT(DescribeLevelHolders(node, 1),
              ::testing::HasSubstr(": replica 2 runs an older version"));
  node.peers[0].match = raft::LogIndex{0};
  EXPECT_THAT(DescribeLevelHolders(node, 1), ::testing::HasSubstr(": replica 2 has not stored"));
  node.peers[0].recent_active = false;
  node.holds_level = true;
  EXPECT_EQ(DescribeLevelHolders(node, 1),
            "the cluster stays at feature level 1 instead of 4: replica 1 sets --hold-level "
            "(restart it without the flag); "
            "replica 2 is unreachable (start or remove it)");
}

TEST(LevelHoldersTest, NewClusterLacksOnlyTheLevelOfRaft) {
  raft::NodeStatus node = AboutToUpgrade();
  node.configuration.feature_level = {};
  node.peers[0].recent_active = false;
  EXPECT_THAT(DescribeLevelHolders(node, 4),
              ::testing::StartsWith("the Raft group stays at level 0 instead of 1: replica 2 "));
}

TEST(LevelHoldersTest, IsEmptyIfNoUpgradeIsBlocked) {
  raft::NodeStatus node = AboutToUpgrade();
  EXPECT_EQ(DescribeLevelHolders(node, 1), "");
  node.peers[0].recent_active = false;
  node.configuration.feature_level = node.newest_level;
  EXPECT_EQ(DescribeLevelHolders(node, 1), "");
}

}  // namespace
}  // namespace blixard::rpc
