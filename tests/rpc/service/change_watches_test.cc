#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>

#include "rpc/net/deadline.h"
#include "rpc/proto/membership.grpc.pb.h"
#include "tests/rpc/service/service_cluster.h"

namespace blixard::rpc {
namespace {

class ChangeWatchesTest : public ServiceCluster {
 protected:
  void SetUp() override { Start(); }

  void Watch(uint64_t after_index) {
    v1::WatchRequest request;
    request.set_after_index(after_index);
    context_.set_deadline(DeadlineIn(std::chrono::seconds(60)));
    watch_ = Stub(follower())->Watch(&context_, request);
  }

  grpc::StatusCode AwaitEnd() {
    while (watch_->Read(&response_)) {
    }
    return watch_->Finish().error_code();
  }

  grpc::ClientContext context_;
  std::unique_ptr<grpc::ClientReader<v1::WatchResponse>> watch_;
  v1::WatchResponse response_;
};

TEST_F(ChangeWatchesTest, IdleWatchReportsProgressAndSurvivesALeaderChange) {
  grpc::ClientContext context;
  v1::ListVmsResponse listing;
  ASSERT_TRUE(Stub(leader_)->ListVms(&context, {}, &listing).ok());
  Watch(listing.applied_index());
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(watch_->Read(&response_));
    EXPECT_EQ(response_.applied_index(), listing.applied_index());
    EXPECT_TRUE(response_.changes().empty());
    TransferLeadership(follower());
  }
}

TEST_F(ChangeWatchesTest, WatchEndsWithoutAQuorum) {
  Watch(0);
  ASSERT_TRUE(watch_->Read(&response_));
  servers_[leader_].reset();
  servers_[(leader_ + 2) % 3].reset();
  EXPECT_EQ(AwaitEnd(), grpc::StatusCode::UNAVAILABLE);
}

TEST_F(ChangeWatchesTest, WatchEndsWhenItsReplicaIsRemoved) {
  Watch(0);
  v1::RemoveMemberRequest request;
  request.set_replica_id(follower() + 1);
  ASSERT_TRUE(Eventually([&] {
    grpc::ClientContext context;
    v1::ChangeMembersResponse response;
    return v1::Membership::NewStub(Channel(leader_))
        ->RemoveMember(&context, request, &response)
        .ok();
  }));
  EXPECT_EQ(AwaitEnd(), grpc::StatusCode::UNAVAILABLE);
}

TEST_F(ChangeWatchesTest, PositionAheadOfTheClusterIsOutOfRange) {
  Watch(1000);
  EXPECT_FALSE(watch_->Read(&response_));
  EXPECT_EQ(AwaitEnd(), grpc::StatusCode::OUT_OF_RANGE);
}

}  // namespace
}  // namespace blixard::rpc
