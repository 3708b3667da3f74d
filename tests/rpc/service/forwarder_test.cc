#include "rpc/service/forwarder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <utility>

#include "rpc/daemon/reserved_port.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/server/grpc_server.h"
#include "rpc/status/error_status.h"
#include "tests/raft/storage/volatile_directory.h"
#include "tests/rpc/net/test_authority.h"

namespace blixard::rpc {
namespace {

using grpc::StatusCode;

// The fixture is the client's call. The test decides how the leader responds.
class ForwarderTest : public ::testing::Test, public ServerCall {
 protected:
  ForwarderTest() {
    ServiceMethods methods("blixard.v1.PeerForwarding");
    methods.Add("Forward", *this, &ForwarderTest::Receive);
    server_ =
        GrpcServer::Start({.listen = port_.address(), .port = TcpSocket::Port::kShared}, {methods})
            .value();
  }

  CallContext& context() override { return context_; }
  void Finish(grpc::Status status) override {
    std::exchange(finished_, {}).set_value(std::move(status));
  }
  void Receive(ServerCall& call, const v1::CreateVmRequest& /*request*/,
               v1::CreateVmResponse& /*response*/) {
    std::exchange(received_, {}).set_value(&call);
  }

  // Returns the call at the leader.
  std::future<ServerCall*> Forward() {
    status_ = finished_.get_future();
    std::future<ServerCall*> received = received_.get_future();
    forwarder_.Forward(*this, request_, response_);
    return received;
  }
  grpc::Status StatusIfLeaderResponds(const grpc::Status& status) {
    Forward().get()->Finish(status);
    return status_.get();
  }
  TlsFiles ReplicaFiles() const {
    TlsFiles files = authority_.Issue("replica", "IP:127.0.0.1");
    files.authority = authority_.path();
    return files;
  }

  const VolatileDirectory directory_;
  const TestAuthority authority_{directory_.path(), "replicas"};
  const ReservedPort port_ = ReservedPort::Take().value();
  CallOrigin origin_;
  RequestHead head_;
  CallContext context_{origin_, head_, CallContext::Clock::now() + std::chrono::hours(1)};
  v1::CreateVmRequest request_;
  v1::CreateVmResponse response_;
  std::promise<ServerCall*> received_;
  std::promise<grpc::Status> finished_;
  std::future<grpc::Status> status_;
  std::atomic<raft::ReplicaId> leader_{raft::ReplicaId{2}};
  Forwarder forwarder_{{.self = raft::ReplicaId{1},
                        .tls = ReplicaFiles(),
                        .leader = [this] { return leader_.load(); },
                        .find_address = [this](raft::ReplicaId) { return port_.address(); }}};
  std::unique_ptr<GrpcServer> server_;
};

TEST_F(ForwarderTest, RejectedReplicaCertificateIsRetriableAndNotBlamedOnTheClient) {
  for (const StatusCode code : {StatusCode::PERMISSION_DENIED, StatusCode::UNAUTHENTICATED}) {
    const grpc::Status status = WithReason({code, "any words"}, "NOT_A_REPLICA");
    const grpc::Status result = StatusIfLeaderResponds(status);
    EXPECT_EQ(result.error_code(), StatusCode::UNAVAILABLE);
    EXPECT_EQ(FindReason(result), "NOT_EXECUTED");
    EXPECT_THAT(result.error_message(), ::testing::HasSubstr("forwarding replica's certificate"));
  }
  EXPECT_EQ(StatusIfLeaderResponds({StatusCode::UNAUTHENTICATED, "invalid token"}).error_code(),
            StatusCode::UNAUTHENTICATED);
  EXPECT_EQ(StatusIfLeaderResponds({StatusCode::PERMISSION_DENIED, "tenant"}).error_code(),
            StatusCode::PERMISSION_DENIED);
}

TEST_F(ForwarderTest, DeposedLeaderAndTransportErrorsYieldUnavailable) {
  for (const grpc::Status& status : {NotLeaderStatus({}),
                                     grpc::Status::CANCELLED,
                                     {StatusCode::INTERNAL, ""},
                                     {StatusCode::RESOURCE_EXHAUSTED, ""}}) {
    EXPECT_EQ(StatusIfLeaderResponds(status).error_code(), StatusCode::UNAVAILABLE);
  }
  EXPECT_EQ(FindReason(StatusIfLeaderResponds(BusyStatus("busy"))), "BUSY");
}

TEST_F(ForwarderTest, OnlyARefusedOrUnsentCallIsCalledNotExecuted) {
  EXPECT_TRUE(IsNotExecuted(StatusIfLeaderResponds(NotLeaderStatus({}))));
  EXPECT_TRUE(IsNotExecuted(StatusIfLeaderResponds(NotExecutedStatus("an unconfirmed read"))));
  EXPECT_EQ(FindReason(StatusIfLeaderResponds({StatusCode::UNAVAILABLE, "leadership was lost"})),
            "");
  EXPECT_EQ(FindReason(StatusIfLeaderResponds(grpc::Status::CANCELLED)), "");
}

TEST_F(ForwarderTest, CallWithoutAConnectionToTheLeaderIsNotExecuted) {
  server_.reset();
  Forward();
  const grpc::Status status = status_.get();
  EXPECT_TRUE(IsNotExecuted(status)) << status.error_message();
}

TEST_F(ForwarderTest, LeaderChangeEndsAHangingHopWithAnUnknownOutcome) {
  ServerCall* const at_leader = Forward().get();
  leader_ = raft::ReplicaId{3};
  const grpc::Status status = status_.get();
  EXPECT_EQ(status.error_code(), StatusCode::UNAVAILABLE);
  EXPECT_THAT(status.error_message(), ::testing::HasSubstr("unknown"));
  at_leader->Finish(grpc::Status::OK);
}

TEST_F(ForwarderTest, DeadlineAndCancellationPropagate) {
  ServerCall* const at_leader = Forward().get();
  EXPECT_NE(at_leader->context().deadline(), CallContext::kNoDeadline);
  context_.Cancel();
  EXPECT_FALSE(status_.get().ok());
  at_leader->Finish(grpc::Status::OK);
}

TEST_F(ForwarderTest, TlsCallerIsNeverForwardedInPlaintext) {
  EXPECT_TRUE(StatusIfLeaderResponds(grpc::Status::OK).ok()) << "a plaintext channel is open";
  origin_.is_secured = true;
  const std::future<ServerCall*> at_leader = Forward();
  EXPECT_EQ(status_.get().error_code(), StatusCode::UNAVAILABLE);
  EXPECT_EQ(at_leader.wait_for(std::chrono::seconds(0)), std::future_status::timeout);
}

TEST_F(ForwarderTest, WithoutALeaderOnlyTheHeaderYieldsNotLeader) {
  leader_ = raft::kNoReplica;
  EXPECT_FALSE(forwarder_.ShouldForward(context_));
  EXPECT_EQ(forwarder_.RefusalStatus(context_).error_code(), StatusCode::UNAVAILABLE);
  head_.Add(kNoForwardHeader, "1");
  EXPECT_TRUE(FindNotLeader(forwarder_.RefusalStatus(context_)));
}

}  // namespace
}  // namespace blixard::rpc
