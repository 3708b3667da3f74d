// Writes through followers, with generated stubs that have no leader logic.
#include <gmock/gmock.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "rpc/service/forwarded_call.h"
#include "rpc/status/error_status.h"
#include "tests/rpc/service/service_cluster.h"

namespace blixard::rpc {
namespace {

using grpc::StatusCode;

class ForwardingTest : public ServiceCluster {
 protected:
  // Calls PeerForwarding.Forward on `replica`, on behalf of a client with `role`.
  grpc::Status Forward(size_t replica, const TlsFiles& tls, const std::string& role,
                       const std::string& path = "/blixard.v1.Placement/CreateVm") {
    const CallOrigin origin = {.certificate = {.uris = {"blixard:" + role}}};
    RequestHead head;
    head.Add(":path", path);
    grpc::TemplatedGenericStub<v1::CreateVmRequest, v1::CreateVmResponse> stub(
        Channel(replica, tls));
    grpc::ClientContext context;
    context.AddMetadata(kForwardedHeader,
                        EncodeForwardedCall({origin, head}, cluster_, raft::ReplicaId{replica + 1},
                                            StreamPosition::kFirst));
    const v1::CreateVmRequest request = VmNamed("a", "blue");
    v1::CreateVmResponse response;
    std::promise<grpc::Status> done;
    stub.UnaryCall(&context, kForwardPath, {}, &request, &response,
                   [&](const grpc::Status& status) { done.set_value(status); });
    return done.get_future().get();
  }

  // Later unary calls through the follower are batched.
  void OpenStream(const TlsFiles& tls = {}) {
    const auto stub = Stub(follower(), tls);
    ASSERT_TRUE(Eventually([&] {
      grpc::ClientContext context;
      v1::DeleteVmResponse response;
      (void)stub->DeleteVm(&context, {}, &response);
      return servers_[follower()]->CountForwarded().batched_calls > 0;
    }));
  }

  // Writes and reads once. Runs `check` with each status and the time that it took.
  static void WriteAndRead(v1::Placement::Stub& stub, const std::string& name, const auto& check,
                           const std::string& header = "other") {
    for (const bool writes : {true, false}) {
      grpc::ClientContext context;
      context.AddMetadata(header, "1");
      v1::CreateVmResponse created;
      v1::ListNodesResponse listed;
      const auto start = std::chrono::steady_clock::now();
      const grpc::Status status = writes ? stub.CreateVm(&context, VmNamed(name), &created)
                                         : stub.ListNodes(&context, {}, &listed);
      check(status, std::chrono::steady_clock::now() - start);
    }
  }

