#include "rpc/wording/cluster_status.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "absl/status/status.h"

namespace blixard::rpc {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

v1::ReplicaStatus Leader() {
  v1::ReplicaStatus status;
  status.set_replica_id(2);
  status.set_role(v1::ROLE_LEADER);
  status.set_term(3);
  status.set_first_index(40);
  status.set_last_index(110);
  status.set_commit_index(109);
  status.set_snapshot_index(77);
  status.mutable_disk()->set_directory("/data/wal");
  status.mutable_disk()->set_free_bytes(uint64_t{64} << 20);
  status.mutable_disk()->set_reserve_bytes(uint64_t{64} << 20);
  status.mutable_disk()->set_log_bytes(uint64_t{32} << 20);
  v1::PeerProgress& peer = *status.add_peers();
  peer.set_replica_id(1);
  peer.set_state("replicate");
  peer.set_match_index(98);
  peer.set_paused_because("none");
  peer.set_active(true);
  peer.set_is_voter(true);
  v1::StageLatency& latency = *status.add_latencies();
  latency.set_stage("quorum");
  latency.set_count(7);
  latency.set_p999_us(1234);
  return status;
}

std::string Shown(const v1::ReplicaStatus& status) {
  v1::ClusterStatus all;
  *all.add_members() = Describe("127.0.0.1:7002", status);
  return Format(all);
}

TEST(ClusterStatusTest, ALeaderIsShownWithItsLogFollowersAndLatencies) {
  const v1::ClusterMember member = Describe("127.0.0.1:7002", Leader());
  EXPECT_EQ(member.role(), "leader");
  EXPECT_EQ(member.snapshot_index(), 77);
  EXPECT_FALSE(member.disk().low()) << "exactly the reserve is enough";
  ASSERT_EQ(member.followers_size(), 1);
  EXPECT_EQ(member.followers(0).behind(), 12);
  EXPECT_EQ(member.followers(0).role(), "voter");
  EXPECT_EQ(member.latencies(0).us().p999(), 1234);
  const std::string text = Shown(Leader());
  EXPECT_THAT(text, HasSubstr("followers of replica 2"));
  EXPECT_THAT(text, HasSubstr("latencies of replica 2"));
  EXPECT_THAT(text, HasSubstr("1234"));
  EXPECT_THAT(text, Not(HasSubstr("rejects"))) << "nothing is wrong";
  EXPECT_THAT(text, Not(HasSubstr("unreachable")));
}

TEST(ClusterStatusTest, IdsAreShownWhole) {
  constexpr uint64_t kLarge = (uint64_t{1} << 53) - 1;
  v1::ReplicaStatus status = Leader();
  status.set_replica_id(kLarge);
  status.set_leader_id(kLarge);
  status.mutable_peers(0)->set_replica_id(4294967301);
  status.mutable_members()->add_voters(kLarge);
  status.mutable_members()->add_outgoing_voters(4294967301);
  status.mutable_members()->add_learners(kLarge - 1);
  const v1::ClusterMember member = Describe("127.0.0.1:7002", status);
  EXPECT_EQ(member.replica_id(), kLarge);
  EXPECT_EQ(member.leader_id(), kLarge);
  EXPECT_EQ(member.followers(0).replica_id(), 4294967301);
  EXPECT_EQ(member.voters(0), kLarge);
  EXPECT_EQ(member.outgoing_voters(0), 4294967301);
  EXPECT_EQ(member.learners(0), kLarge - 1);
  EXPECT_THAT(Shown(status), HasSubstr("9007199254740991 127.0.0.1:7002"));
  EXPECT_THAT(Shown(status), HasSubstr("4294967301 voter"));
}

TEST(ClusterStatusTest, AFollowerHasNoFollowers) {
  v1::ReplicaStatus status = Leader();
  status.set_role(v1::ROLE_FOLLOWER);
  EXPECT_THAT(Shown(status), Not(HasSubstr("followers of")));
}

TEST(ClusterStatusTest, WhatAPersonHasToLookAfterIsSaid) {
  v1::ReplicaStatus status = Leader();
  status.set_lost_data(true);
  status.set_failure("INTERNAL: fsync");
  status.mutable_disk()->set_free_bytes((uint64_t{64} << 20) - 1);
  status.mutable_members()->add_outgoing_voters(3);
  status.mutable_peers(0)->set_is_voter(false);
  status.mutable_peers(0)->set_active(false);
  status.mutable_peers(0)->set_paused_because("inflight-bytes");
  const std::string text = Shown(status);
  EXPECT_THAT(text, HasSubstr("replica 2: lost acknowledged log entries"));
  EXPECT_THAT(text, HasSubstr("stopped after a fatal error: INTERNAL: fsync"));
  EXPECT_THAT(text,
              HasSubstr("rejects writes: /data/wal has 64 MiB free, below the reserve of 64 MiB"));
  EXPECT_THAT(text, HasSubstr("a joint consensus membership change"));
  EXPECT_THAT(text, HasSubstr("learner"));
  EXPECT_THAT(text, HasSubstr("inflight-bytes (unreachable)"));
}

TEST(ClusterStatusTest, WhatWasRefusedDroppedAndCarriedIsShownOfEveryReplica) {
  v1::ReplicaStatus status = Leader();
  status.set_role(v1::ROLE_FOLLOWER);
  v1::ReplicaCounters& counters = *status.mutable_counters();
  counters.set_elections(10);
  counters.set_proposals_refused(11);
  counters.set_reads_refused(12);
  counters.set_messages_dropped_queue_full(13);
  counters.set_messages_dropped_no_memory(14);
  counters.set_messages_dropped_link_full(15);
  counters.set_messages_dropped_no_address(16);
  counters.set_snapshots_taken(17);
  counters.set_snapshots_failed(18);
  counters.set_snapshots_sent(19);
  counters.set_snapshots_not_sent(20);
  counters.set_snapshots_received(21);
  EXPECT_THAT(Shown(status), ::testing::ContainsRegex(
                                 "\n +2 +10 [|] +11 +12 [|] +13 +14 +15 +16 [|] +17 +18 +19 +20 "
                                 "+21\n"));
  const v1::ClusterCounters described = Describe("127.0.0.1:7002", status).counters();
  EXPECT_EQ(described.messages_dropped_no_memory(), 14);
  EXPECT_EQ(described.snapshots_received(), 21);
}

TEST(ClusterStatusTest, AReplicaThatIsNoMemberIsToldApart) {
  v1::ReplicaStatus leader = Leader();
  leader.mutable_members()->add_voters(2);
  leader.mutable_members()->add_learners(4);
  v1::ReplicaStatus removed = leader;  // it does not know yet
  removed.set_role(v1::ROLE_FOLLOWER);
  removed.mutable_members()->add_voters(1);
  removed.set_replica_id(1);
  v1::ReplicaStatus learner = removed;
  learner.set_replica_id(4);
  v1::ClusterStatus all;
  *all.add_members() = Describe("127.0.0.1:7001", removed);
  *all.add_members() = Describe("127.0.0.1:7004", learner);
  *all.add_members() = Describe("127.0.0.1:7005", absl::UnavailableError("refused"));
  EXPECT_THAT(Format(all), Not(HasSubstr("is not a member"))) << "no leader says so";
  *all.add_members() = Describe("127.0.0.1:7002", leader);
  EXPECT_THAT(Format(all),
              HasSubstr("replica 1: is not a member according to leader 2; stop its process"));
  EXPECT_THAT(Format(all), Not(HasSubstr("replica 4: is not a member")));
  EXPECT_THAT(Format(all), Not(HasSubstr("replica 2: is not a member")));
  EXPECT_THAT(Format(all), Not(HasSubstr("replica 0")));
}

TEST(ClusterStatusTest, AReplicaOfAnotherClusterIsToldApart) {
  v1::ReplicaStatus leader = Leader();
  leader.set_group_identity(0xabc);
  leader.mutable_members()->add_voters(1);
  v1::ReplicaStatus other = leader;
  other.set_role(v1::ROLE_FOLLOWER);
  other.set_replica_id(1);
  other.set_group_identity(0xdef);
  const auto shown = [&] {
    v1::ClusterStatus all;
    *all.add_members() = Describe("127.0.0.1:7001", other);
    *all.add_members() = Describe("127.0.0.1:7002", leader);
    return Format(all);
  };
  EXPECT_THAT(
      shown(),
      HasSubstr("replica 1: belongs to another cluster (identity def, but leader 2 has abc)"));
  other.set_group_identity(0);  // it has not heard yet
  EXPECT_THAT(shown(), Not(HasSubstr("another cluster")));
}

TEST(ClusterStatusTest, AReplicaWithoutAnythingIsAskedForItsOwnDisk) {
  v1::ReplicaStatus lost = Leader();
  lost.set_lost_data(true);
  EXPECT_THAT(Shown(lost), HasSubstr("remove it and add a replica"));
  EXPECT_THAT(Shown(lost), Not(HasSubstr("its original data directory")));
  lost.set_last_index(0);
  EXPECT_THAT(Shown(lost), HasSubstr("start it with its original data directory"));
}

// A follower whose state has this digest after entry 9.
ReplicaAnswer Answer(uint64_t id, const std::string& digest) {
  ReplicaAnswer answer{.address = "127.0.0.1:700" + std::to_string(id), .status = Leader()};
  answer.status->set_replica_id(id);
  answer.status->set_role(v1::ROLE_FOLLOWER);
  for (uint64_t voter : {1, 2, 3}) answer.status->mutable_members()->add_voters(voter);
  v1::StateCheckpoint& checkpoint = *answer.status->add_checkpoints();
  checkpoint.set_index(9);
  checkpoint.set_digest(digest);
  return answer;
}

TEST(ClusterStatusTest, ReplicasWhoseStatesDifferAreNamed) {
  const v1::ClusterStatus equal = Describe({Answer(1, "a"), Answer(2, "a"), Answer(3, "a")});
  EXPECT_EQ(equal.members_size(), 3);
  EXPECT_THAT(Format(equal), Not(HasSubstr("differ")));
  const v1::ClusterStatus odd = Describe({Answer(1, "b"), Answer(2, "a"), Answer(3, "a")});
  ASSERT_EQ(odd.differences_size(), 1);
  EXPECT_EQ(odd.differences(0).odd_replica_id(), 1);
  EXPECT_EQ(odd.differences(0).index(), 9);
  EXPECT_THAT(
      Format(odd),
      HasSubstr("\nreplica 1 differs from the majority (2, 3) at log index 9: replace it\n"));
  const v1::ClusterStatus open =
      Describe({Answer(1, "b"),
                {.address = "127.0.0.1:7002", .status = absl::UnavailableError("refused")},
                Answer(3, "a")});
  ASSERT_EQ(open.differences_size(), 1);
  EXPECT_EQ(open.differences(0).odd_replica_id(), 0);
  EXPECT_THAT(Format(open),
              HasSubstr("\nreplicas differ at log index 9 and no majority agrees: 1 versus 3\n"));
}

// A replica that was removed may think that it is still one of three.
TEST(ClusterStatusTest, TheLeaderSaysWhoBelongsToTheCluster) {
  ReplicaAnswer leader = Answer(2, "a");
  leader.status->set_role(v1::ROLE_LEADER);
  leader.status->mutable_members()->clear_voters();
  leader.status->mutable_members()->add_voters(2);
  EXPECT_EQ(Describe({Answer(1, "b"), leader}).differences_size(), 0);
}

TEST(ClusterStatusTest, AReplicaThatDoesNotAnswerIsShownWithTheReason) {
  v1::ClusterStatus all;
  *all.add_members() = Describe("127.0.0.1:7009", absl::UnavailableError("refused"));
  EXPECT_EQ(all.members(0).error(), "refused");
  EXPECT_THAT(Format(all), HasSubstr("127.0.0.1:7009         refused\n"));
}

}  // namespace
}  // namespace blixard::rpc
