// A cluster whose clients take all that they can get.
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <fstream>
#include <future>
#include <iterator>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "rpc/daemon/replica_server.h"
#include "rpc/net/tls.h"
#include "rpc/proto/placement.grpc.pb.h"
#include "rpc/service/denial_sampler.h"
#include "tests/rpc/conformance/raw_client.h"
#include "tests/rpc/service/service_cluster.h"

namespace blixard::rpc {
namespace {

class ClientFloodTest : public ServiceCluster {
 protected:
  void Restart(size_t replica) {
    options_.id = raft::ReplicaId{replica + 1};
    options_.listen = ports_[replica].address();
    options_.data_directory = absl::StrCat(directory_.path(), "/", replica);
    servers_[replica] = ReplicaServer::Start(options_, nullptr).value();
  }

  // No replica has a slot for clients, so every connection needs a reserved one.
  void ExpectRestartedFollowerFormsTheQuorum(const TlsFiles& admin) {
    servers_[follower()].reset();
    servers_[(leader_ + 2) % 3].reset();
    Restart(follower());
    int attempt = 0;
    EXPECT_TRUE(Eventually(
        [&] { return Create(follower(), VmNamed(absl::StrCat("v", ++attempt)), admin).ok(); }));
  }

  grpc::Status CreateOn(v1::Placement::Stub& stub, const std::string& tenant) {
    grpc::ClientContext context;
    v1::CreateVmResponse response;
    return stub.CreateVm(&context, VmNamed("v", tenant), &response);
  }
};

TEST_F(ClientFloodTest, PlaintextPeersAndOperatorsConnectToAFullReplicaButAgentsDoNot) {
  options_.max_connections = 0;
  Start();
  for (const char* path : {"/blixard.v1.Nodes/Heartbeat", "/grpc.health.v1.Health/Watch"}) {
    RawClient agent(ports_[leader_].address());
    agent.SendPreface();
    EXPECT_EQ(agent.Call("", Framed(""), {{":path", path}}).outcome, "14") << path;
    EXPECT_TRUE(agent.AwaitClose());
  }
  ExpectRestartedFollowerFormsTheQuorum({});
}

TEST_F(ClientFloodTest, TlsPeersAndOperatorsConnectToAFullReplicaButTenantsDoNot) {
  options_.max_connections = 0;
  Secure();
  Start();
  const grpc::Status rejected =
      Create(leader_, VmNamed("v", "red"), WithCertificate("ci", "tenant:red"));
  EXPECT_EQ(rejected.error_code(), grpc::StatusCode::UNAVAILABLE);
  EXPECT_THAT(rejected.error_message(), ::testing::HasSubstr("--max-connections"));
  ExpectRestartedFollowerFormsTheQuorum(WithToken());
}

TEST_F(ClientFloodTest, HealthWatchesHaveALimitOfTheirOwn) {
  options_.client_calls = 10;
  Start();
  RawClient probe(ports_[leader_].address());
  probe.SendPreface();
  const RawClient::Headers watch = {{":path", "/grpc.health.v1.Health/Watch"}};
  for (int i = 0; i < 10; ++i) probe.Start("", watch);
  EXPECT_EQ(probe.Call("", Framed(""), watch).outcome, "8");
  EXPECT_TRUE(Create(leader_, VmNamed("v")).ok());
}

TEST_F(ClientFloodTest, AuditLogSamplesDeniedCallsButNoWrites) {
  Secure();
  Start();
  constexpr size_t kCalls = 5 * size_t{DenialSampler::kMaxPerHost};
  const auto anonymous = Stub(leader_, {.authority = WithToken().authority});
  const auto tenant = Stub(leader_, WithCertificate("ci", "tenant:red"));
  for (size_t i = 0; i < kCalls; ++i) {
    ASSERT_EQ(CreateOn(*anonymous, "red").error_code(), grpc::StatusCode::UNAUTHENTICATED);
    ASSERT_EQ(CreateOn(*tenant, "blue").error_code(), grpc::StatusCode::PERMISSION_DENIED);
  }
  ASSERT_TRUE(CreateOn(*tenant, "red").ok());
  const auto records = StopAndReadAudit("CreateVm");
  ASSERT_GT(records.size(), DenialSampler::kMaxPerHost);
  EXPECT_LT(records.size(), kCalls);
  EXPECT_EQ(records.back().outcome(), "OK");
}

TEST_F(ClientFloodTest, AuditLogShowsALargeAcceptedRequest) {
  Secure();
  Start();
  v1::CreateVmRequest request = VmNamed("v");
  for (int i = 0; i < 40; ++i) {
    (*request.mutable_labels())[absl::StrCat("label-", i)] = std::string(60, 'x');
  }
  ASSERT_GT(request.ByteSizeLong(), 2048U);
  ASSERT_EQ(Create(leader_, request, WithToken()).error_message(), "");
  servers_ = {};
  std::ifstream log(options_.audit_log);
  EXPECT_THAT(std::string(std::istreambuf_iterator<char>(log), {}),
              ::testing::HasSubstr("\"label-39\":\"xxx"));
}

TEST_F(ClientFloodTest, AuditLogSamplesRepeatedRejectionsButNoOtherOutcome) {
  Secure();
  Start();
  constexpr size_t kCalls = 3 * size_t{DenialSampler::kMaxPerHost};
  const auto tenant = Stub(leader_, WithCertificate("ci", "tenant:red"));
  for (size_t i = 0; i < kCalls; ++i) {
    grpc::ClientContext context;
    v1::CreateVmResponse response;
    ASSERT_EQ(tenant->CreateVm(&context, VmNamed("not valid", "red"), &response).error_code(),
              grpc::StatusCode::INVALID_ARGUMENT);
  }
  ASSERT_FALSE(CreateOn(*tenant, "blue").ok());
  ASSERT_TRUE(CreateOn(*tenant, "red").ok());
  const auto records = StopAndReadAudit("CreateVm");
  ASSERT_GT(records.size(), DenialSampler::kMaxPerHost);
  EXPECT_LT(records.size(), kCalls);
  EXPECT_EQ(records[records.size() - 2].outcome(), "PERMISSION_DENIED");
  EXPECT_EQ(records.back().outcome(), "OK");
}

TEST_F(ClientFloodTest, AuditLogSamplesRejectionsForLackOfALeader) {
  Secure();
  Start();
  servers_[leader_].reset();
  servers_[(leader_ + 2) % 3].reset();
  ASSERT_TRUE(Eventually([&] { return servers_[follower()]->leader() == raft::kNoReplica; }));
  constexpr size_t kCalls = 3 * size_t{DenialSampler::kMaxPerHost};
  const auto stub = Stub(follower(), WithToken());
  // All at once, because each is held for an election timeout.
  std::vector<std::future<grpc::Status>> calls(kCalls);
  for (auto& call : calls)
    call = std::async(std::launch::async, [&] { return CreateOn(*stub, ""); });
  for (auto& call : calls) ASSERT_EQ(call.get().error_code(), grpc::StatusCode::UNAVAILABLE);
  EXPECT_LT(StopAndReadAudit("CreateVm").size(), kCalls);
}

TEST_F(ClientFloodTest, AuditLogKeepsTheBatchesThatRanAfterARejectedOne) {
  options_.audit_log = directory_.path() + "/audit";
  Start();
  v1::CreateVmRequest first = VmNamed("first");
  first.mutable_request_id()->set_client_id(7);
  first.mutable_request_id()->set_sequence(1);
  ASSERT_TRUE(Create(leader_, first).ok());
  // Only planning rejects the reused ID, and by then the next batch has usually been proposed.
  v1::PlaceVmsRequest rejected = BatchNamed("rejected");
  *rejected.mutable_request_id() = first.request_id();
  RawClient client(ports_[leader_].address());
  client.SendPreface();
  int attempt = 0;
  ASSERT_TRUE(Eventually([&] {
    const std::string name = absl::StrCat("v", ++attempt);
    const std::string body =
        Framed(rejected.SerializeAsString()) + Framed(BatchNamed(name).SerializeAsString());
    EXPECT_NE(client.Call("", body, {{":path", "/blixard.v1.Placement/PlaceVms"}}).outcome, "0");
    return Create(leader_, VmNamed(name)).error_code() == grpc::StatusCode::ALREADY_EXISTS;
  }));
  EXPECT_EQ(std::ranges::count(StopAndReadAudit("PlaceVms"), "OK", &v1::AuditRecord::outcome), 1);
}

}  // namespace
}  // namespace blixard::rpc
