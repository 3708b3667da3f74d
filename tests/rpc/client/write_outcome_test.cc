// Clients claim that nothing was done only when that is certain.
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "rpc/client/field_levels.h"
#include "rpc/client/membership_client.h"
#include "rpc/client/placement_client.h"
#include "rpc/daemon/reserved_port.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/proto/membership.grpc.pb.h"
#include "rpc/proto/placement.grpc.pb.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {
namespace {

using ::testing::HasSubstr;
using Handler = std::function<grpc::Status(grpc::ServerContext&)>;

constexpr absl::Duration kShort = absl::Milliseconds(300);
constexpr absl::Duration kLong = absl::Seconds(60);

class FakeReplica : public v1::Placement::Service, public v1::Membership::Service {
 public:
  explicit FakeReplica(Handler handler) : handler_(std::move(handler)) {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port_);
    builder.RegisterService(static_cast<v1::Placement::Service*>(this));
    builder.RegisterService(static_cast<v1::Membership::Service*>(this));
    server_ = builder.BuildAndStart();
  }

  std::string address() const { return absl::StrCat("127.0.0.1:", port_); }
  int calls() const { return calls_; }

  grpc::Status GetFeatureLevel(grpc::ServerContext*, const v1::GetFeatureLevelRequest*,
                               v1::GetFeatureLevelResponse* response) override {
    response->set_feature_level(kOldestClusterLevel);
    return grpc::Status::OK;
  }
  grpc::Status CreateVm(grpc::ServerContext* context, const v1::CreateVmRequest*,
                        v1::CreateVmResponse*) override {
    return Handle(*context);
  }
  grpc::Status PlaceVms(
      grpc::ServerContext* context,
      grpc::ServerReaderWriter<v1::PlaceVmsResponse, v1::PlaceVmsRequest>*) override {
    return Handle(*context);
  }
  grpc::Status RemoveMember(grpc::ServerContext* context, const v1::RemoveMemberRequest*,
                            v1::ChangeMembersResponse*) override {
    return Handle(*context);
  }

 private:
  grpc::Status Handle(grpc::ServerContext& context) {
    EXPECT_EQ(context.client_metadata().count(kNoForwardHeader), 1u);
    ++calls_;
    return handler_(context);
  }

  const Handler handler_;
  std::atomic<int> calls_ = 0;
  int port_ = 0;
  std::unique_ptr<grpc::Server> server_;
};

enum class Method { kCreateVm, kPlaceVms, kRemoveMember };

class WriteOutcomeTest : public ::testing::TestWithParam<Method> {
 protected:
  static absl::Status Write(const std::vector<std::string>& endpoints, absl::Duration timeout) {
    if (GetParam() == Method::kRemoveMember) return MembershipClient(endpoints, timeout).Remove(9);
    const auto client =
        PlacementClient::Create({.endpoints = endpoints, .call_timeout = timeout}).value();
    if (GetParam() == Method::kCreateVm) return client->Ask(v1::CreateVmRequest()).status();
    return client->Ask(v1::PlaceVmsRequest()).status();
  }

  // The error of a write that reached `handler`, however slow the machine is.
  static std::string TimeOutAt(const Handler& handler) {
    for (absl::Duration timeout = kShort;; timeout *= 2) {
      FakeReplica replica(handler);
      const absl::Status status = Write({replica.address()}, timeout);
      if (replica.calls() > 0) return status.ToString();
    }
  }

  const ReservedPort closed_ = ReservedPort::Take().value();
};

TEST_P(WriteOutcomeTest, UnansweredWriteIsUnknown) {
  const auto hang = [](grpc::ServerContext& context) {
    while (!context.IsCancelled()) absl::SleepFor(absl::Milliseconds(5));
    return grpc::Status::CANCELLED;
  };
  EXPECT_THAT(TimeOutAt(hang), HasSubstr("the outcome is unknown"));
}

TEST_P(WriteOutcomeTest, ResourceExhaustedWithoutReasonIsUnknown) {
  const auto exhaust = [](grpc::ServerContext&) {
    return grpc::Status(grpc::StatusCode::RESOURCE_EXHAUSTED, "message larger than max");
  };
  EXPECT_THAT(TimeOutAt(exhaust), HasSubstr("the outcome is unknown"));
}

TEST_P(WriteOutcomeTest, NothingIsDoneWithoutConnection) {
  const TcpSocket silent = TcpSocket::Listen("127.0.0.1:0").value();
  EXPECT_THAT(Write({closed_.address(), silent.LocalAddress()}, kShort).ToString(),
              HasSubstr("nothing was done"));
}

TEST_P(WriteOutcomeTest, UnreachableEndpointDoesNotTurnErrorIntoSuccess) {
  FakeReplica replica(
      [](grpc::ServerContext&) { return grpc::Status(grpc::StatusCode::NOT_FOUND, "missing"); });
  EXPECT_EQ(Write({closed_.address(), replica.address()}, kLong), absl::NotFoundError("missing"));
}

TEST_P(WriteOutcomeTest, DenialDoesNotHideEarlierAttempt) {
  std::atomic<int> calls = 0;
  FakeReplica replica([&](grpc::ServerContext&) {
    return grpc::Status(calls++ == 0 ? grpc::UNAVAILABLE : grpc::UNAUTHENTICATED, "failed");
  });
  EXPECT_EQ(Write({replica.address()}, kLong).message(),
            "failed; the outcome of an earlier attempt is unknown");
  EXPECT_EQ(Write({replica.address()}, kLong).message(), "failed");
}

INSTANTIATE_TEST_SUITE_P(Clients, WriteOutcomeTest,
                         ::testing::Values(Method::kCreateVm, Method::kPlaceVms,
                                           Method::kRemoveMember));

}  // namespace
}  // namespace blixard::rpc
