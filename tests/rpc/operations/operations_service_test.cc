#include <gmock/gmock.h>
#include <grpcpp/generic/generic_stub.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "scheduler/replicated/format/lifecycle.pb.h"
#include "tests/rpc/operations/operations_cluster.h"

namespace blixard::rpc {
namespace {

using Code = absl::StatusCode;
using testing::ElementsAre;

class OperationsServiceTest : public OperationsCluster {
 protected:
  void SetUp() override {
    StartEmpty();
    AddOwnedNode("a");
  }

  static std::string WholeNode(const std::string& tenant, const std::string& name) {
    return absl::StrCat("tenant: '", tenant, "' vms { name: '", name,
                        "' resources { vcpu_milli: 8000 memory_mib: 1 } } ");
  }

  // "KIND NODE" of every change so far.
  std::vector<std::string> Changes(const std::string& request) {
    const uint64_t end = operator_->Do<v1::ListVmsRequest>("").applied_index();
    std::vector<std::string> changes;
    const auto add = [&](const v1::WatchResponse& response) {
      for (const v1::Change& change : response.changes()) {
        changes.push_back(v1::Change::Kind_Name(change.kind()) + " " + change.node_name());
      }
      return response.applied_index() < end;
    };
    EXPECT_TRUE(operator_->placement().Watch(FromText<v1::WatchRequest>(request), add).ok());
    return changes;
  }
};

TEST_F(OperationsServiceTest, OldWatchersSeeAMoveAsAnUpdate) {
  AddOwnedNode("b");
  operator_->Do<v1::CreateVmRequest>(
      "name: 'v' node: 'a' resources { vcpu_milli: 1 memory_mib: 1 }");
  const std::string after =
      absl::StrCat("after_index: ", operator_->Do<v1::ListVmsRequest>("").applied_index());
  const auto move = operator_->Do<v1::MigrateVmRequest>("name: 'v'");
  ASSERT_TRUE(Eventually([&] { return VmOf("v").status().observed() == v1::VM_STATE_MIGRATING; }));
  EXPECT_EQ(NodeOf("b").status().holds(), 1u);
  operator_->Do<v1::ConfirmStepRequest>("name: 'v'");
  ASSERT_TRUE(Succeeds(move));
  EXPECT_THAT(Changes(after), ElementsAre("VM b"));
  EXPECT_THAT(Changes(after + " node: 'a'"), ElementsAre("VM_GONE a"));
  EXPECT_THAT(Changes(after + " node: 'b'"), ElementsAre("VM b"));
  EXPECT_THAT(Changes(after + " include_status: true"),
              testing::IsSupersetOf({"VM_STATUS a", "OPERATION ", "VM b"}));
  EXPECT_THAT(Changes(after + " include_status: true tenant: 'red'"), ElementsAre());
}

TEST_F(OperationsServiceTest, TenantsManageOnlyTheirOwnVmsAndRequests) {
  TextClient red(As("tenant:red"));
  TextClient blue(As("tenant:blue"));
  EXPECT_EQ(red.Code<v1::SubmitVmsRequest>(WholeNode("blue", "v")), Code::kPermissionDenied);
  EXPECT_EQ(red.Code<v1::SubmitVmsRequest>(WholeNode("red", "v") + "options { pinned: true }"),
            Code::kPermissionDenied);
  EXPECT_EQ(red.Code<v1::SubmitVmsRequest>("tenant: 'red' vms { runs: true }"),
            Code::kPermissionDenied);
  EXPECT_EQ(red.Do<v1::SubmitVmsRequest>(WholeNode("red", "v")).steps_size(), 1);
  const std::string v = "tenant: 'red' name: 'v' ";
  red.Do<v1::SetVmStateRequest>(v + "desired: VM_STATE_STOPPED");
  EXPECT_EQ(blue.Code<v1::SetVmStateRequest>(v + "desired: VM_STATE_RUNNING"),
            Code::kPermissionDenied);
  EXPECT_EQ(red.Code<v1::SetVmOptionsRequest>(v + "options { pinned: false }"),
            Code::kPermissionDenied);
  EXPECT_EQ(red.Code<v1::MigrateVmRequest>(v), Code::kPermissionDenied);
  EXPECT_EQ(red.Code<v1::ConfirmStepRequest>(v), Code::kPermissionDenied);
  EXPECT_EQ(red.Code<v1::CheckCapacityRequest>(""), Code::kPermissionDenied);

  const std::string id = absl::StrCat(
      " id: ", red.Do<v1::SubmitVmsRequest>(WholeNode("red", "w") + "wait: true").operation().id());
  EXPECT_EQ(red.Do<v1::ListPendingVmsRequest>("tenant: 'red'").vms_size(), 1);
  EXPECT_EQ(blue.Do<v1::ListPendingVmsRequest>("tenant: 'blue'").vms_size(), 0);
  EXPECT_EQ(blue.Code<v1::ListOperationsRequest>(""), Code::kPermissionDenied);
  EXPECT_EQ(blue.Code<v1::ListEventsRequest>(""), Code::kPermissionDenied);
  EXPECT_EQ(blue.Code<v1::GetOperationRequest>("tenant: 'blue'" + id), Code::kNotFound);
  EXPECT_EQ(blue.Code<v1::CancelOperationRequest>("tenant: 'blue'" + id), Code::kNotFound);
  EXPECT_EQ(blue.Code<v1::CancelOperationRequest>(id), Code::kPermissionDenied);
  EXPECT_EQ(red.Do<v1::CancelOperationRequest>("tenant: 'red'" + id).operation().state(),
            v1::Operation::CANCELLED);

  TextClient viewer(As("viewer"));
  EXPECT_EQ(viewer.Do<v1::CheckCapacityRequest>("").domains(), 1u);
  EXPECT_EQ(viewer.Code<v1::DrainNodeRequest>("name: 'a'"), Code::kPermissionDenied);
  operator_->Do<v1::DrainNodeRequest>("name: 'a'");
  EXPECT_EQ(TextClient(As("tenant:default"))
                .Do<v1::ListOperationsRequest>("tenant: 'default'")
                .operations_size(),
            0);
}

TEST_F(OperationsServiceTest, PreemptorDoesNotLearnTheNamesOfItsVictims) {
  operator_->Do<v1::SubmitVmsRequest>(WholeNode("secret-tenant", "secret-vm") +
                                      "options { priority: -1 preemptible: true }");
  const std::string request = WholeNode("red", "v") + "preempt: true ";
  EXPECT_THAT(operator_->Do<v1::SubmitVmsRequest>(request + "dry_run: true").DebugString(),
              testing::HasSubstr("secret-vm"));
  TextClient red(As("tenant:red"));
  std::string seen = red.Do<v1::SubmitVmsRequest>(request + "dry_run: true").DebugString();
  EXPECT_THAT(seen, testing::HasSubstr("PREEMPT"));
  seen += red.Do<v1::SubmitVmsRequest>(request).DebugString();
  seen += red.Do<v1::ListOperationsRequest>("tenant: 'red'").DebugString();
  seen += red.Do<v1::ListPendingVmsRequest>("tenant: 'red'").DebugString();
  EXPECT_THAT(seen, testing::Not(testing::HasSubstr("secret")));
}

TEST_F(OperationsServiceTest, RetryReturnsTheSameOperation) {
  operator_->Do<v1::SubmitVmsRequest>(WholeNode("", "v"));
  const std::string request = WholeNode("", "w") + "wait: true";
  const auto with_id =
      FromText<v1::SubmitVmsRequest>(request + " request_id { client_id: 5 sequence: 1 }");
  grpc::TemplatedGenericStub<v1::SubmitVmsRequest, v1::OperationResponse> stub(
      Channel(leader_, WithToken()));
  const std::string path = "/blixard.v1.Operations/SubmitVms";
  const auto submit = [&] {
    v1::OperationResponse response;
    EXPECT_TRUE(Eventually([&] {
      grpc::ClientContext context;
      absl::Notification ended;
      stub.UnaryCall(&context, path, {}, &with_id, &response,
                     [&](const grpc::Status&) { ended.Notify(); });
      ended.WaitForNotification();
      return response.has_operation();
    }));
    return response.operation().id();
  };
  const uint64_t id = submit();
  EXPECT_NE(id, 0u);
  EXPECT_EQ(submit(), id);
  EXPECT_EQ(operator_->Code<v1::SubmitVmsRequest>(request), Code::kAlreadyExists);
}

TEST_F(OperationsServiceTest, PendingVmsAreListedInPages) {
  for (int gang = 0; gang < 6; ++gang) {
    std::string request = absl::StrCat(
        "tenant: 't", gang, "' wait: true like { resources { vcpu_milli: 9000 memory_mib: 1 } }");
    for (int i = 0; i < 200; ++i) absl::StrAppend(&request, " vms { name: 'v", i, "' }");
    operator_->Do<v1::SubmitVmsRequest>(request);
  }
  const auto first = operator_->Do<v1::ListPendingVmsRequest>("");
  const auto second = operator_->Do<v1::ListPendingVmsRequest>(
      absl::StrCat("page_token: ", first.next_page_token()));
  EXPECT_EQ(first.vms_size(), 1000);
  EXPECT_EQ(second.vms_size(), 200);
  EXPECT_EQ(second.next_page_token(), 0u);
}

TEST_F(OperationsServiceTest, BadInputIsRejectedWithAndWithoutDryRun) {
  const std::string huge(100'000, 'x');
  for (const std::string mode : {"", "dry_run: true "}) {
    for (const Code code :
         {operator_->Code<v1::SubmitVmsRequest>(mode),
          operator_->Code<v1::SubmitVmsRequest>(mode + WholeNode(huge, "v")),
          operator_->Code<v1::SubmitVmsRequest>(mode + WholeNode("", "v") +
                                                "options { template_name: '../t' }"),
          operator_->Code<v1::SetVmStateRequest>(mode + "name: 'v'"),
          operator_->Code<v1::DrainNodeRequest>(mode),
          operator_->Code<v1::ReserveCapacityRequest>(mode),
          operator_->Code<v1::ApplyPlanRequest>(mode + "plan: 'x'"),
          operator_->Code<v1::ApplyPlanRequest>(mode + "goal: 9"),
          operator_->Code<v1::SetDisruptionBudgetRequest>(mode),
          operator_->Code<v1::UpdateSettingsRequest>(mode + "settings { lease_seconds: 0 }")}) {
      EXPECT_EQ(code, Code::kInvalidArgument) << mode;
    }
    EXPECT_EQ(operator_->Code<v1::MigrateVmRequest>(mode + "name: 'v'"), Code::kNotFound);
  }
  EXPECT_EQ(operator_->Code<v1::PlanRebalanceRequest>(""), Code::kInvalidArgument);
  EXPECT_EQ(operator_->Code<v1::CheckCapacityRequest>("label: '" + huge + "'"),
            Code::kInvalidArgument);
  EXPECT_EQ(operator_->Code<v1::ListPendingVmsRequest>("name: '" + huge + "'"),
            Code::kInvalidArgument);
  EXPECT_EQ(operator_->Code<v1::GetSettingsRequest>("consistency: 9"), Code::kInvalidArgument);
}

TEST(WireFormatTest, PublicAndStoredDefinitionsAgree) {
  namespace stored = scheduler::stored;
  stored::Settings settings;
  ASSERT_TRUE(settings.ParseFromString(
      FromText<v1::ClusterSettings>(
          "lease_seconds: 1 migrations_per_node: 2 migrations_per_cluster: 3 "
          "migration_timeout_seconds: 4 recoveries_per_minute: 5 mass_failure_percent: 6 "
          "restart_backoff_seconds: 7 max_pending: 8")
          .SerializeAsString()));
  EXPECT_THAT((std::vector{settings.lease_seconds(), settings.migrations_per_node(),
                           settings.migrations_per_cluster(), settings.migration_timeout_seconds(),
                           settings.recoveries_per_minute(), settings.mass_failure_percent(),
                           settings.restart_backoff_seconds(), settings.max_pending()}),
              ElementsAre(1, 2, 3, 4, 5, 6, 7, 8));
  for (int i = 0; i < 16; ++i) {
    EXPECT_EQ(v1::Operation::Kind_Name(i), stored::Operation::Kind_Name(i));
    EXPECT_EQ(v1::Operation::State_Name(i), stored::Operation::State_Name(i));
  }
  for (int i = 0; i <= stored::VmState_MAX; ++i) {
    EXPECT_EQ(v1::VmState_Name(i), "VM_STATE" + stored::VmState_Name(i).substr(2));
  }
}

}  // namespace

}  // namespace blixard::rpc
