#include "rpc/service/access.h"

#include <gmock/gmock.h>
#include <google/protobuf/descriptor.h>
#include <gtest/gtest.h>

#include <fstream>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "rpc/proto/backup.pb.h"
#include "rpc/proto/cluster.pb.h"
#include "rpc/proto/membership.pb.h"
#include "rpc/proto/peer.pb.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/service/access_tokens.h"
#include "tests/raft/storage/volatile_directory.h"

namespace blixard::rpc {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

// Of every service that we have.
std::set<std::string> AllMethods() {
  std::set<std::string> paths;
  for (const google::protobuf::FileDescriptor* file :
       {v1::SaveBackupRequest::descriptor()->file(), v1::GetStatusRequest::descriptor()->file(),
        v1::ListMembersRequest::descriptor()->file(), v1::PeerFrame::descriptor()->file(),
        v1::GetVmRequest::descriptor()->file()}) {
    for (int i = 0; i < file->service_count(); ++i) {
      const google::protobuf::ServiceDescriptor& service = *file->service(i);
      for (int j = 0; j < service.method_count(); ++j) {
        paths.insert(absl::StrCat("/", service.full_name(), "/", service.method(j)->name()));
      }
    }
  }
  return paths;
}

// A method whose name says that it reads. Backup.Save gives away everything at once.
bool Reads(const std::string& path) {
  const std::string name = path.substr(path.rfind('/') + 1);
  for (const char* word : {"Get", "List", "Explain", "Try", "Count", "Watch"}) {
    if (name.rfind(word, 0) == 0) return true;
  }
  return false;
}

bool IsForTenants(const std::string& path) {
  const std::set<std::string> others = {"Watch",      "CreateGroup",    "DeleteGroup",
                                        "PatchGroup", "ListGroups",     "ListViolations",
                                        "GetTenant",  "GetFeatureLevel"};
  return others.contains(path.substr(path.rfind('/') + 1)) ||
         (path.find("Vm") != std::string::npos && path.find("Placement") != std::string::npos);
}

TEST(AccessTest, EveryMethodIsForSomebodyAndForNobodyElse) {
  const std::set<std::string> paths = AllMethods();
  ASSERT_GE(paths.size(), 26u);
  for (const std::string& path : paths) {
    SCOPED_TRACE(path);
    const bool is_for_replicas = path == "/blixard.v1.PeerTransport/Exchange";
    EXPECT_FALSE(MayCall(Role::kNone, path));
    EXPECT_EQ(MayCall(Role::kTenant, path), IsForTenants(path));
    EXPECT_EQ(MayCall(Role::kViewer, path), Reads(path));
    EXPECT_EQ(MayCall(Role::kOperator, path), !is_for_replicas);
    EXPECT_EQ(MayCall(Role::kReplica, path), Reads(path) || is_for_replicas);
  }
}

TEST(AccessTest, OnlyReplicasForwardBatches) {
  for (const Role role :
       {Role::kNone, Role::kNode, Role::kTenant, Role::kViewer, Role::kOperator, Role::kReplica})
    EXPECT_EQ(MayCall(role, "/blixard.v1.PeerForwarding/ForwardCalls"), role == Role::kReplica);
}

TEST(AccessTest, OnlyReplicasRelayHeartbeats) {
  for (const Role role :
       {Role::kNone, Role::kNode, Role::kTenant, Role::kViewer, Role::kOperator, Role::kReplica})
    EXPECT_EQ(MayCall(role, "/blixard.v1.PeerHeartbeats/Relay"), role == Role::kReplica);
}

std::string TenantOf(std::vector<std::string> uris) {
  return std::string(Access("").Identify(ShownCertificate{.uris = std::move(uris)}, "")->tenant);
}

TEST(AccessTest, ATenantsNameStandsBehindThePrefix) {
  EXPECT_EQ(TenantOf({"https://example.com", "blixard:tenant:blue"}), "blue");
  EXPECT_EQ(TenantOf({"blixard:tenant:blue", "blixard:tenant:"}), "blue")
      << "a name that is missing opens nothing";
  EXPECT_EQ(TenantOf({"blixard:tenant:blue", "blixard:operator"}), "");
  EXPECT_EQ(TenantOf({}), "");
}

TEST(AccessTest, WhoLacksARoleIsToldWhich) {
  const auto check = [](const char* path, std::vector<std::string> uris) {
    return Access("").Check(path, {.uris = std::move(uris)}, "");
  };
  EXPECT_TRUE(check("/blixard.v1.Placement/ListNodes", {"blixard:viewer"}).ok());
  const grpc::Status denied = check("/blixard.v1.Placement/RemoveNode", {"blixard:viewer"});
  EXPECT_EQ(denied.error_code(), grpc::StatusCode::PERMISSION_DENIED);
  EXPECT_EQ(denied.error_message(),
            "/blixard.v1.Placement/RemoveNode requires the role operator; the caller has the role "
            "viewer");
  EXPECT_FALSE(check("/blixard.v1.Placement/ListNodes", {"blixard:replica"}).ok())
      << "no name makes a replica";
}

TEST(AccessTest, ATokenStandsForItsRole) {
  const VolatileDirectory directory;
  const std::string path = directory.path() + "/tokens";
  std::ofstream(path) << "# SHA-256 of \"test-token\"\n"
                      << "4c5dc9b7708905f77f5e5d16316b5dfb425e68cb326dcd55a860e90a7707031e "
                         "tenant:blue ci # for tests\n";
  auto tokens = AccessTokens::Open(path);
  ASSERT_TRUE(tokens.ok()) << tokens.status();
  const Access access("", *std::move(tokens));
  const ShownCertificate nobody;
  const absl::StatusOr<CallerView> known = access.Identify(nobody, "Bearer test-token");
  ASSERT_TRUE(known.ok()) << known.status();
  EXPECT_EQ(known->role, Role::kTenant);
  EXPECT_EQ(known->tenant, "blue");
  EXPECT_EQ(known->name, "ci");
  for (const char* other : {"Bearer test-token2", "Bearer ", "test-token", "Basic test-token"}) {
    EXPECT_EQ(
        access.Identify(ShownCertificate{.uris = {"blixard:operator"}}, other).status().code(),
        absl::StatusCode::kUnauthenticated)
        << other;
  }
  EXPECT_EQ(access.Identify(nobody, "")->role, Role::kNone);
  for (const char* spelling : {"bearer test-token", "BEARER  test-token"}) {
    EXPECT_TRUE(access.Identify(nobody, spelling).ok()) << spelling;
  }
}

TEST(AccessTest, ExpiredCertificateIsUnauthenticated) {
  const auto check = [](absl::Duration remaining) {
    const ShownCertificate certificate = {.uris = {"blixard:viewer"},
                                          .expires_at = absl::Now() + remaining};
    return Access("").Check("/blixard.v1.Placement/Watch", certificate, "").error_code();
  };
  EXPECT_EQ(check(absl::Hours(1)), grpc::StatusCode::OK);
  EXPECT_EQ(check(-absl::Seconds(1)), grpc::StatusCode::UNAUTHENTICATED);
}

TEST(AccessTest, ErrorsTruncateRequestText) {
  const std::string text(100'000, '\xff');
  EXPECT_LT(CheckTenant("blue", text).error_message().size(), 1000u);
  EXPECT_LT(Access("").Check(text, {}, "").error_message().size(), 1000u);
}

TEST(AccessTest, AWrongLineOfTokensIsNamedAndNotRepeated) {
  const VolatileDirectory directory;
  const std::string path = directory.path() + "/tokens";
  const std::string hash(64, 'a');
  for (const auto& [text, error] : std::vector<std::pair<std::string, std::string>>{
           {"secret operator anna", "line 1: want the SHA-256 of a token"},
           {"\n" + hash + " replica anna", "line 2: want the SHA-256"},
           {hash + " operator", "got 2 fields"},
           {hash + " operator a\n" + hash + " viewer b", "line 2: duplicate token"}}) {
    std::ofstream(path) << text;
    const absl::Status status = AccessTokens::Open(path).status();
    EXPECT_THAT(status.ToString(), AllOf(HasSubstr(error), Not(HasSubstr("secret"))));
  }
  EXPECT_EQ(AccessTokens::Open("/no/such").status().code(), absl::StatusCode::kInvalidArgument);
}

TEST(AccessTest, ATenantsCallerNamesNoOther) {
  EXPECT_TRUE(CheckTenant("", "blue").ok());
  EXPECT_TRUE(CheckTenant("blue", "blue").ok());
  EXPECT_TRUE(CheckTenant("default", "").ok());
  EXPECT_EQ(CheckTenant("blue", "").error_message(),
            "the caller is restricted to tenant \"blue\" and cannot access tenant \"default\"");
  EXPECT_EQ(CheckTenant("blue", "red").error_code(), grpc::StatusCode::PERMISSION_DENIED);
  EXPECT_TRUE(CheckTenant("", std::nullopt).ok());
  for (const char* tenant : {"blue", "all", "default"}) {
    EXPECT_FALSE(CheckTenant(tenant, std::nullopt).ok()) << "those of all tenants";
  }
}

TEST(AccessTest, WhatIsNotInTheTableIsForNobody) {
  for (const char* path : {"", "/blixard.v1.Placement/New", "/blixard.v1.Placement/GetVm/"}) {
    for (const Role role :
         {Role::kNone, Role::kTenant, Role::kViewer, Role::kOperator, Role::kReplica}) {
      EXPECT_FALSE(MayCall(role, path)) << path;
    }
  }
  EXPECT_TRUE(MayCall(Role::kNone, "/grpc.health.v1.Health/Check"));
}

}  // namespace
}  // namespace blixard::rpc
