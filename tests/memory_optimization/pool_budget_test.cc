#include "memory_optimization/pool_budget.h"

#include <gtest/gtest.h>

namespace blixard::memory {
namespace {

constexpr PoolLimit kLimits[] = {{.holder = "queue", .objects = 100},
                                 {.holder = "in flight", .objects = 20},
                                 {.holder = "batches", .objects = 3}};
constexpr PoolBudget kBudget{.pool = "proposals", .limits = kLimits};
static_assert(kBudget.Total() == 123);

TEST(PoolBudgetTest, ThePoolIsAsLargeAsTheSumOfItsLimits) {
  EXPECT_EQ(kBudget.Configure({.min_size = 5}).max_size, 123u);
  EXPECT_EQ(kBudget.Configure({.min_size = 5}).min_size, 5u);
}

TEST(PoolBudgetTest, ASumThatDoesNotFitSaturates) {
  const PoolLimit limits[] = {{.holder = "all", .objects = ~size_t{0}},
                              {.holder = "and some", .objects = 10}};
  EXPECT_EQ((PoolBudget{.pool = "huge", .limits = limits}.Total()), ~size_t{0});
}

TEST(PoolBudgetDeathTest, LimitsAreDeclaredAndHoldTheMinimum) {
  EXPECT_DEATH(PoolBudget{.pool = "none"}.Configure(), "pool budget \"none\": no limits");
  EXPECT_DEATH(kBudget.Configure({.min_size = 124}), "pool budget \"proposals\": min_size");
}

TEST(PoolBudgetTest, SizeCanBeSetUntilThePoolIsBuilt) {
  internal::SettablePoolSize size(kBudget);
  EXPECT_TRUE(absl::IsInvalidArgument(size.Set(0)));
  EXPECT_TRUE(absl::IsInvalidArgument(size.Set(~size_t{0})));
  EXPECT_EQ(size.objects(), 123u);
  EXPECT_TRUE(size.Set(3).ok());
  const PoolConfig config = size.Finalize(/*min_size=*/5);
  EXPECT_EQ(config.max_size, 3u);
  EXPECT_EQ(config.min_size, 3u);
  EXPECT_TRUE(size.Set(3).ok());
  EXPECT_TRUE(absl::IsFailedPrecondition(size.Set(4)));
}

TEST(PoolBudgetTest, MinimumReplacesTheDefaultAndIsFinal) {
  for (const size_t minimum : {0, 200}) {
    internal::SettablePoolSize size(kBudget);
    EXPECT_TRUE(absl::IsInvalidArgument(size.SetMinimum(124)));
    EXPECT_TRUE(size.Set(200).ok());
    EXPECT_TRUE(size.SetMinimum(minimum).ok());
    EXPECT_TRUE(size.SetMinimum(minimum).ok());
    EXPECT_TRUE(absl::IsFailedPrecondition(size.SetMinimum(7)));
    EXPECT_TRUE(absl::IsFailedPrecondition(size.Set(7)));
    const PoolConfig config = size.Finalize(/*min_size=*/5);
    EXPECT_EQ(config.min_size, minimum);
    EXPECT_EQ(config.max_size, 200U);
  }
}

}  // namespace
}  // namespace blixard::memory
