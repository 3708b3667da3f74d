// cluster health through a single address, against replicas whose responses the test sets.
#include "rpc/cli/cluster/cluster_survey.h"

#include <gmock/gmock.h>
#include <grpcpp/support/status.h>
#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "rpc/daemon/reserved_port.h"
#include "rpc/proto/membership.pb.h"
#include "rpc/server/grpc_server.h"
#include "rpc/wording/cluster_health.h"

namespace blixard::rpc {
namespace {

struct SurveyedReplica {
  void GetStatus(ServerCall& call, const v1::GetStatusRequest& /*request*/,
                 v1::ReplicaStatus& response) {
    response = status;
    call.Finish(access);
  }
  void ListMembers(ServerCall& call, const v1::ListMembersRequest& /*request*/,
                   v1::ListMembersResponse& response) {
    response = *members;
    call.Finish(forwarding);
  }
  std::unique_ptr<GrpcServer> Serve() {
    ServiceMethods cluster("blixard.v1.Cluster");
    cluster.Add("GetStatus", *this, &SurveyedReplica::GetStatus);
    ServiceMethods membership("blixard.v1.Membership");
    membership.Add("ListMembers", *this, &SurveyedReplica::ListMembers);
    return GrpcServer::Start({.listen = port.address(), .port = TcpSocket::Port::kShared},
                             {cluster, membership})
        .value();
  }

  const ReservedPort port = ReservedPort::Take().value();
  bool is_reachable = true;  // from the client
  v1::ReplicaStatus status;
  const v1::ListMembersResponse* members = nullptr;
  grpc::Status access;
  grpc::Status forwarding;
};

// Replica 1 leads replicas 2 and 3, and the client knows only the address of replica 2.
class ClusterSurveyTest : public ::testing::Test {
 protected:
  ClusterSurveyTest() {
    members_.set_leader_id(1);
    for (const uint64_t id : {1, 2, 3}) {
      replica(id).members = &members_;
      v1::ReplicaStatus& status = replica(id).status;
      status.set_replica_id(id);
      status.set_role(id == 1 ? v1::ROLE_LEADER : v1::ROLE_FOLLOWER);
      status.set_leader_id(1);
      status.set_leader_address(replica(1).port.address());
      status.set_group_identity(7);
      replica(1).status.mutable_members()->add_voters(id);
      v1::Member& member = *members_.add_members();
      member.set_replica_id(id);
      member.set_address(replica(id).port.address());
      member.set_role(v1::MEMBER_ROLE_VOTER);
      member.set_active(true);
      member.set_leads(id == 1);
      if (id == 1) continue;
      v1::PeerProgress& peer = *replica(1).status.add_peers();
      peer.set_replica_id(id);
      peer.set_active(true);
    }
  }

  SurveyedReplica& replica(uint64_t id) { return replicas_.at(id - 1); }

  std::string Report() {
    std::vector<std::unique_ptr<GrpcServer>> servers;
    for (SurveyedReplica& one : replicas_) {
      if (one.is_reachable) servers.push_back(one.Serve());
    }
    survey_ = SurveyCluster(
        {.endpoints = {replica(2).port.address()}, .timeout = absl::Seconds(20), .tls = {}});
    return Format(HealthOf(survey_));
  }

  static constexpr const char* kHealthy =
      "healthy: replica 1 is the leader; 3 of 3 voters reachable, failure tolerance 1\n";
  v1::ListMembersResponse members_;
  std::array<SurveyedReplica, 3> replicas_;
  ClusterSurvey survey_;
};

TEST_F(ClusterSurveyTest, FindsEveryMemberThroughOneFollowerEvenWithoutForwarding) {
  EXPECT_EQ(Report(), kHealthy);
  EXPECT_EQ(survey_.answers.size(), 3U);
  replica(2).forwarding = {grpc::StatusCode::FAILED_PRECONDITION, "not the leader"};
  EXPECT_EQ(Report(), kHealthy);
  replica(3).status.set_stall("a log write");
  EXPECT_THAT(Report(), ::testing::HasSubstr("replica 3: stalled"));
  replica(1).is_reachable = false;
  EXPECT_EQ(Report(), "no leader responded, although replica 2 follows replica 1\n");
}

TEST_F(ClusterSurveyTest, BehindALoadBalancerTheLeadersListSuffices) {
  replica(1).is_reachable = false;
  replica(3).status.set_group_identity(8);  // its address leads to another cluster
  members_.set_level_holders("replica 3 holds it");
  EXPECT_EQ(Report(), kHealthy);
  EXPECT_THAT(survey_.notes, ::testing::ElementsAre(
                                 ::testing::StartsWith("replica 1 could not be queried"),
                                 ::testing::HasSubstr("another replica"), "replica 3 holds it"));
  members_.mutable_members(2)->set_active(false);
  EXPECT_THAT(Report(), ::testing::HasSubstr("replica 3: unreachable from leader 1"));
}

TEST_F(ClusterSurveyTest, VoterThatCannotCatchUpIsNotCounted) {
  const auto is_reported = ::testing::AllOf(::testing::HasSubstr("replica 3: cannot catch up"),
                                            ::testing::HasSubstr("failure tolerance 0"));
  replica(1).status.mutable_peers(1)->set_snapshot_error("refused");
  EXPECT_THAT(Report(), is_reported);
  replica(1).is_reachable = false;
  members_.mutable_members(2)->set_snapshot_error("refused");
  EXPECT_THAT(Report(), is_reported);
}

TEST_F(ClusterSurveyTest, BrokenForwardingIsAProblem) {
  replica(3).forwarding = {grpc::StatusCode::UNAVAILABLE, "rejected"};
  EXPECT_THAT(Report(), ::testing::StartsWith(
                            "replica 3: cannot forward writes to the leader: rejected\nreplica 1"));
}

TEST_F(ClusterSurveyTest, MissingRoleIsNotAnOutage) {
  replica(2).access = {grpc::StatusCode::PERMISSION_DENIED, "tenant"};
  EXPECT_EQ(Report(),
            replica(2).port.address() +
                ": access denied; this command needs the role viewer or operator: tenant\n");
}

}  // namespace
}  // namespace blixard::rpc
