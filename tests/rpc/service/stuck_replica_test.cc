// A replica that does not go on (a disk that hangs, a change of members that waits for connections)
// takes no thread from gRPC, which has but a few: what needs no replica is answered.
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "raft/runtime/local_transport.h"
#include "raft/runtime/replica_on_disk.h"
#include "raft/runtime/replica_request.h"
#include "rpc/daemon/reserved_port.h"
#include "rpc/net/channel.h"
#include "rpc/proto/cluster.grpc.pb.h"
#include "rpc/proto/membership.grpc.pb.h"
#include "rpc/proto/placement.grpc.pb.h"
#include "rpc/server/grpc_server.h"
#include "rpc/service/cluster_service.h"
#include "rpc/service/membership_service.h"
#include "rpc/service/placement_service.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/machine/placement_state_machine.h"
#include "tests/raft/storage/volatile_directory.h"

namespace blixard::rpc {
namespace {

constexpr size_t kCallsOfEachKind = 32;  // more than gRPC has threads

class StuckReplicaTest : public ::testing::Test {
 protected:
  void SetUp() override {
    raft::ReplicaConfig config{.cluster = raft::ClusterId{1}, .id = raft::ReplicaId{1}};
    config.voters = {raft::ReplicaId{1}};
    auto started = raft::ReplicaOnDisk::Start(
        config, {.directory = absl::StrCat(directory_.path(), "/replica")},
        {.transport = network_, .state_machine = state_, .planner = &planner_}, nullptr);
    ASSERT_TRUE(started.ok()) << started.status();
    on_disk_ = *std::move(started);
    while (replica().leader() != raft::ReplicaId{1}) absl::SleepFor(absl::Milliseconds(1));
    const auto find_leader = [] { return v1::NotLeader(); };
    cluster_ =
        std::make_unique<ClusterService>(replica(), state_, find_leader, 1, false, admission_);
    membership_ = std::make_unique<MembershipService>(
        replica(), state_, forwarder_, [](raft::ReplicaId) { return "here:1"; }, admission_);
    placement_ = std::make_unique<PlacementService>(replica(), planner_, admission_, forwarder_,
                                                    std::chrono::seconds(5));
    server_ =
        GrpcServer::Start({.listen = port_.address(),
                           .port = TcpSocket::Port::kShared,
                           .hooks = {.before_requests = [this] { replica().Gather(); },
                                     .after_requests = [this] { replica().CarryOut(); }}},
                          {cluster_->Methods(), membership_->Methods(), placement_->Methods()})
            .value();
    channel_ = MakeChannel(port_.address(), Proxy::kNever, {});
  }

  void TearDown() override {
    if (on_disk_ != nullptr) replica().Stop();
    server_.reset();
  }

  raft::Replica& replica() { return on_disk_->replica(); }

  template <class Stub, class Request, class Response>
  void AskOften(grpc::Status (Stub::*call)(grpc::ClientContext*, const Request&, Response*),
                std::unique_ptr<Stub> stub) {
    const std::shared_ptr<Stub> shared = std::move(stub);
    for (size_t i = 0; i < kCallsOfEachKind; ++i) {
      callers_.emplace_back([this, call, shared] {
        grpc::ClientContext context;
        Response response;
        ++asked_;
        answered_ += (shared.get()->*call)(&context, Request(), &response).ok();
      });
    }
  }

  VolatileDirectory directory_;
  raft::LocalTransport network_;
  scheduler::PlacementStateMachine state_{scheduler::PlacementOptions{}};
  scheduler::PlacementPlanner planner_{state_};
  std::unique_ptr<raft::ReplicaOnDisk> on_disk_;
  const ReservedPort port_ = ReservedPort::Take().value();
  Admission admission_{nullptr, {}};
  Forwarder forwarder_{{.self = raft::ReplicaId{1},
                        .leader = [this] { return replica().leader(); },
                        .find_address = [](raft::ReplicaId) { return "here:1"; }}};
  std::unique_ptr<ClusterService> cluster_;
  std::unique_ptr<MembershipService> membership_;
  std::unique_ptr<PlacementService> placement_;
  std::unique_ptr<GrpcServer> server_;
  std::shared_ptr<grpc::Channel> channel_;
  std::vector<std::thread> callers_;
  std::atomic<size_t> asked_{0};
  std::atomic<size_t> answered_{0};
};

TEST_F(StuckReplicaTest, StatusAndMemberCallsLeaveTheThreadsOfGrpcToOthers) {
  std::promise<void> stuck, released;
  replica().Request(
      {.kind = raft::ReplicaRequest::Kind::kTakeSnapshot, .done = [&](const absl::Status&) {
         stuck.set_value();
         released.get_future().wait();
       }});
  stuck.get_future().wait();
  AskOften(&v1::Cluster::Stub::GetStatus, v1::Cluster::NewStub(channel_));
  AskOften(&v1::Membership::Stub::ListMembers, v1::Membership::NewStub(channel_));
  while (asked_ < 2 * kCallsOfEachKind) absl::SleepFor(absl::Milliseconds(1));
  absl::SleepFor(absl::Milliseconds(200));  // they reach the server; later ones would do no harm
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(30));
  v1::GetVmRequest request;
  request.set_name("none");
  request.set_consistency(v1::CONSISTENCY_STALE);
  v1::GetVmResponse response;
  EXPECT_EQ(v1::Placement::NewStub(channel_)->GetVm(&context, request, &response).error_code(),
            grpc::StatusCode::NOT_FOUND);
  EXPECT_EQ(answered_, 0u) << "the replica was not stuck";
  released.set_value();
  for (std::thread& caller : callers_) caller.join();
  EXPECT_EQ(answered_, 2 * kCallsOfEachKind);
}

}  // namespace
}  // namespace blixard::rpc
