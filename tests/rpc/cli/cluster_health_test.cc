#include "rpc/wording/cluster_health.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "rpc/wording/failure_tolerance.h"

namespace blixard::rpc {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

v1::ClusterMember* AddMember(double id, v1::ClusterStatus& status) {
  v1::ClusterMember* const member = status.add_members();
  member->set_replica_id(id);
  member->set_address("127.0.0.1:700" + std::to_string(static_cast<int>(id)));
  member->set_role("follower");
  member->set_last_index(9);
  return member;
}

// Replica 1 leads 2 and 3.
v1::ClusterStatus Healthy() {
  v1::ClusterStatus status;
  v1::ClusterMember* const leader = AddMember(1, status);
  leader->set_role("leader");
  for (const double id : {1, 2, 3}) leader->add_voters(id);
  for (const double id : {2, 3}) {
    AddMember(id, status);
    v1::ClusterFollower* const follower = leader->add_followers();
    follower->set_replica_id(id);
    follower->set_active(true);
  }
  return status;
}

TEST(ClusterHealthTest, SaysHowManyMoreMayFail) {
  const v1::ClusterHealth health = HealthOf(Healthy());
  EXPECT_TRUE(health.healthy());
  EXPECT_EQ(Format(health),
            "healthy: replica 1 is the leader; 3 of 3 voters reachable, failure tolerance 1\n");
}

TEST(ClusterHealthTest, AReplicaThatIsDownIsNamedByItsIdAndAddress) {
  v1::ClusterStatus status = Healthy();
  status.mutable_members(0)->mutable_followers(1)->set_active(false);
  status.mutable_members(2)->Clear();
  status.mutable_members(2)->set_address("127.0.0.1:7003");
  status.mutable_members(2)->set_error("connection refused");
  const v1::ClusterHealth health = HealthOf(status);
  EXPECT_FALSE(health.healthy());
  EXPECT_THAT(health.troubles(), ElementsAre("127.0.0.1:7003: unreachable: connection refused",
                                             HasSubstr("replica 3: unreachable from leader 1")));
  EXPECT_EQ(health.answering_voters(), 2u);
  EXPECT_EQ(health.may_fail(), 0u);
}

TEST(ClusterHealthTest, ALearnerIsNoVoterThatAnswers) {
  v1::ClusterStatus status = Healthy();
  v1::ClusterMember& leader = *status.mutable_members(0);
  leader.add_learners(4);
  v1::ClusterFollower* const learner = leader.add_followers();
  learner->set_replica_id(4);
  learner->set_active(true);
  EXPECT_EQ(HealthOf(status).answering_voters(), 3u);
  EXPECT_TRUE(HealthOf(status).healthy());
  learner->set_active(false);
  EXPECT_FALSE(HealthOf(status).healthy());
}

TEST(ClusterHealthTest, NobodyLeads) {
  v1::ClusterStatus status = Healthy();
  status.mutable_members(0)->set_role("candidate");
  const v1::ClusterHealth health = HealthOf(status);
  EXPECT_THAT(health.troubles(), ElementsAre(HasSubstr("no leader: writes are unavailable")));
  EXPECT_EQ(health.leader_id(), 0);
}

TEST(ClusterHealthTest, LostDataIsToldOnceAndCountsAsAFailure) {
  v1::ClusterStatus status = Healthy();
  status.mutable_members(0)->mutable_followers(0)->set_lost_data(true);
  status.mutable_members(1)->set_lost_data(true);
  EXPECT_THAT(HealthOf(status).troubles(),
              ElementsAre(HasSubstr("replica 2: lost acknowledged log entries")));
  EXPECT_EQ(HealthOf(status).may_fail(), 0u) << "it does not vote";
  status.mutable_members()->DeleteSubrange(1, 1);  // it was not asked
  EXPECT_THAT(HealthOf(status).troubles(), ElementsAre(HasSubstr("according to leader 1")));
}

TEST(ClusterHealthTest, AFullDiskAndStatesThatDifferNeedAPerson) {
  v1::ClusterStatus status = Healthy();
  status.mutable_members(1)->mutable_disk()->set_low(true);
  v1::ClusterDifference* const difference = status.add_differences();
  difference->set_text("replica 3 differs");
  difference->set_odd_replica_id(3);
  EXPECT_THAT(HealthOf(status).troubles(),
              ElementsAre(HasSubstr("replica 2: rejects writes"), "replica 3 differs: replace it"));
}

TEST(ClusterHealthTest, StalledFollowerIsReportedAndNotCountedOn) {
  v1::ReplicaStatus replica;
  replica.set_replica_id(2);
  replica.set_stall("a log write");
  const v1::ClusterHealth health = HealthOf(Healthy(), {replica});
  EXPECT_FALSE(health.healthy());
  EXPECT_THAT(health.troubles(), ElementsAre("replica 2: stalled: a log write"));
  EXPECT_EQ(health.may_fail(), 0U);
}

TEST(ClusterHealthTest, OverloadedLeaderReportsPausedFencing) {
  v1::ReplicaStatus replica;
  replica.set_replica_id(1);
  replica.set_overload("full");
  EXPECT_THAT(HealthOf(Healthy(), {replica}).troubles(),
              ElementsAre("replica 1: overloaded: full"));
  replica.set_leader_id(1);
  EXPECT_THAT(HealthOf(Healthy(), {replica}).troubles(),
              ElementsAre("replica 1: overloaded, so automatic fencing is paused: full"));
  replica.set_leader_id(2);
  EXPECT_THAT(HealthOf(Healthy(), {replica}).troubles(),
              ElementsAre("replica 1: overloaded, so automatic fencing is paused: full"));
}

TEST(ClusterHealthTest, PeerErrorsAreShownOnlyWithAnotherProblem) {
  v1::ReplicaStatus replica;
  replica.set_replica_id(2);
  replica.add_peer_errors()->set_replica_id(4);  // not a voter
  replica.mutable_peer_errors(0)->set_error("certificate has expired");
  v1::ClusterStatus status = Healthy();
  EXPECT_THAT(HealthOf(status, {replica}).troubles(), ElementsAre());
  status.mutable_members(0)->set_role("follower");
  EXPECT_THAT(Format(HealthOf(status, {replica})),
              HasSubstr("replica 2: cannot connect to replica 4: certificate has expired"));
}

TEST(ClusterHealthTest, FollowersThatCannotReachEachOtherTolerateNothing) {
  v1::ReplicaStatus replica;
  replica.set_replica_id(2);
  replica.add_peer_errors()->set_replica_id(3);
  const v1::ClusterHealth health = HealthOf(Healthy(), {replica});
  EXPECT_EQ(health.may_fail(), 0U);
  EXPECT_THAT(health.troubles(), ElementsAre(HasSubstr("lower the failure tolerance"),
                                             HasSubstr("replica 2: cannot connect to replica 3")));
}

TEST(ClusterHealthTest, ToleranceAssumesTheWorstFailures) {
  EXPECT_EQ(ComputeFailureTolerance({1, 2, 3, 4, 5}, 3, {{2, 3}, {4, 5}}), 2U);
  EXPECT_EQ(ComputeFailureTolerance({1, 2, 3, 4, 5}, 3, {{2, 3}, {4, 2}}), 1U);
  EXPECT_EQ(ComputeFailureTolerance({1, 2, 3, 4, 5}, 3, {{2, 4}, {2, 5}, {3, 4}, {3, 5}}), 0U);
  EXPECT_EQ(ComputeFailureTolerance({1, 2, 3, 4}, 3, {{1, 5}, {2, 5}}), 1U);
}

TEST(ClusterHealthTest, VoterThatCannotStoreEntriesIsNotCountedOn) {
  v1::ReplicaStatus leader;
  leader.set_replica_id(1);
  leader.add_peers()->set_replica_id(3);
  leader.mutable_peers(0)->set_lagging(true);
  EXPECT_EQ(HealthOf(Healthy(), {leader}).may_fail(), 0U);
  EXPECT_THAT(HealthOf(Healthy(), {leader}).troubles(),
              ElementsAre(HasSubstr("replica 3: does not acknowledge")));
  v1::ReplicaStatus full;
  full.set_replica_id(3);
  full.mutable_disk()->set_reserve_bytes(1);
  EXPECT_EQ(HealthOf(Healthy(), {full}).may_fail(), 0U);
}

TEST(ClusterHealthTest, UnreadyVoterAndStalledLeaderAreNotCountedOn) {
  v1::ReplicaStatus stopping;
  stopping.set_replica_id(2);
  stopping.set_read_error("the replica is shutting down");
  EXPECT_EQ(HealthOf(Healthy(), {stopping}).may_fail(), 0U);
  v1::ReplicaStatus leader;
  leader.set_replica_id(1);
  leader.set_stall("a log write has not finished");
  EXPECT_EQ(HealthOf(Healthy(), {leader}).may_fail(), 0U);
}

TEST(ClusterHealthTest, FailingReadsAndFilesAreReported) {
  v1::ReplicaStatus replica;
  replica.set_replica_id(2);
  replica.set_read_error("no read");
  replica.add_file_errors("crl.pem is not in force");
  EXPECT_THAT(HealthOf(Healthy(), {replica}).troubles(),
              ElementsAre("replica 2: not ready: no read", "replica 2: crl.pem is not in force"));
}

TEST(ExpiryWarningTest, NamesTheReplicaAndTheCertificate) {
  v1::ReplicaStatus replica;
  replica.set_replica_id(2);
  const int troubles = HealthOf(v1::ClusterStatus(), {replica}).troubles_size();
  replica.add_expiring_certificates()->set_name("CA \"clients\"");
  const v1::ClusterHealth health = HealthOf(v1::ClusterStatus(), {replica});
  EXPECT_EQ(health.troubles_size(), troubles);
  EXPECT_THAT(Format(health),
              HasSubstr("warning: replica 2: CA \"clients\" is valid only until 1970"));
}

}  // namespace
}  // namespace blixard::rpc
