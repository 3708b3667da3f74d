// Cases after gRPC's interop-test-descriptions.md, with gRPC's client against both servers.
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "rpc/net/channel.h"
#include "rpc/net/deadline.h"
#include "tests/rpc/conformance/interop.grpc.pb.h"
#include "tests/rpc/conformance/interop_server.h"

namespace blixard::rpc {
namespace {

using grpc::StatusCode;

class InteropTest : public ::testing::TestWithParam<ServerKind> {
 protected:
  grpc::Status Unary(grpc_compression_algorithm compression = GRPC_COMPRESS_NONE) {
    grpc::ClientContext context;
    context.set_compression_algorithm(compression);
    return stub_->Unary(&context, request_, &response_);
  }

  const std::unique_ptr<InteropServer> server_ = InteropServer::Start(GetParam());
  const std::unique_ptr<interop::Interop::Stub> stub_ =
      interop::Interop::NewStub(MakeChannel(server_->address(), Proxy::kNever, {}));
  grpc::ClientContext context_;
  interop::Request request_;
  interop::Response response_;
};

TEST_P(InteropTest, EmptyUnary) { EXPECT_TRUE(Unary().ok()); }

TEST_P(InteropTest, LargeUnaryWithEachCompression) {
  request_.set_payload(std::string(271'828, 'a'));
  for (const auto compression : {GRPC_COMPRESS_NONE, GRPC_COMPRESS_GZIP, GRPC_COMPRESS_DEFLATE}) {
    ASSERT_TRUE(Unary(compression).ok());
    EXPECT_EQ(response_.payload(), request_.payload());
  }
}

TEST_P(InteropTest, OversizedRequestFailsOnlyItsCall) {
  request_.set_payload(std::string(5 << 20, 'a'));
  EXPECT_EQ(Unary().error_code(), StatusCode::RESOURCE_EXHAUSTED);
  request_.Clear();
  EXPECT_TRUE(Unary().ok());
}

TEST_P(InteropTest, ConcurrentLargeUnary) {
  request_.set_payload(std::string(271'828, 'a'));
  std::vector<std::jthread> callers;
  for (int i = 0; i < 50; ++i) {
    callers.emplace_back([this] {
      grpc::ClientContext context;
      interop::Response response;
      EXPECT_TRUE(stub_->Unary(&context, request_, &response).ok());
      EXPECT_EQ(response.payload(), request_.payload());
    });
  }
}

TEST_P(InteropTest, ClientStreamingMixesCompressedAndPlainMessages) {
  context_.set_compression_algorithm(GRPC_COMPRESS_GZIP);
  const auto stream = stub_->StreamIn(&context_, &response_);
  request_.set_payload(std::string(30'000, 'a'));
  ASSERT_TRUE(stream->Write(request_));
  ASSERT_TRUE(stream->Write(request_, grpc::WriteOptions().set_no_compression()));
  stream->WritesDone();
  ASSERT_TRUE(stream->Finish().ok());
  EXPECT_EQ(response_.payload().size(), 60'000u);
}

TEST_P(InteropTest, ServerStreamingDeliversAllResponsesBeforeAnError) {
  request_.set_padding(100'000);
  request_.set_responses(100);
  request_.set_code(StatusCode::ABORTED);
  const auto stream = stub_->StreamOut(&context_, request_);
  size_t bytes = 0;
  while (stream->Read(&response_)) bytes += response_.payload().size();
  EXPECT_EQ(bytes, 10'000'000u);
  EXPECT_EQ(stream->Finish().error_code(), StatusCode::ABORTED);
}

TEST_P(InteropTest, PingPong) {
  const auto stream = stub_->Duplex(&context_);
  for (const size_t size : {30'000, 0, 8, 1'500'000, 2}) {
    request_.set_payload(std::string(size, 'a'));
    ASSERT_TRUE(stream->Write(request_) && stream->Read(&response_));
    EXPECT_EQ(response_.payload().size(), size);
  }
  stream->WritesDone();
  EXPECT_TRUE(stream->Finish().ok());
}

TEST_P(InteropTest, EmptyStream) {
  const auto stream = stub_->Duplex(&context_);
  stream->WritesDone();
  EXPECT_FALSE(stream->Read(&response_));
  EXPECT_TRUE(stream->Finish().ok());
}

TEST_P(InteropTest, CustomMetadataReachesTheHandler) {
  context_.AddMetadata("x-echo", "a value ");
  context_.AddMetadata("x-other-bin", std::string("\0\xFF", 2));
  ASSERT_TRUE(stub_->Unary(&context_, request_, &response_).ok());
  EXPECT_EQ(response_.payload(), "a value ");
}

TEST_P(InteropTest, EveryStatusCodeArrivesWithMessageAndDetails) {
  request_.set_message("\t100 % größe\r\n\U0001F680 ");
  request_.set_details(std::string("\0\xFF", 2));
  for (int code = StatusCode::CANCELLED; code <= StatusCode::UNAUTHENTICATED; ++code) {
    request_.set_code(code);
    const grpc::Status status = Unary();
    EXPECT_EQ(status.error_code(), code);
    EXPECT_EQ(status.error_message(), request_.message());
    EXPECT_EQ(status.error_details(), request_.details());
  }
}

TEST_P(InteropTest, CancelAfterBeginEndsTheHandler) {
  const auto stream = stub_->Duplex(&context_);
  ASSERT_TRUE(server_->AwaitOpenStreams(1));
  context_.TryCancel();
  EXPECT_EQ(stream->Finish().error_code(), StatusCode::CANCELLED);
  EXPECT_TRUE(server_->AwaitOpenStreams(0));
}

TEST_P(InteropTest, CancelAfterFirstResponseEndsTheHandler) {
  const auto stream = stub_->Duplex(&context_);
  ASSERT_TRUE(stream->Write(request_) && stream->Read(&response_));
  context_.TryCancel();
  EXPECT_EQ(stream->Finish().error_code(), StatusCode::CANCELLED);
  EXPECT_TRUE(server_->AwaitOpenStreams(0));
}

TEST_P(InteropTest, TimeoutOnSleepingServer) {
  context_.set_deadline(DeadlineIn(std::chrono::milliseconds(50)));
  EXPECT_EQ(stub_->Duplex(&context_)->Finish().error_code(), StatusCode::DEADLINE_EXCEEDED);
}

// Intended difference: we shorten the message, so that the client still sees the real code.
TEST_P(InteropTest, DifferenceInOversizedStatus) {
  request_.set_code(StatusCode::NOT_FOUND);
  for (const size_t size : {20'000, 70'000}) {
    request_.set_message(std::string(size, '%'));
    request_.set_details(request_.message());
    EXPECT_EQ(Unary().error_code() == StatusCode::NOT_FOUND, GetParam() == ServerKind::kOurs);
  }
}

// Intended difference: we limit the memory of the parsed request as well as its wire size.
TEST_P(InteropTest, DifferenceInRequestWithTooManyFields) {
  for (int i = 0; i < 250'000; ++i) request_.add_children();
  EXPECT_EQ(Unary().error_code(),
            GetParam() == ServerKind::kOurs ? StatusCode::RESOURCE_EXHAUSTED : StatusCode::OK);
}

INSTANTIATE_TEST_SUITE_P(Ours, InteropTest, ::testing::Values(ServerKind::kOurs));
INSTANTIATE_TEST_SUITE_P(Grpc, InteropTest, ::testing::Values(ServerKind::kGrpc));

}  // namespace
}  // namespace blixard::rpc
