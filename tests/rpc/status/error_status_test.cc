#include "rpc/status/error_status.h"

#include <gtest/gtest.h>

namespace blixard::rpc {
namespace {

TEST(ErrorStatusTest, CodesAndMessagesSurviveBothWays) {
  for (int code = 0; code <= 16; ++code) {
    const absl::Status status(static_cast<absl::StatusCode>(code), code == 0 ? "" : "why");
    EXPECT_EQ(FromGrpcStatus(ToGrpcStatus(status)), status) << code;
  }
}

TEST(ErrorStatusTest, NotLeaderTravelsInTheDetails) {
  v1::NotLeader not_leader;
  not_leader.set_leader_id(3);
  not_leader.set_leader_address("127.0.0.1:7003");
  const grpc::Status status = NotLeaderStatus(not_leader);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::FAILED_PRECONDITION);
  v1::ErrorStatus details;
  ASSERT_TRUE(details.ParseFromString(status.error_details()));
  EXPECT_EQ(details.details_size(), 1) << "released programs read the first and only one";
  const std::optional<v1::NotLeader> found = FindNotLeader(status);
  ASSERT_TRUE(found.has_value());
  EXPECT_EQ(found->leader_id(), 3u);
  EXPECT_EQ(found->leader_address(), "127.0.0.1:7003");
}

TEST(ErrorStatusTest, OtherStatusesNameNoLeader) {
  v1::NotLeader not_leader;
  const std::string details = NotLeaderStatus(not_leader).error_details();
  for (const grpc::Status& status : {
           grpc::Status::OK,
           grpc::Status(grpc::StatusCode::FAILED_PRECONDITION, "node is not empty"),
           grpc::Status(grpc::StatusCode::FAILED_PRECONDITION, "garbage", "\xff\xff\xff"),
           grpc::Status(grpc::StatusCode::UNAVAILABLE, "another code", details),
       }) {
    EXPECT_FALSE(FindNotLeader(status).has_value()) << status.error_message();
  }
  EXPECT_TRUE(FindNotLeader({grpc::StatusCode::FAILED_PRECONDITION, "", details}).has_value());
}

// Numbers and names as googleapis has them, so that everybody's helpers read them.
TEST(ErrorStatusTest, ReasonAndDelayAreThoseOfGoogleRpc) {
  const grpc::Status status = BusyStatus("later", absl::Milliseconds(1500));
  EXPECT_EQ(status.error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED);
  EXPECT_EQ(FindReason(status), "BUSY");
  EXPECT_EQ(FindRetryDelay(status), absl::Milliseconds(1500));
  const std::string& bytes = status.error_details();
  EXPECT_NE(bytes.find("type.googleapis.com/google.rpc.ErrorInfo"), std::string::npos);
  const std::string reason(
      "\x0a\x04"
      "BUSY"
      "\x12\x0a"
      "blixard.v1");
  EXPECT_NE(bytes.find(reason), std::string::npos);
  EXPECT_NE(bytes.find("type.googleapis.com/google.rpc.RetryInfo"), std::string::npos);
  EXPECT_EQ(FindReason(grpc::Status::OK), "");
  EXPECT_EQ(FindRetryDelay({grpc::StatusCode::RESOURCE_EXHAUSTED, "", "garbage"}),
            absl::ZeroDuration());
}

}  // namespace
}  // namespace blixard::rpc
