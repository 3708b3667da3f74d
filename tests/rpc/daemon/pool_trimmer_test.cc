#include "rpc/daemon/pool_trimmer.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <vector>

#include "memory_optimization/object_pool.h"

namespace blixard::rpc {
namespace {

class PoolTrimmerTest : public testing::Test {
 protected:
  static constexpr size_t kMinute = PoolTrimmer::kQuietIntervals;
  struct Load {
    size_t objects = 0;
    size_t intervals = 1;
  };

  // Gets past the acquisitions of earlier tests.
  void SetUp() override { Apply({.intervals = kMinute + 1}); }

  void Apply(Load load) {
    for (size_t i = 0; i < load.intervals; ++i) {
      std::vector<decltype(pool_.Acquire())> held;
      while (held.size() < load.objects) held.push_back(pool_.Acquire());
      held.clear();
      trimmer_.Tick();
    }
  }

  memory::ObjectPool<int, memory::KeepContent> pool_{"trimmed", {.min_size = 4, .max_size = 8000}};
  PoolTrimmer trimmer_;
};

TEST_F(PoolTrimmerTest, TrimsOnceAfterEachBurst) {
  for (int burst = 0; burst < 2; ++burst) {
    Apply({.objects = 8000});
    Apply({.objects = 1500, .intervals = kMinute - 1});
    EXPECT_EQ(pool_.Stats().idle, 8000U);
    Apply({.objects = 1500});
    EXPECT_EQ(pool_.Stats().idle, 4U);
    const auto misses = pool_.Stats().misses;
    Apply({.objects = 1500, .intervals = 3 * kMinute});
    EXPECT_EQ(pool_.Stats().misses - misses, 1500U - 4);
  }
}

TEST_F(PoolTrimmerTest, KeepsTheObjectsOfAnUnevenLoad) {
  for (int round = 0; round < 3; ++round) {
    Apply({.objects = 3000});
    Apply({.intervals = kMinute - 1});
    Apply({.objects = 1000, .intervals = 2 * kMinute});
  }
  EXPECT_EQ(pool_.Stats().misses, 3000U);
}

TEST_F(PoolTrimmerTest, KeepsTheObjectsOfOccasionalCalls) {
  Apply({.objects = 50});
  Apply({.intervals = 3 * kMinute});
  EXPECT_EQ(pool_.Stats().idle, 50U);
}

}  // namespace
}  // namespace blixard::rpc
