#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include "rpc/proto/cluster.grpc.pb.h"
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

}  // namespace
}  // namespace blixard::rpc
