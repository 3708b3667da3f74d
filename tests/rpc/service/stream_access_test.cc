// Credentials are checked for as long as a stream is open, and rejections are audited.
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <functional>
#include <string>

#include "rpc/net/deadline.h"
#include "tests/rpc/service/service_cluster.h"

namespace blixard::rpc {
namespace {

using grpc::StatusCode;

class StreamAccessTest : public ServiceCluster {
 protected:
  void SetUp() override {
    Secure();
    Start();
  }

  // Opens a Watch and a PlaceVms stream, calls `revoke`, and expects both to end with `want`.
  // Returns false if they could not be opened.
  [[nodiscard]] bool ExpectStreamsEnd(const TlsFiles& tls, const std::function<void()>& revoke,
                                      StatusCode want) {
    const auto stub = Stub(leader_, tls);
    grpc::ClientContext watch_context, place_context;
    watch_context.set_deadline(DeadlineIn(std::chrono::seconds(40)));
    place_context.set_deadline(DeadlineIn(std::chrono::seconds(40)));
    const auto watch = stub->Watch(&watch_context, {});
    const auto place = stub->PlaceVms(&place_context);
    v1::WatchResponse change;
    v1::PlaceVmsResponse placed;
    if (!watch->Read(&change) || !place->Write(BatchNamed("a")) || !place->Read(&placed)) {
      return false;
    }
    revoke();
    while (watch->Read(&change)) {
    }
    EXPECT_EQ(watch->Finish().error_code(), want);
    EXPECT_EQ(place->Finish().error_code(), want);
    return true;
  }
};

TEST_F(StreamAccessTest, RemovedTokenEndsOpenStreams) {
  EXPECT_TRUE(
      ExpectStreamsEnd(WithToken(), [this] { SetTokenRole(""); }, StatusCode::UNAUTHENTICATED));
}

TEST_F(StreamAccessTest, TokenRestrictedToATenantEndsOpenStreams) {
  EXPECT_TRUE(ExpectStreamsEnd(
      WithToken(), [this] { SetTokenRole("tenant:red"); }, StatusCode::PERMISSION_DENIED));
}

TEST_F(StreamAccessTest, ExpiredCertificateEndsOpenStreamsSoThatTheClientReconnects) {
  constexpr StatusCode kWant = StatusCode::UNAVAILABLE;
  // On a busy machine, the first certificate can expire before the streams are open.
  EXPECT_TRUE(ExpectStreamsEnd(
                  WithCertificate("brief", "operator", 5), [] {}, kWant) ||
              ExpectStreamsEnd(WithCertificate("longer", "operator", 20), [] {}, kWant));
}

TEST_F(StreamAccessTest, EachRejectionLeavesOneShortAuditRecord) {
  const std::string huge(1'000'000, 'x');
  const v1::CreateVmRequest request = VmNamed(huge, huge);
  EXPECT_EQ(Create(leader_, request, {.authority = WithToken().authority}).error_code(),
            StatusCode::UNAUTHENTICATED);
  EXPECT_EQ(Create(leader_, request, WithCertificate("reader", "viewer")).error_code(),
            StatusCode::PERMISSION_DENIED);
  EXPECT_EQ(Create(leader_, request, WithCertificate("ci", "tenant:red")).error_code(),
            StatusCode::PERMISSION_DENIED);
  EXPECT_EQ(Create(leader_, request, WithToken()).error_code(), StatusCode::INVALID_ARGUMENT);
  const auto records = StopAndReadAudit("CreateVm");
  ASSERT_EQ(records.size(), 4u);
  EXPECT_EQ(records[1].caller(), "reader");
  EXPECT_EQ(records[1].outcome(), "PERMISSION_DENIED");
  EXPECT_LT(std::filesystem::file_size(options_.audit_log), 5000u);
}

}  // namespace
}  // namespace blixard::rpc
