// The agent's calls, against a scripted replica whose feature level rises.
#include "agent/grpc_control_plane.h"

#include <gmock/gmock.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "rpc/client/field_levels.h"
#include "rpc/client/placement_client.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::agent {
namespace {

// Accepts every call, and answers all but ListAssignments with an empty message.
class LeveledReplica final : public grpc::CallbackGenericService {
 public:
  std::atomic<uint32_t> level = rpc::kOldestClusterLevel - 1;
  std::atomic<int> registrations = 0;
  std::atomic<int> other_calls = 0;  // that the node role does not allow

 private:
  // Deletes itself.
  class Reply final : public grpc::ServerGenericBidiReactor {
   public:
    explicit Reply(const std::string& message) : slice_(message), buffer_(&slice_, 1) {
      StartWriteAndFinish(&buffer_, grpc::WriteOptions(), grpc::Status::OK);
    }
    void OnDone() override { delete this; }

   private:
    grpc::Slice slice_;
    grpc::ByteBuffer buffer_;
  };

  grpc::ServerGenericBidiReactor* CreateReactor(
      grpc::GenericCallbackServerContext* context) override {
    return new Reply(Answer(context->method()));
  }

  std::string Answer(const std::string& method) {
    if (method.ends_with("/RegisterHost")) ++registrations;
    if (!method.starts_with("/blixard.v1.Nodes/") && !method.ends_with("/ListMembers"))
      ++other_calls;
    if (!method.ends_with("/ListAssignments")) return "";
    v1::ListAssignmentsResponse response;
    response.set_version(level);
    // As a replica of 0.8.0 does.
    response.set_records_low_space(level >= 8);
    response.set_records_file_systems(level >= 9);
    response.add_assignments()->mutable_vm()->set_vm_id(1);
    return response.SerializeAsString();
  }
};

class GrpcControlPlaneTest : public ::testing::Test {
 protected:
  GrpcControlPlaneTest() {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port_);
    builder.RegisterCallbackGenericService(&replica_);
    server_ = builder.BuildAndStart();
  }

  std::unique_ptr<rpc::PlacementClient> Connect(absl::Duration timeout) const {
    return rpc::PlacementClient::Create({.endpoints = {absl::StrCat("127.0.0.1:", port_)},
                                         .attempt_timeout = timeout,
                                         .call_timeout = timeout})
        .value();
  }

  static void ExpectNamesLevel(const absl::Status& status) {
    EXPECT_THAT(
        std::string(status.message()),
        ::testing::HasSubstr(absl::StrCat("needs feature level ", rpc::kOldestClusterLevel)));
  }

  LeveledReplica replica_;
  int port_ = 0;
  std::unique_ptr<grpc::Server> server_;
};

TEST_F(GrpcControlPlaneTest, RegistersWithTheMethodsOfTheNodeRole) {
  EXPECT_TRUE(GrpcControlPlane(*Connect(absl::Minutes(1)), {.name = "a"}).Register({}).ok());
  EXPECT_EQ(replica_.registrations, 1);
  EXPECT_EQ(replica_.other_calls, 0);
}

TEST_F(GrpcControlPlaneTest, StaysAliveInAnOlderClusterAndJoinsAgainAfterItsUpgrade) {
  const auto client = Connect(absl::Minutes(1));
  GrpcControlPlane control_plane(*client, {.name = "a"});
  const auto early = control_plane.Join({});
  ASSERT_TRUE(early.ok()) << early.status();
  const absl::Status refused = (*early)->AwaitAssignments().status();
  EXPECT_TRUE(absl::IsUnavailable(refused)) << refused;  // which does not end the session
  ExpectNamesLevel(refused);
  EXPECT_TRUE((*early)->Heartbeat().ok());

  replica_.level = rpc::kOldestClusterLevel;
  EXPECT_TRUE(absl::IsFailedPrecondition((*early)->AwaitAssignments().status()));
  const auto late = control_plane.Join({});
  ASSERT_TRUE(late.ok()) << late.status();
  EXPECT_EQ((*late)->AwaitAssignments().value().size(), 1U);
}

}  // namespace
}  // namespace blixard::agent
