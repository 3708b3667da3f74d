#include "rpc/transport/link_error.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>

namespace blixard::rpc {
namespace {

constexpr std::chrono::steady_clock::time_point kStart;

TEST(LinkErrorTest, LogsEachErrorOnceAMinute) {
  LinkError error;
  EXPECT_TRUE(error.Set("refused", kStart));
  EXPECT_TRUE(error.Set("TLS", kStart));
  EXPECT_FALSE(error.Set("refused", kStart));
  EXPECT_EQ(error.text(), "refused");
  EXPECT_TRUE(error.Set("refused", kStart + std::chrono::minutes(1)));
}

TEST(LinkErrorTest, LimitsDistinctErrors) {
  LinkError error;
  for (size_t i = 0; i < 10; ++i) {
    EXPECT_EQ(error.Set(std::to_string(i), kStart), i < LinkError::kMaxLogsPerMinute);
  }
}

TEST(LinkErrorTest, SanitizesText) {
  LinkError error;
  error.Set("\n" + std::string(10'000, '\xff'), kStart);
  EXPECT_EQ(error.text(), std::string(LinkError::kMaxBytes, '?'));
}

}  // namespace
}  // namespace blixard::rpc
