// What one tenant can do to, and learn about, another.

#include <gtest/gtest.h>

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "rpc/service/change_watches.h"
#include "tests/rpc/service/service_cluster.h"
#include "tests/rpc/service/stepped_service.h"

namespace blixard::rpc {
namespace {

using TenantGroupsTest = SteppedService;

TEST_F(TenantGroupsTest, EachTenantHasItsOwnGroups) {
  AddNode("a");
  for (const std::string tenant : {"tenant: 'blue' ", "tenant: 'default' "}) {
    EXPECT_EQ(Try<v1::CreateVmRequest>(Vm("v", tenant + "needs {groups: 'db'}")), "NO_GROUP");
    EXPECT_EQ(Try<v1::CreateVmRequest>(Vm("v", tenant + "needs {groups: 'blue:db'}")), "NO_GROUP");
    Plan<v1::CreateGroupRequest>(tenant + "name: 'db' rules {kind: APART}");
    EXPECT_TRUE(Create("v", tenant + "needs {groups: 'db'}").has_placement());
    EXPECT_TRUE(Create("w", tenant + "needs {groups: 'db'}").has_no_fit());
    EXPECT_EQ(Read<v1::ListGroupsRequest>(tenant).groups_size(), 1);
  }
  EXPECT_TRUE(Read<v1::ListGroupsRequest>("page_size: 1").more());
  EXPECT_EQ(Read<v1::ListGroupsRequest>("after: 'blue:db'").groups(0).tenant(), "default");
}

TEST_F(TenantGroupsTest, AVmStaysInTheSharedGroupUntilItJoinsTheTenants) {
  AddNode("a");
  Must<v1::CreateGroupRequest>("name: 'db' rules {kind: APART}");
  Create("v", "tenant: 'blue' needs {groups: 'db'}");
  Must<v1::CreateGroupRequest>("tenant: 'blue' name: 'db' rules {kind: APART}");
  Must<v1::PatchVmRequest>("tenant: 'blue' name: 'v' resources {vcpu_milli: 1}");
  EXPECT_EQ(Try<v1::DeleteGroupRequest>("name: 'db'"), "NOT_EMPTY");
  Must<v1::PatchVmRequest>("tenant: 'blue' name: 'v' groups: 'db'");
  EXPECT_EQ(Try<v1::DeleteGroupRequest>("name: 'db'"), "");
  EXPECT_EQ(Try<v1::DeleteGroupRequest>("tenant: 'blue' name: 'db'"), "NOT_EMPTY");
}

TEST_F(TenantGroupsTest, ATenantCannotUseUpTheGroups) {
  for (int i = 0; i < 1000; ++i) {
    Must<v1::CreateGroupRequest>(absl::StrCat("tenant: 'red' name: 'g", i, "' rules {}"));
  }
  EXPECT_EQ(Try<v1::CreateGroupRequest>("tenant: 'red' name: 'g' rules {}"), "CLUSTER_FULL");
  Must<v1::CreateGroupRequest>("tenant: 'blue' name: 'g' rules {}");
  Must<v1::DeleteGroupRequest>("tenant: 'red' name: 'g0'");
  Must<v1::CreateGroupRequest>("tenant: 'red' name: 'g' rules {}");
}

TEST_F(SteppedService, NoTolerationOpensAReservedNode) {
  AddNode("a", "tenants: 'blue'");
  for (const char* vm : {"", "tenant: 'red' node: 'a' needs {tolerations {any_value: true}}"}) {
    EXPECT_EQ(Text(Create("v", vm).no_fit()),
              "nodes: 1 reasons { reason: REASON_RESERVED nodes: 1 }");
  }
  EXPECT_TRUE(Create("v", "tenant: 'blue'").has_placement());
}

class TenantRoleTest : public ServiceCluster {
 protected:
  void SetUp() override {
    Secure();
    Start();
  }

  TlsFiles As(const std::string& tenant) { return WithCertificate(tenant, "tenant:" + tenant); }

