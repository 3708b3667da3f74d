// What an object pool does beyond its default size.
#include <glog/logging.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "memory_optimization/object_pool.h"
#include "memory_optimization/pool_config.h"

namespace blixard::memory {
namespace {

class PoolGrowthTest : public testing::Test {
 protected:
  using Texts = ObjectPool<std::string>;
  static constexpr size_t kDefaultSize = 1024;

  // Holds as many objects at once as it gets, up to `wanted`, and keeps what is logged meanwhile.
  size_t CountAcquired(Texts& pool, size_t wanted) {
    const bool was_to_stderr = std::exchange(FLAGS_logtostderr, true);
    testing::internal::CaptureStderr();
    std::vector<Pooled<std::string>> held;
    while (held.size() < wanted) {
      Pooled<std::string> text = pool.Acquire();
      if (!text) break;
      held.push_back(std::move(text));
    }
    log_ = testing::internal::GetCapturedStderr();
    FLAGS_logtostderr = was_to_stderr;
    return held.size();
  }

  std::string log_;
};

TEST_F(PoolGrowthTest, APoolWithoutALimitGrowsAndLogsOnce) {
  Texts pool("requests");
  EXPECT_EQ(CountAcquired(pool, kDefaultSize), kDefaultSize);
  EXPECT_EQ(log_, "");
  EXPECT_EQ(CountAcquired(pool, kDefaultSize + 1), kDefaultSize + 1);
  EXPECT_THAT(log_, testing::HasSubstr("pool \"requests\" grows beyond 1024 objects at "));
  EXPECT_THAT(log_, testing::HasSubstr("pool_growth_test.cc"));
  EXPECT_EQ(CountAcquired(pool, 3000), 3000U);
  EXPECT_EQ(pool.TrimIdle(), 3000U);
  EXPECT_EQ(CountAcquired(pool, 3000), 3000U);
  EXPECT_EQ(log_, "");
  EXPECT_EQ(pool.config().max_size, kDefaultSize);
}

TEST_F(PoolGrowthTest, EitherSettingKeepsTheLimit) {
  PoolConfig assigned;
  assigned.max_size = kDefaultSize;
  for (const PoolConfig& config : {PoolConfig{.max_size = kDefaultSize},
                                   PoolConfig{.on_exhausted = OnExhausted::kFail}, assigned}) {
    Texts pool("bounded", config);
    EXPECT_EQ(CountAcquired(pool, 3000), kDefaultSize);
  }
}

TEST_F(PoolGrowthTest, RequestedGrowthIsNotLogged) {
  Texts pool("growing", {.on_exhausted = OnExhausted::kGrow});
  EXPECT_EQ(CountAcquired(pool, 3000), 3000U);
  EXPECT_EQ(log_, "");
}

TEST_F(PoolGrowthTest, ASealedPoolRefusesAtTheDefaultSize) {
  Texts pool("sealed", {.min_size = kDefaultSize});
  pool.Warm();
  pool.Seal();
  EXPECT_EQ(CountAcquired(pool, 3000), kDefaultSize);
  pool.Seal(false);
  EXPECT_EQ(CountAcquired(pool, 3000), 3000U);
}

TEST_F(PoolGrowthTest, APoolThatIsSealedAfterItsGrowthAbortsWithTheCause) {
  Texts pool("grown");
  EXPECT_EQ(CountAcquired(pool, 1500), 1500U);
  pool.Seal();
  std::vector<Pooled<std::string>> held(1500);
  for (Pooled<std::string>& text : held) text = pool.Acquire();
  EXPECT_DEATH(static_cast<void>(pool.Acquire()), "grown.*sealed");
}

TEST_F(PoolGrowthTest, AGrowingPoolKeepsItsLimitOfIdleBytes) {
  constexpr size_t kBytes = 2000 * sizeof(std::string);
  Texts pool("retaining", {.max_retained_bytes = kBytes});
  EXPECT_EQ(CountAcquired(pool, 3000), 3000U);
  EXPECT_LE(pool.Stats().idle_bytes, kBytes);
}

}  // namespace
}  // namespace blixard::memory
