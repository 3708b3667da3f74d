// Pools and caches on a fiber that moves between threads, as those of brpc and Boost.Fiber do.
#include <dlfcn.h>
#include <gtest/gtest.h>

#include "tests/memory_optimization/moving_fiber.h"

namespace {

class FiberTest : public testing::TestWithParam<const char*> {};

TEST_P(FiberTest, UsesTheCurrentThreadInAnExecutable) {
  EXPECT_EQ(CountFaultsOnMovingFiber(GetParam()), 0);
}

TEST_P(FiberTest, UsesTheCurrentThreadInASharedObject) {
  void* const plugin = dlopen("tests/memory_optimization/moving_fiber.so", RTLD_NOW | RTLD_LOCAL);
  ASSERT_NE(plugin, nullptr) << dlerror();
  const auto count_faults = reinterpret_cast<decltype(&CountFaultsOnMovingFiber)>(
      dlsym(plugin, "CountFaultsOnMovingFiber"));
  ASSERT_NE(count_faults, nullptr) << dlerror();
  EXPECT_EQ(count_faults(GetParam()), 0);
}

INSTANTIATE_TEST_SUITE_P(Checks, FiberTest,
                         testing::Values("Acquire", "Release", "ResetThatMoves", "BufferRelease",
                                         "Scratch", "CacheHit", "CacheLoad"),
                         [](const auto& check) { return check.param; });

}  // namespace
