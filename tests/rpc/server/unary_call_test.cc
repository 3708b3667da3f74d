// Unary calls that are held, and whose handler runs again (CallHooks::hold_limit).
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <thread>

#include "rpc/daemon/reserved_port.h"
#include "rpc/net/channel.h"
#include "rpc/net/deadline.h"
#include "rpc/proto/placement.grpc.pb.h"
#include "rpc/server/grpc_server.h"
#include "rpc/server/service_methods.h"

namespace blixard::rpc {
namespace {

class HeldCallTest : public ::testing::Test {
 protected:
  void Start(std::chrono::nanoseconds limit) {
    ServiceMethods methods("blixard.v1.Placement");
    methods.Add("ListVms", *this, &HeldCallTest::ListVms, "held_call_test_messages");
    const auto hold_limit = [limit](const CallContext&, const grpc::Status& status) {
      return status.error_code() == grpc::StatusCode::UNAVAILABLE ? limit : limit.zero();
    };
    server_ = GrpcServer::Start({.listen = port_.address(),
                                 .port = TcpSocket::Port::kShared,
                                 .hooks = {.hold_limit = hold_limit}},
                                {methods})
                  .value();
  }

  // Fails as many times as the page token says.
  void ListVms(ServerCall& call, const v1::ListVmsRequest& request, v1::ListVmsResponse& response) {
    response.add_vms();
    if (runs_++ < request.page_token()) return call.Finish({failure_, "refused"});
    if (!hangs_) return call.Finish(grpc::Status::OK);
    hanging_.set_value(&call);
  }

  grpc::StatusCode Send(uint64_t failures) {
    v1::ListVmsRequest request;
    request.set_page_token(failures);
    return stub_->ListVms(&context_, request, &response_).error_code();
  }

  static constexpr uint64_t kAlways = 1'000'000;
  std::atomic<uint64_t> runs_{0};
  grpc::StatusCode failure_ = grpc::StatusCode::UNAVAILABLE;
  bool hangs_ = false;
  std::promise<ServerCall*> hanging_;
  const ReservedPort port_ = ReservedPort::Take().value();
  const std::unique_ptr<v1::Placement::Stub> stub_ =
      v1::Placement::NewStub(MakeChannel(port_.address(), Proxy::kNever));
  grpc::ClientContext context_;
  v1::ListVmsResponse response_;
  std::unique_ptr<GrpcServer> server_;
};

TEST_F(HeldCallTest, ClientSeesOnlyTheRunThatSucceeds) {
  Start(std::chrono::hours(1));
  EXPECT_EQ(Send(3), grpc::StatusCode::OK);
  EXPECT_EQ(runs_, 4u);
  EXPECT_EQ(response_.vms_size(), 1);
}

TEST_F(HeldCallTest, OtherErrorsAreNotHeld) {
  failure_ = grpc::StatusCode::ABORTED;
  Start(std::chrono::hours(1));
  EXPECT_EQ(Send(1), grpc::StatusCode::ABORTED);
  EXPECT_EQ(runs_, 1u);
}

TEST_F(HeldCallTest, ClientGetsTheErrorAtTheLimit) {
  Start(std::chrono::milliseconds(50));
  EXPECT_EQ(Send(kAlways), grpc::StatusCode::UNAVAILABLE);
  EXPECT_GE(runs_, 2u);
  EXPECT_LE(runs_, 6u);
}

TEST_F(HeldCallTest, ClientGetsTheErrorBeforeItsDeadline) {
  Start(std::chrono::hours(1));
  context_.set_deadline(DeadlineIn(std::chrono::seconds(4)));
  EXPECT_EQ(Send(kAlways), grpc::StatusCode::UNAVAILABLE);
}

TEST_F(HeldCallTest, LaterRunIsNotStartedAgainWhileItIsInFlight) {
  hangs_ = true;
  Start(std::chrono::hours(1));
  auto code = std::async(std::launch::async, [this] { return Send(1); });
  ServerCall* const call = hanging_.get_future().get();
  EXPECT_EQ(code.wait_for(std::chrono::milliseconds(100)), std::future_status::timeout);
  call->Finish(grpc::Status::OK);
  EXPECT_EQ(code.get(), grpc::StatusCode::OK);
  EXPECT_EQ(runs_, 2u);
}

// The server stops only when all its calls have been released.
TEST_F(HeldCallTest, CancelledCallIsReleased) {
  Start(std::chrono::hours(1));
  auto code = std::async(std::launch::async, [this] { return Send(kAlways); });
  while (runs_ < 2) std::this_thread::sleep_for(std::chrono::milliseconds(1));
  context_.TryCancel();
  EXPECT_EQ(code.get(), grpc::StatusCode::CANCELLED);
  server_->Stop(std::chrono::hours(1));
}

}  // namespace
}  // namespace blixard::rpc