  static constexpr std::chrono::seconds kMostOfAnElectionTimeout{1};
  raft::ClusterId cluster_{1};
};

TEST_F(ForwardingTest, RetryIsIdempotentOnlyWithARequestId) {
  Start();
  EXPECT_TRUE(Create(follower(), VmNamed("a")).ok());
  OpenStream();
  EXPECT_EQ(FindReason(Create(follower(), VmNamed("a"))), "ALREADY_EXISTS");
  v1::CreateVmRequest request = VmNamed("b");
  request.mutable_request_id()->set_client_id(7);
  EXPECT_EQ(FindReason(Create(follower(), request)), "INVALID") << "half an ID";
  request.mutable_request_id()->set_sequence(1);
  for (size_t replica = 0; replica < 3; ++replica) EXPECT_TRUE(Create(replica, request).ok());
}

// On a busy machine, a transfer may outlast the hold, or leave the outcome of a write unknown.
TEST_F(ForwardingTest, TransferDelaysCallsInsteadOfRefusingThem) {
  Start();
  const auto check = [](const grpc::Status& status, auto took) {
    if (status.ok()) return;
    EXPECT_EQ(status.error_code(), StatusCode::UNAVAILABLE) << status.error_message();
    EXPECT_TRUE(took >= kMostOfAnElectionTimeout ||
                absl::StrContains(status.error_message(), "same request_id"))
        << status.error_message();
  };
  std::vector<std::jthread> clients;
  for (size_t replica = 0; replica < 3; ++replica) {
    // gRPC 1.51 can lose the errno of connect() and fail an attempt (grpc/grpc#35064).
    const auto channel = Channel(replica, {});
    ASSERT_TRUE(
        channel->WaitForConnected(std::chrono::system_clock::now() + std::chrono::seconds(30)));
    clients.emplace_back([&, replica, channel](const std::stop_token& stop) {
      const auto stub = v1::Placement::NewStub(channel);
      for (int i = 0; !stop.stop_requested(); ++i)
        WriteAndRead(*stub, absl::StrCat("vm-", replica, "-", i), check);
    });
  }
  for (int i = 0; i < 4; ++i) TransferLeadership(follower());
}

TEST_F(ForwardingTest, WithoutALeaderCallsAreHeldUnlessTheyAskNotToBeForwarded) {
  Start();
  servers_[1].reset();
  servers_[2].reset();
  ASSERT_TRUE(Eventually([&] { return servers_[0]->leader() == raft::kNoReplica; }));
  const auto stub = Stub(0);
  WriteAndRead(*stub, "a", [](const grpc::Status& status, auto took) {
    EXPECT_EQ(FindReason(status), "NOT_EXECUTED");
    EXPECT_GE(took, kMostOfAnElectionTimeout);
  });
  EXPECT_TRUE(Eventually([&] {
    bool is_prompt = true;
    const auto check = [&](const grpc::Status& status, auto took) {
      is_prompt = is_prompt && !status.ok() && took < kMostOfAnElectionTimeout;
    };
    WriteAndRead(*stub, "a", check, kNoForwardHeader);
    return is_prompt;
  }));
}

TEST_F(ForwardingTest, StreamKeepsItsOrderAcrossLeaderChanges) {
  Start();
  grpc::ClientContext context;
  const auto stream = Stub(follower())->PlaceVms(&context);
  uint64_t last_id = 0;
  for (int round = 0; round < 3; ++round) {  // the replica follows, leads, and follows again
    for (int i = 0; i < 20; ++i)
      ASSERT_TRUE(stream->Write(BatchNamed(absl::StrCat(round, "-", i))));
    for (int i = 0; i < 20; ++i) {
      v1::PlaceVmsResponse response;
      ASSERT_TRUE(stream->Read(&response)) << stream->Finish().error_message();
      EXPECT_EQ(response.sequence(), 0u);
      EXPECT_EQ(response.results(0).vm_id(), ++last_id);
    }
    TransferLeadership(follower());
  }
  stream->WritesDone();
  EXPECT_TRUE(stream->Finish().ok());
}

TEST_F(ForwardingTest, StreamOfBatchesTakesNoPlaceOfAClientOnTheFollowersHost) {
  Start();
  OpenStream();
  servers_[leader_]->Change({.calls = 1});
  EXPECT_TRUE(Eventually([&] { return Create(follower(), VmNamed("a")).ok(); }));
}

TEST_F(ForwardingTest, DisabledForwardingRespondsNotLeader) {
  options_.no_forwarding = true;
  Start();
  EXPECT_EQ(
      FindNotLeader(Create(follower(), VmNamed("a"))).value_or(v1::NotLeader()).leader_address(),
      ports_[leader_].address());
}

TEST_F(ForwardingTest, LeaderAuditsEachForwardedRequestOnceUnderTheClientsName) {
  Secure();
  Start();
  EXPECT_EQ(Create(follower(), VmNamed("a"), WithToken()).error_message(), "");
  OpenStream(WithToken());
  EXPECT_TRUE(Create(follower(), VmNamed("b", "red"), WithCertificate("ci", "tenant:red")).ok());
  const auto records = StopAndReadAudit("CreateVm");
  ASSERT_EQ(records.size(), 2u);
  EXPECT_EQ(records[0].caller(), "ann");
  EXPECT_EQ(records[1].caller(), "ci");
  EXPECT_EQ(records[1].replica(), leader_ + 1);
  EXPECT_THAT(records[1].forwarded_by(), ::testing::StartsWith("ipv4:127.0.0.1:"));
  EXPECT_NE(records[1].peer(), records[1].forwarded_by());
}

TEST_F(ForwardingTest, LeaderAppliesTheClientsRateLimitOncePerStream) {
  Secure();
  Start();
  OpenStream(WithToken());
  servers_[leader_]->Change({.calls_per_second = 1});
  grpc::Status status;
  ASSERT_TRUE(Eventually([&] {
    status = Create(follower(), VmNamed("a"), WithToken());
    return FindReason(status) == "BUSY";
  }));
  EXPECT_THAT(status.error_message(), ::testing::HasSubstr("ann"));
  EXPECT_TRUE(Create(follower(), VmNamed("c"), WithCertificate("calm", "operator")).ok());
  grpc::ClientContext context;
  const auto stream = Stub(follower(), WithCertificate("other", "operator"))->PlaceVms(&context);
  v1::PlaceVmsResponse response;
  for (int i = 0; i < 10; ++i)
    ASSERT_TRUE(stream->Write(BatchNamed("b")) && stream->Read(&response));
}

TEST_F(ForwardingTest, LeaderAuthorizesBothTheReplicaAndTheClient) {
  Secure();
  Start();
  const TlsFiles replica = options_.tls.ToPeers();
  for (const TlsFiles& client : {WithToken(), WithCertificate("printer", "none")}) {
    EXPECT_EQ(Forward(leader_, client, "operator").error_code(), StatusCode::PERMISSION_DENIED);
  }
  for (const char* role : {"viewer", "tenant:red"}) {
    EXPECT_EQ(Forward(leader_, replica, role).error_code(), StatusCode::PERMISSION_DENIED) << role;
  }
  for (const char* path :
       {kForwardPath, "/blixard.v1.Backup/Save", "/blixard.v1.PeerTransport/Exchange"}) {
    EXPECT_EQ(Forward(leader_, replica, "operator", path).error_code(),
              StatusCode::INVALID_ARGUMENT);
  }
  EXPECT_TRUE(FindNotLeader(Forward(follower(), replica, "operator")).has_value())
      << "no second hop";
  EXPECT_TRUE(Forward(leader_, replica, "tenant:blue").ok());
  cluster_ = raft::ClusterId{2};
  EXPECT_TRUE(FindNotLeader(Forward(leader_, replica, "operator")).has_value());
}

}  // namespace
}  // namespace blixard::rpc
