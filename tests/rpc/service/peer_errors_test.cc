#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "rpc/proto/cluster.grpc.pb.h"
#include "rpc/proto/membership.grpc.pb.h"
#include "tests/rpc/service/service_cluster.h"

namespace blixard::rpc {
namespace {

using PeerErrorsTest = ServiceCluster;

TEST_F(PeerErrorsTest, StatusSaysWhyAPeerIsUnreachable) {
  Start();
  servers_[follower()].reset();
  v1::ReplicaStatus status;
  ASSERT_TRUE(Eventually([&] {
    grpc::ClientContext context;
    return v1::Cluster::NewStub(Channel(leader_))->GetStatus(&context, {}, &status).ok() &&
           status.peer_errors_size() == 1;
  }));
  EXPECT_EQ(status.peer_errors(0).replica_id(), follower() + 1);
  EXPECT_NE(status.peer_errors(0).error(), "");
}

// Replica `index` as ServiceCluster::Start would configure it.
std::unique_ptr<ReplicaServer> StartAlone(EmbeddedServiceOptions options, size_t index,
                                          const std::string& directory) {
  options.id = raft::ReplicaId{index + 1};
  options.listen = options.peers.at(options.id);
  options.data_directory = absl::StrCat(directory, "/", index);
  return ReplicaServer::Start(options, nullptr).value();
}

v1::ListMembersResponse MembersAt(const std::shared_ptr<grpc::Channel>& channel) {
  grpc::ClientContext context;
  v1::ListMembersResponse members;
  (void)v1::Membership::NewStub(channel)->ListMembers(&context, {}, &members);
  return members;
}

v1::ReplicaStatus StatusAt(const std::shared_ptr<grpc::Channel>& channel) {
  grpc::ClientContext context;
  v1::ReplicaStatus status;
  (void)v1::Cluster::NewStub(channel)->GetStatus(&context, {}, &status);
  return status;
}

TEST_F(PeerErrorsTest, LeaderSaysWhyAFollowerCannotCatchUp) {
  options_.snapshot_entries = 5;
  options_.retained_log_mib = 0;
  Start();
  servers_[follower()].reset();
  const uint64_t missed = StatusAt(Channel(leader_)).last_index() + 1;
  int vms = 0;
  ASSERT_TRUE(Eventually([&] {
    return Create(leader_, VmNamed(absl::StrCat("vm", ++vms))).ok() &&
           StatusAt(Channel(leader_)).first_index() > missed;
  }));
  options_.disk_reserve_mib = uint64_t{1} << 40;  // so it refuses snapshots
  servers_[follower()] = StartAlone(options_, follower(), directory_.path());
  const auto has_error = [&](const auto& peer) {
    return peer.replica_id() == follower() + 1 && !peer.snapshot_error().empty();
  };
  EXPECT_TRUE(Eventually([&] {
    const v1::ReplicaStatus status = StatusAt(Channel(leader_));
    const v1::ListMembersResponse list = MembersAt(Channel(leader_));
    return std::any_of(status.peers().begin(), status.peers().end(), has_error) &&
           std::any_of(list.members().begin(), list.members().end(), has_error);
  }));
}

TEST_F(PeerErrorsTest, LeaderNamesTheMembersThatHoldTheLevelBack) {
  options_.reuse_port = true;
  options_.election_ticks = 30;
  for (size_t i = 0; i < 3; ++i) options_.peers[raft::ReplicaId{i + 1}] = ports_[i].address();
  servers_[0] = StartAlone(options_, 0, directory_.path());
  options_.hold_level = true;
  servers_[1] = StartAlone(options_, 1, directory_.path());
  servers_[2] = StartAlone(options_, 2, directory_.path());  // for the first election
  ASSERT_TRUE(Eventually([&] {
    return servers_[0]->applied_index().value > 0 && servers_[1]->applied_index().value > 0;
  }));
  servers_[2].reset();
  const auto names_two_and_three =
      ::testing::AllOf(::testing::Not(::testing::HasSubstr("replica 1")),
                       ::testing::ContainsRegex(
                           "replica 2 [a-z ]*sets --hold-level [^;]*; replica 3 is unreachable"));
  EXPECT_TRUE(Eventually([&] {
    const v1::ListMembersResponse list = MembersAt(Channel(0));
    return ::testing::Value(list.level_holders(), names_two_and_three) &&
           StatusAt(Channel(list.leader_id() - 1)).level_holders() == list.level_holders();
  }));
}

}  // namespace
}  // namespace blixard::rpc
