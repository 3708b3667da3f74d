#include "memory_optimization/logging/check.h"

#include <gmock/gmock.h>

#include <cstdlib>

namespace blixard::memory {
namespace {

TEST(CheckTest, EvaluatesOperandsOnceAndSkipsTheMessage) {
  int operands = 0;
  int messages = 0;
  BLIXARD_CHECK_LE(++operands, 1) << ++messages;
  BLIXARD_CHECK(operands == 1) << ++messages;
  EXPECT_EQ(operands, 1);
  EXPECT_EQ(messages, 0);
}

TEST(CheckDeathTest, ReportsCallSiteConditionAndOperands) {
  const int size = 3;
  EXPECT_DEATH(BLIXARD_CHECK(size == 2) << "why",
               "check_test.cc:[0-9]+. Check failed: size == 2 why");
  EXPECT_DEATH(BLIXARD_CHECK_LT(size, 3) << "why", "Check failed: size < 3 \\(3 vs. 3\\) why");
  EXPECT_DEATH(internal::RawLogFatal("no memory"), "no memory");
}

TEST(CheckDeathTest, ErrorsDoNotAbort) {
  EXPECT_EXIT(
      {
        BLIXARD_LOG_ERROR() << "first";
        internal::RawLogError("second");
        std::_Exit(0);
      },
      testing::ExitedWithCode(0), "first.*second");
}

}  // namespace
}  // namespace blixard::memory
