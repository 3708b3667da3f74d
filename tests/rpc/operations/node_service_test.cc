#include <gmock/gmock.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/impl/codegen/proto_utils.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <future>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/clock.h"
#include "raft/storage/posix_file.h"
#include "rpc/backup/backup_file.h"
#include "rpc/backup/restored_cluster.h"
#include "rpc/client/backup_client.h"
#include "rpc/client/operations_client.h"
#include "tests/rpc/operations/operations_cluster.h"

namespace blixard::rpc {
namespace {

using Code = absl::StatusCode;

class NodeServiceTest : public OperationsCluster {
 protected:
  std::string Join(const std::string& node) {
    AddOwnedNode(node);
    const std::string named = "node: '" + node + "'";
    return absl::StrCat(named,
                        " incarnation: ", operator_->Do<v1::JoinNodeRequest>(named).incarnation());
  }

  // As a client without leader discovery.
  template <class Request>
  grpc::StatusCode AskFollower(const std::string& role, const std::string& text) {
    using google::protobuf::Message;
    const auto request = FromText<Request>(text);
    OperationsClient::ResponseTo<Request> response;
    grpc::TemplatedGenericStub<Message, Message> stub(
        Channel(follower(), WithCertificate("plain-" + role, role)));
    grpc::ClientContext context;
    const auto done = std::make_shared<std::promise<grpc::StatusCode>>();
    auto code = done->get_future();
    const std::string path = internal::OperationsMethod<Request>::kPath;
    stub.UnaryCall(&context, path, {}, &request, &response,
                   [done](const grpc::Status& status) { done->set_value(status.error_code()); });
    return code.get();
  }