  template <class Request>
  auto Ask(const TlsFiles& caller, const std::string& text) {
    return PlacementClient::Create({.endpoints = {ports_[leader_].address()}, .tls = caller})
        .value()
        ->Ask(Parsed<Request>(text));
  }
};

TEST_F(TenantRoleTest, RequestIdsBelongToTheTenantAlsoWhenForwarded) {
  const auto create = [&](size_t replica, const char* tenant, const char* vm, const char* id) {
    v1::CreateVmRequest request = VmNamed(vm, tenant);
    *request.mutable_request_id() = Parsed<v1::RequestId>(absl::StrCat("client_id: 1 ", id));
    return Create(replica, request, As(tenant));
  };
  EXPECT_TRUE(create(leader_, "blue", "a", "sequence: 1").ok());
  EXPECT_TRUE(create(follower(), "red", "b", "sequence: 1").ok());
  EXPECT_TRUE(
      create(leader_, "red", "c", "sequence: 900 answered_through: 899 repeat_seconds: 60").ok());
  EXPECT_TRUE(create(follower(), "blue", "a", "sequence: 1").ok());
  EXPECT_TRUE(create(follower(), "blue", "d", "sequence: 2").ok());
  EXPECT_EQ(FindReason(create(leader_, "blue", "e", "sequence: 2")), "REQUEST_ID_REUSED");
}

TEST_F(TenantRoleTest, ATenantManagesOnlyItsOwnObjects) {
  const TlsFiles caller = As("default");
  for (const std::string tenant : {"tenant: 'default'", "tenant: 'blue'", ""}) {
    SCOPED_TRACE(tenant);
    const auto code =
        tenant == "tenant: 'default'" ? absl::StatusCode::kOk : absl::StatusCode::kPermissionDenied;
    EXPECT_EQ(Ask<v1::CreateGroupRequest>(caller, "name: 'g' rules {} " + tenant).status().code(),
              code);
    EXPECT_EQ(Ask<v1::PatchGroupRequest>(caller, "name: 'g' " + tenant).status().code(), code);
    EXPECT_EQ(Ask<v1::DeleteGroupRequest>(caller, "name: 'g' " + tenant).status().code(), code);
    EXPECT_EQ(Ask<v1::ListGroupsRequest>(caller, tenant).status().code(), code);
    EXPECT_EQ(Ask<v1::ListViolationsRequest>(caller, tenant).status().code(), code);
  }
  EXPECT_TRUE(Ask<v1::GetTenantRequest>(caller, "").ok());
  EXPECT_TRUE(
      absl::IsPermissionDenied(Ask<v1::GetTenantRequest>(caller, "tenant: 'blue'").status()));
  EXPECT_TRUE(absl::IsPermissionDenied(
      Ask<v1::PatchVmRequest>(caller, "name: 'v' tenant: 'blue'").status()));
  EXPECT_TRUE(
      absl::IsPermissionDenied(Ask<v1::PatchTenantRequest>(caller, "tenant: 'default'").status()));
  EXPECT_TRUE(absl::IsPermissionDenied(Ask<v1::GetNodeRequest>(caller, "name: 'n1'").status()));
  EXPECT_EQ(StopAndReadAudit("PatchGroup").size(), 3U);
}

TEST_F(TenantRoleTest, ExplainShowsATenantNoNodes) {
  // The toleration's effect makes the client check the feature level first.
  const std::string request =
      "tenant: 'red' best: 9 page_size: 9 vm {resources {vcpu_milli: 200000 memory_mib: 1} needs "
      "{tolerations {key: 't' effect: NO_SCHEDULE}}}";
  EXPECT_EQ(Ask<v1::ExplainVmRequest>(WithToken(), request).value().nodes_size(), 1);
  v1::ExplainVmResponse response = Ask<v1::ExplainVmRequest>(As("red"), request).value();
  response.clear_applied_index();
  EXPECT_EQ(Text(response),
            "others { nodes: 1 lack_vcpu: 1 reasons { reason: REASON_VCPU nodes: 1 } }");
  ASSERT_TRUE(Ask<v1::PatchTenantRequest>(WithToken(), "tenant: 'red' quota {vcpu_milli: 1}").ok());
  EXPECT_FALSE(Ask<v1::ExplainVmRequest>(As("red"), request).value().has_others());
}

TEST_F(TenantRoleTest, ATenantGetsOnlyItsShareOfWatches) {
  struct Watch {
    grpc::ClientContext context;
    std::unique_ptr<grpc::ClientReader<v1::WatchResponse>> reader;
  };
  std::vector<std::unique_ptr<Watch>> watches;
  const auto open = [&](v1::Placement::Stub& stub, const char* request) {
    Watch& watch = *watches.emplace_back(new Watch);
    watch.reader = stub.Watch(&watch.context, Parsed<v1::WatchRequest>(request));
    v1::WatchResponse first;
    return watch.reader->Read(&first) ? grpc::StatusCode::OK : watch.reader->Finish().error_code();
  };
  const auto red = Stub(leader_, As("red"));
  for (size_t i = 0; i < kMaxWatchesPerTenant; ++i) {
    ASSERT_EQ(open(*red, "tenant: 'red'"), grpc::StatusCode::OK);
  }
  EXPECT_EQ(open(*red, "tenant: 'red'"), grpc::StatusCode::RESOURCE_EXHAUSTED);
  EXPECT_EQ(open(*Stub(leader_, As("blue")), "tenant: 'blue'"), grpc::StatusCode::OK);
  EXPECT_EQ(open(*Stub(leader_, WithToken()), "tenant: 'red'"), grpc::StatusCode::OK);
}

}  // namespace
}  // namespace blixard::rpc
