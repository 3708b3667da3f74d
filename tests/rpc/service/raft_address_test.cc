#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <array>
#include <cstddef>
#include <string>

#include "rpc/daemon/replica_server.h"
#include "rpc/daemon/reserved_port.h"
#include "rpc/net/channel.h"
#include "rpc/net/tls.h"
#include "rpc/proto/cluster.grpc.pb.h"
#include "rpc/proto/membership.grpc.pb.h"
#include "tests/rpc/service/service_cluster.h"

namespace blixard::rpc {
namespace {

class RaftAddressTest : public ServiceCluster {
 protected:
  void UseRaftPorts(size_t count) {
    for (size_t i = 0; i < count; ++i) {
      options_.raft_addresses[raft::ReplicaId{i + 1}] = raft_ports_[i].address();
    }
  }

  static grpc::Status GetStatus(const ReservedPort& port, v1::ReplicaStatus& status,
                                const TlsFiles& tls = {}) {
    grpc::ClientContext context;
    return v1::Cluster::NewStub(MakeChannel(port.address(), Proxy::kNever, tls))
        ->GetStatus(&context, {}, &status);
  }

  const std::array<ReservedPort, 3> raft_ports_ = {
      ReservedPort::Take().value(), ReservedPort::Take().value(), ReservedPort::Take().value()};
};

TEST_F(RaftAddressTest, ClientsLearnOnlyTheClientAddress) {
  UseRaftPorts(3);
  Secure();
  Start();
  EXPECT_TRUE(Create(follower(), VmNamed("v"), WithToken()).ok());
  v1::ReplicaStatus status;
  ASSERT_TRUE(GetStatus(ports_[follower()], status, WithToken()).ok());
  EXPECT_EQ(status.leader_address(), ports_[leader_].address());
  EXPECT_EQ(GetStatus(raft_ports_[0], status, WithToken()).error_code(),
            grpc::StatusCode::UNAVAILABLE);
  EXPECT_EQ(GetStatus(raft_ports_[0], status, WithCertificate("admin", "operator")).error_code(),
            grpc::StatusCode::UNIMPLEMENTED);
}

TEST_F(RaftAddressTest, ReplicaWithoutOneIsReachedAtItsClientAddress) {
  UseRaftPorts(1);
  Start();
  EXPECT_TRUE(Create(follower(), VmNamed("v")).ok());
}

TEST_F(RaftAddressTest, PeersConnectOnlyToTheRaftAddress) {
  UseRaftPorts(3);
  Start();
  servers_[follower()].reset();
  options_.id = raft::ReplicaId{follower() + 1};
  options_.data_directory = directory_.path() + "/" + std::to_string(follower());
  const ReservedPort unknown_to_peers = ReservedPort::Take().value();
  options_.listen = unknown_to_peers.address();
  servers_[follower()] = ReplicaServer::Start(options_, nullptr).value();
  EXPECT_TRUE(Eventually([this] { return servers_[follower()]->leader() != raft::kNoReplica; }));

  options_.raft_listen = options_.listen;
  EXPECT_THAT(std::string(options_.Validate().message()), ::testing::HasSubstr("raft-listen"));
  options_.raft_addresses[raft::ReplicaId{1}] = "no port";
  EXPECT_THAT(std::string(options_.Validate().message()), ::testing::HasSubstr("raft-address"));
}

TEST_F(RaftAddressTest, LeaderWithoutItsClientAddressIsReplaced) {
  UseRaftPorts(3);
  Start();
  const size_t cut_off = follower();
  servers_[cut_off].reset();
  options_.id = raft::ReplicaId{cut_off + 1};
  options_.data_directory = directory_.path() + "/" + std::to_string(cut_off);
  const ReservedPort unknown_to_peers = ReservedPort::Take().value();
  options_.listen = unknown_to_peers.address();
  servers_[cut_off] = ReplicaServer::Start(options_, nullptr).value();
  v1::TransferLeadershipRequest request;
  request.set_replica_id(cut_off + 1);
  ASSERT_TRUE(Eventually([&] {
    if (servers_[leader_]->leader() == options_.id) return true;
    grpc::ClientContext context;
    v1::TransferLeadershipResponse response;
    (void)v1::Membership::NewStub(Channel(leader_))
        ->TransferLeadership(&context, request, &response);
    return false;
  }));

  EXPECT_TRUE(Eventually([&] {
    const grpc::Status status = Create(leader_, VmNamed("v"));
    return status.ok() || status.error_code() == grpc::StatusCode::ALREADY_EXISTS;
  }));
  EXPECT_NE(servers_[leader_]->leader(), options_.id);
}

}  // namespace
}  // namespace blixard::rpc