  void BackUpAndRestore() {
    raft::PosixFileSystem files;
    const RestoreOptions restore = {.backup = directory_.path() + "/backup",
                                    .directory = directory_.path() + "/restored",
                                    .voters = {{raft::ReplicaId{1}, ports_[0].address()}},
                                    .random = 7,
                                    .time = absl::Now(),
                                    .hold = false};
    const auto writer = BackupWriter::Create(files, restore.backup).value();
    ASSERT_TRUE(SaveState({.endpoint = ports_[leader_].address(), .tls = WithToken()},
                          [&](absl::string_view bytes) { return writer->Write(bytes); })
                    .ok());
    ASSERT_TRUE(writer->Commit().ok());
    servers_ = {};
    ASSERT_EQ(RestoreCluster(files, restore).status(), absl::OkStatus());
    options_.id = raft::ReplicaId{1};
    options_.listen = ports_[0].address();
    options_.peers = restore.voters;
    options_.data_directory = restore.directory;
    servers_[0] = ReplicaServer::Start(options_, nullptr).value();
  }
};

TEST_F(NodeServiceTest, RegisteringAgainChangesOnlyTheHardware) {
  StartEmpty();
  TextClient agent(As("node:a"));
  agent.Do<v1::RegisterHostRequest>(
      "node: 'a' capacity { vcpu_milli: 4000 memory_mib: 4096 } gpus { model: 'g' count: 3 }");
  EXPECT_TRUE(NodeOf("a").traits().disk_unknown());
  operator_->Do<v1::PatchNodeRequest>(
      "name: 'a' cordoned: true labels { key: 'rack' value: 'r' } taints { key: 't' } "
      "capacity { disk_gib: 9 } failed_gpus: [0, 2]");
  const std::string upgraded =
      "node: 'a' capacity { vcpu_milli: 8000 memory_mib: 4096 } gpus { model: 'g' count: 2 } "
      "cells { vcpu_milli: 6000 memory_mib: 1024 } cells { vcpu_milli: 2000 memory_mib: 3072 }";
  agent.Do<v1::RegisterHostRequest>(upgraded);
  const auto after = operator_->Do<v1::GetNodeRequest>("name: 'a'");
  const v1::NodeTraits& traits = after.node().traits();
  EXPECT_EQ(after.node().capacity().vcpu_milli(), 8000u);
  EXPECT_EQ(after.node().capacity().disk_gib(), 9u);
  ASSERT_EQ(traits.cells_size(), 2);
  EXPECT_EQ(traits.cells(0).vcpu_milli(), 6000u);
  EXPECT_TRUE(traits.cordoned() && traits.labels().contains("rack") && traits.taints_size() == 1);
  EXPECT_THAT(traits.failed_gpus(), testing::ElementsAre(0));

  agent.Do<v1::RegisterHostRequest>(upgraded);
  EXPECT_EQ(operator_->Do<v1::GetNodeRequest>("name: 'a'").applied_index(), after.applied_index());
  EXPECT_EQ(agent.Code<v1::RegisterHostRequest>("node: 'a'"), Code::kInvalidArgument);
}

TEST_F(NodeServiceTest, NodeRoleIsLimitedToItsNode) {
  StartEmpty();
  const std::string a = Join("a");
  const std::string b = Join("b");
  SetTokenRole("node:a");
  for (const ClientOptions& options : {As("node:a"), With(WithToken())}) {
    TextClient agent(options);
    ASSERT_TRUE(
        Eventually([&] { return agent.Code<v1::HeartbeatRequest>(b) == Code::kPermissionDenied; }));
    EXPECT_GT(agent.Do<v1::HeartbeatRequest>(a).lease_seconds(), 0u);
    EXPECT_EQ(agent.Code<v1::ListAssignmentsRequest>(b), Code::kPermissionDenied);
    EXPECT_EQ(agent.Code<v1::ReportGuestsRequest>(b), Code::kPermissionDenied);
    EXPECT_EQ(agent.Code<v1::JoinNodeRequest>("node: 'b'"), Code::kPermissionDenied);
    EXPECT_EQ(agent.Code<v1::RegisterHostRequest>("node: 'c'"), Code::kPermissionDenied);
    EXPECT_EQ(agent.Code<v1::PatchNodeRequest>("name: 'a'"), Code::kPermissionDenied);
    EXPECT_EQ(agent.Code<v1::UnfenceNodeRequest>("name: 'a'"), Code::kPermissionDenied);
    EXPECT_EQ(agent.Code<v1::ListVmsRequest>(""), Code::kPermissionDenied);
  }
  for (const char* role : {"viewer", "tenant:a", "node:"}) {
    EXPECT_EQ(TextClient(As(role)).Code<v1::HeartbeatRequest>(a), Code::kPermissionDenied) << role;
  }
}

TEST_F(NodeServiceTest, FollowersForwardAndHeartbeatsStayOutOfTheLogs) {
  StartEmpty();
  const std::string a = Join("a");
  const uint64_t before = servers_[leader_]->applied_index().value;
  for (int i = 0; i < 10; ++i) EXPECT_EQ(AskFollower<v1::HeartbeatRequest>("node:a", a), grpc::OK);
  EXPECT_LE(servers_[leader_]->applied_index().value, before + 2);  // controllers after the join
  EXPECT_EQ(AskFollower<v1::ListAssignmentsRequest>("node:a", a), grpc::OK);
  EXPECT_EQ(AskFollower<v1::JoinNodeRequest>("node:a", "node: 'a'"), grpc::OK);
  EXPECT_EQ(AskFollower<v1::HeartbeatRequest>("node:a", a), grpc::FAILED_PRECONDITION);
  EXPECT_EQ(AskFollower<v1::HeartbeatRequest>("node:b", "node: 'b'"), grpc::NOT_FOUND);
  EXPECT_EQ(AskFollower<v1::DrainNodeRequest>("operator", "name: 'a'"), grpc::OK);
  EXPECT_TRUE(StopAndReadAudit("Heartbeat").empty());
  const auto drains = StopAndReadAudit("DrainNode");
  ASSERT_EQ(drains.size(), 1u);
  EXPECT_NE(drains[0].forwarded_by(), "");
}

TEST_F(NodeServiceTest, UserDataReachesOnlyTheNodeThatStartsTheVm) {
  StartEmpty();
  AddOwnedNode("a");
  const auto joined = operator_->Do<v1::JoinNodeRequest>(
      "node: 'a' host { capabilities: PROGRAMS templates { name: 't' prepares: true } }");
  Join("b");
  TextClient tenant(As("tenant:blue"));
  const std::string submit =
      "tenant: 'blue' vms { name: 'web' resources { vcpu_milli: 1 memory_mib: 1 } } "
      "options { template_name: 't' } user_data: ";
  EXPECT_EQ(tenant.Code<v1::SubmitGuestsRequest>(submit + "'" + std::string(16385, 'x') + "'"),
            Code::kInvalidArgument);
  const std::string vm = absl::StrCat(
      " vm_id: ", tenant.Do<v1::SubmitGuestsRequest>(submit + "'hunter2'").steps(0).vm_id());

  TextClient a(As("node:a"));
  TextClient b(As("node:b"));
  EXPECT_EQ(a.Do<v1::GetUserDataRequest>("node: 'a'" + vm).user_data(), "hunter2");
  EXPECT_EQ(b.Code<v1::GetUserDataRequest>("node: 'b'" + vm), Code::kNotFound);
  EXPECT_EQ(b.Code<v1::GetUserDataRequest>("node: 'a'" + vm), Code::kPermissionDenied);
  EXPECT_EQ(tenant.Code<v1::GetUserDataRequest>("node: 'a'" + vm), Code::kPermissionDenied);
  EXPECT_EQ(TextClient(As("viewer")).Code<v1::GetUserDataRequest>("node: 'a'" + vm),
            Code::kPermissionDenied);

  const std::string named = "tenant: 'blue' name: 'web'";
  EXPECT_EQ(tenant.Code<v1::UnblockVmRequest>(named), Code::kPermissionDenied);
  EXPECT_EQ(tenant.Code<v1::SetVmTemplateRequest>(named), Code::kPermissionDenied);
  const std::string shown = tenant.Do<v1::GetVmRequest>(named).DebugString() +
                            a.Do<v1::ListAssignmentsRequest>(
                                 absl::StrCat("node: 'a' incarnation: ", joined.incarnation()))
                                .DebugString();
  EXPECT_THAT(shown, ::testing::HasSubstr("has_user_data: true"));
  EXPECT_THAT(shown, ::testing::Not(::testing::HasSubstr("hunter2")));
  for (const char* const method : {"SubmitGuests", "GetUserData"}) {
    const auto records = StopAndReadAudit(method);
    EXPECT_FALSE(records.empty()) << method;
    for (const auto& record : records)
      EXPECT_THAT(record.DebugString(), ::testing::Not(::testing::HasSubstr("\"user_data\"")));
  }
}

TEST_F(NodeServiceTest, DefaultReservationAppliesOnlyToANewNode) {
  StartEmpty();
  AddOwnedNode("old");
  for (const std::string node : {"old", "new"}) {
    operator_->Do<v1::RegisterHostRequest>(
        "node: '" + node +
        "' capacity { vcpu_milli: 1000 memory_mib: 4096 } default_reserved { memory_mib: 512 }");
    EXPECT_EQ(NodeOf(node).traits().reserved().memory_mib(), node == "new" ? 512 : 0);
  }
}

TEST_F(NodeServiceTest, LongPollEndsOnTimeoutCancellationOrANewIncarnation) {
  StartEmpty();
  const std::string a = Join("a");
  const std::string poll =
      absl::StrCat(a, " known_version: ", operator_->Do<v1::ListAssignmentsRequest>(a).version(),
                   " wait_seconds: ");
  EXPECT_EQ(operator_->Code<v1::ListAssignmentsRequest>(poll + "301"), Code::kInvalidArgument);
  OperationsClient calls(operator_->placement());
  auto cancelled = std::async(std::launch::async, [&] {
    return calls.Ask(FromText<v1::ListAssignmentsRequest>(poll + "300")).status().code();
  });
  auto superseded = std::async(std::launch::async, [&] {
    return operator_->Code<v1::ListAssignmentsRequest>(poll + "300");
  });
  // Longer than the client's attempt timeout.
  EXPECT_TRUE(operator_->Do<v1::ListAssignmentsRequest>(poll + "4").unchanged());
  calls.Cancel();
  EXPECT_EQ(cancelled.get(), Code::kCancelled);
  operator_->Do<v1::JoinNodeRequest>("node: 'a'");
  EXPECT_EQ(superseded.get(), Code::kFailedPrecondition);
}

TEST_F(NodeServiceTest, OwnerIsAskedToMigrateOnlyOnceTheTargetsAgentIsReady) {
  StartEmpty();
  AddOwnedNode("a");
  StartAgent("b");
  agents_.erase("b");
  operator_->Do<v1::CreateVmRequest>(
      "name: 'v' node: 'a' resources { vcpu_milli: 1 memory_mib: 1 }");
  operator_->Do<v1::MigrateVmRequest>("name: 'v' target: 'b'");
  const auto step = [&] { return operator_->Do<v1::ListStepsRequest>("").steps().at(0); };
  EXPECT_FALSE(step().awaits_owner());
  StartAgent("b");
  EXPECT_TRUE(Eventually([&] { return step().awaits_owner(); }));
}

TEST_F(NodeServiceTest, DrainFinishesUnderANewLeader) {
  StartEmpty();
  StartAgent("a");
  StartAgent("b");
  for (const char* vm : {"v1", "v2", "v3", "v4"}) RunVm(vm, "a");
  agents_.erase("b");  // so that the old leader cannot finish
  const auto drain = operator_->Do<v1::DrainNodeRequest>("name: 'a'");
  ASSERT_TRUE(Eventually([&] { return !operator_->Do<v1::ListStepsRequest>("").steps().empty(); }));
  servers_[leader_].reset();
  StartAgent("b");
  EXPECT_TRUE(Succeeds(drain));
  EXPECT_EQ(guests_.CountOn("b"), 4u);
  EXPECT_EQ(NodeOf("a").used().vcpu_milli(), 0u);
}

TEST_F(NodeServiceTest, VmsRestartOnlyAfterTheFenceCommandSucceeds) {
  const std::string program = testing::TempDir() + "/power_off";
  std::ofstream(program)
      << "#!/bin/sh\ntest -e \"$0.works\" && exit\necho \"$@\" >>\"$0.calls\"\nexit 1\n";
  std::filesystem::permissions(program, std::filesystem::perms::owner_all);
  options_.fence_command = program;
  StartEmpty();
  // An agent that had joined before would keep half of the default lease.
  operator_->Do<v1::UpdateSettingsRequest>(
      "settings { lease_seconds: 3 mass_failure_percent: 100 }");
  StartAgent("a");
  StartAgent("b");
  RunVm("v", "a");
  const std::string arguments = absl::StrCat("a ", agents_.at("a").incarnation());
  agents_.erase("a");
  ASSERT_TRUE(Eventually([&] {
    std::string line;
    return std::getline(std::ifstream(program + ".calls"), line) && line == arguments;
  }));
  EXPECT_EQ(NodeOf("a").status().state(), v1::NodeStatus::SILENT);
  EXPECT_EQ(VmOf("v").node_name(), "a");

  guests_.PowerOff("a");
  std::ofstream(program + ".works").flush();
  EXPECT_TRUE(ComesToRun("v", "b"));
  EXPECT_EQ(NodeOf("a").status().state(), v1::NodeStatus::FENCED);
  StartAgent("a");
  EXPECT_TRUE(Reaches("a", v1::NodeStatus::READY));
  const auto runs = StopAndReadAudit("FenceCommand");
  ASSERT_GE(runs.size(), 2u);
  EXPECT_THAT(runs.front().error(), testing::HasSubstr("exited with code 1"));
  EXPECT_EQ(runs.back().outcome(), "OK");
}

TEST_F(NodeServiceTest, NoVmStartsAfterARestoreUntilEveryAgentHasReported) {
  StartEmpty();
  operator_->Do<v1::UpdateSettingsRequest>("settings { restart_backoff_seconds: 1 }");
  StartAgent("a");
  StartAgent("b");
  RunVm("v", "a");
  const uint64_t generation = VmOf("v").status().generation();
  const std::string old_agent =
      absl::StrCat("node: 'a' incarnation: ", agents_.at("a").incarnation());
  agents_.clear();
  guests_.PowerOff("a");
  BackUpAndRestore();
  EXPECT_GT(VmOf("v").status().generation(), generation + 1'000'000);
  EXPECT_EQ(operator_->Code<v1::HeartbeatRequest>(old_agent), Code::kFailedPrecondition);

  StartAgent("a");
  EXPECT_TRUE(Reaches("a", v1::NodeStatus::READY));
  EXPECT_EQ(operator_->Do<v1::GetSettingsRequest>("").nodes_awaiting_report(), 1u);
  EXPECT_EQ(guests_.CountOn("a"), 0u);
  StartAgent("b");
  EXPECT_TRUE(Eventually([&] { return guests_.CountOn("a") == 1; }));
}

}  // namespace

}  // namespace blixard::rpc
