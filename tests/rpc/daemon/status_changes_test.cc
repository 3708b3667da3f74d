#include "rpc/daemon/status_changes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"

namespace blixard::rpc {
namespace {

using raft::ReplicaId;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Replica 1 leads 2 and 3, and all is well.
raft::ReplicaStatus Leading() {
  raft::ReplicaStatus status;
  status.node.id = status.node.leader = ReplicaId{1};
  status.node.role = raft::Role::kLeader;
  status.node.term = raft::Term{5};
  status.node.commit_index = raft::LogIndex{70};
  status.node.configuration.voters = {ReplicaId{1}, ReplicaId{2}, ReplicaId{3}};
  for (uint64_t id : {2, 3}) {
    raft::PeerStatus& peer = status.node.peers.emplace_back();
    peer.id = ReplicaId{id};
    peer.recent_active = true;
  }
  status.space = {.directory = "/data", .free_bytes = 900 << 20, .wanted_bytes = 64 << 20};
  return status;
}

std::vector<std::string> Told(const raft::ReplicaStatus& before, const raft::ReplicaStatus& now) {
  std::vector<std::string> lines;
  const auto address_of = [](ReplicaId id) {
    return id == ReplicaId{3} ? std::string() : absl::StrCat("host-", static_cast<uint64_t>(id));
  };
  for (const StatusChange& change : FindStatusChanges(before, now, address_of)) {
    lines.push_back(absl::StrCat(change.is_bad ? "! " : "", change.text));
  }
  return lines;
}

TEST(StatusChangesTest, NothingIsToldTwice) {
  raft::ReplicaStatus later = Leading();
  later.node.commit_index = raft::LogIndex{7000};
  later.space.free_bytes = 100 << 20;
  EXPECT_THAT(Told(Leading(), later), IsEmpty());
}

TEST(StatusChangesTest, TheFirstLookTellsLeaderAndMembers) {
  EXPECT_THAT(Told({}, Leading()),
              ElementsAre("this replica is the leader (term 5, commit index 70)",
                          "membership changed to voters=(1 2 3)"));
}

TEST(StatusChangesTest, LeadershipIsTold) {
  raft::ReplicaStatus follower = Leading();
  follower.node.role = raft::Role::kFollower;
  follower.node.term = raft::Term{6};
  follower.node.peers.clear();
  follower.node.leader = ReplicaId{2};
  EXPECT_THAT(Told(Leading(), follower),
              ElementsAre("replica 2 at host-2 is the leader (term 6, commit index 70)"));
  raft::ReplicaStatus lost = follower;
  lost.node.leader = raft::kNoReplica;
  EXPECT_THAT(Told(follower, lost), ElementsAre("! no leader (term 6, commit index 70)"));
}

TEST(StatusChangesTest, APeerThatFallsSilentIsToldAndWhenItAnswersAgain) {
  raft::ReplicaStatus silent = Leading();
  silent.node.peers[0].recent_active = silent.node.peers[1].recent_active = false;
  EXPECT_THAT(Told(Leading(), silent),
              ElementsAre("! replica 2 at host-2 is unreachable", "! replica 3 is unreachable"));
  EXPECT_THAT(Told(silent, Leading()),
              ElementsAre("replica 2 at host-2 is reachable", "replica 3 is reachable"));
}

TEST(StatusChangesTest, WhoANewLeaderHasNotHeardYetIsNotCalledSilent) {
  raft::ReplicaStatus anew = Leading();
  anew.node.term = raft::Term{6};
  anew.node.peers[0].recent_active = false;
  EXPECT_THAT(Told(Leading(), anew), IsEmpty());
}

TEST(StatusChangesTest, AFullDiskIsToldWithItsDirectory) {
  raft::ReplicaStatus full = Leading();
  full.space.free_bytes = 10 << 20;
  EXPECT_THAT(Told(Leading(), full),
              ElementsAre("! /data has 10 MiB free and the reserve is 64 MiB: rejecting writes"));
  EXPECT_THAT(
      Told(full, Leading()),
      ElementsAre("/data has 900 MiB free and the reserve is 64 MiB: accepting writes again"));
}

TEST(StatusChangesTest, SnapshotsAndMembersAreTold) {
  raft::ReplicaStatus later = Leading();
  later.node.snapshot_index = raft::LogIndex{60};
  later.counters.snapshots.taken = 1;
  later.node.configuration.learners = {ReplicaId{4}};
  EXPECT_THAT(Told(Leading(), later),
              ElementsAre("membership changed to voters=(1 2 3) learners=(4)",
                          "took a snapshot at index 60"));
}

TEST(StatusChangesTest, StallIsLoggedWhenItBeginsAndEnds) {
  raft::ReplicaStatus stalled = Leading();
  stalled.stall = "for 10s";
  raft::ReplicaStatus later = Leading();
  later.stall = "for 11s";
  EXPECT_THAT(Told(Leading(), stalled), ElementsAre("! stalled: for 10s"));
  EXPECT_THAT(Told(stalled, later), ElementsAre());
  EXPECT_THAT(Told(later, Leading()), ElementsAre("no longer stalled"));
}

}  // namespace
}  // namespace blixard::rpc
