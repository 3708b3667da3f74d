#include "rpc/server/request_head.h"

#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>
#include <utility>

namespace blixard::rpc {
namespace {

TEST(RequestHeadTest, KeepsWhatServicesMayAskFor) {
  RequestHead head;
  head.Add(":method", "POST");
  head.Add(":path", "/blixard.v1.Placement/GetVm");
  head.Add("content-type", "application/grpc+proto");
  head.Add("grpc-encoding", "gzip");
  head.Add("te", "trailers");
  head.Add("authorization", "Bearer token");
  head.Add("empty", "");
  head.Add("blixard-address", "10.0.0.1:7000");
  EXPECT_TRUE(head.is_post() && head.is_grpc() && !head.is_too_long());
  EXPECT_EQ(head.path(), "/blixard.v1.Placement/GetVm");
  EXPECT_EQ(head.encoding(), MessageEncoding::kGzip);
  EXPECT_EQ(head.Find("authorization"), "Bearer token");
  EXPECT_EQ(head.Find("empty"), "");
  EXPECT_EQ(head.Find("blixard-address"), "10.0.0.1:7000");
  for (const char* none : {"te", "grpc-encoding", "Bearer token", "auth", ""}) {
    EXPECT_EQ(head.Find(none), "") << none;
  }
  head.Clear();
  EXPECT_FALSE(head.is_post() || head.is_grpc());
  EXPECT_EQ(head.Find("authorization"), "");
}

TEST(RequestHeadTest, OnlyProtobufOverGrpcIsKnown) {
  for (const auto& [type, is_known] : {std::pair("application/grpc", true),
                                       {"application/grpc+proto", true},
                                       {"application/grpc;charset=utf-8", true},
                                       {"application/grpc+json", false},
                                       {"application/grpc-web", false},
                                       {"application/json", false},
                                       {"", false}}) {
    RequestHead head;
    head.Add("content-type", type);
    EXPECT_EQ(head.is_grpc(), is_known) << type;
  }
}

TEST(RequestHeadTest, HasALargestSize) {
  RequestHead head;
  head.Add("some", std::string(RequestHead::kMaxBytes - 36, 'x'));
  EXPECT_FALSE(head.is_too_long());
  head.Add("other", "");
  EXPECT_TRUE(head.is_too_long());
}

TEST(RequestHeadTest, ParsesTimeouts) {
  using namespace std::chrono_literals;
  const std::pair<const char*, std::optional<std::chrono::nanoseconds>> cases[] = {
      {"2H", 2h},
      {"2M", 2min},
      {"2S", 2s},
      {"2m", 2ms},
      {"2u", 2us},
      {"0n", 0ns},
      {"99999999H", std::chrono::years(100)},
      {"", {}},
      {"S", {}},
      {"2", {}},
      {"2s", {}},
      {"-2S", {}},
      {"1.5S", {}}};
  for (const auto& [text, want] : cases) {
    RequestHead head;
    head.Add("grpc-timeout", text);
    EXPECT_EQ(head.timeout(), want) << text;
    EXPECT_EQ(head.has_invalid_timeout(), !want.has_value()) << text;
  }
}

}  // namespace
}  // namespace blixard::rpc
