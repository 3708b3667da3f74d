#include "memory_optimization/pool_registry.h"

#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <map>
#include <string>
#include <thread>
#include <utility>

#include "memory_optimization/buffer_pool.h"
#include "memory_optimization/object_pool.h"
#include "memory_optimization/pools/adopted_pools.h"

namespace blixard::memory {
namespace {

std::map<std::string, PoolStats> Snapshot() {
  std::map<std::string, PoolStats> pools;
  PoolRegistry::Global().ForEach(
      [&](std::string_view name, const PoolStats& stats) { pools[std::string(name)] = stats; });
  return pools;
}

TEST(PoolRegistryTest, ShowsPoolsOfBothKindsWhileTheyLive) {
  const size_t before = PoolRegistry::Global().size();
  {
    ObjectPool<int, KeepContent> objects("test objects");
    BufferPool buffers({.name = "test buffers"});
    const Pooled<int, KeepContent> object = objects.Acquire();
    const Buffer buffer = buffers.AcquireCopy("abc").value();
    EXPECT_EQ(PoolRegistry::Global().size(), before + 2);
    std::map<std::string, PoolStats> pools = Snapshot();
    EXPECT_EQ(pools.at("test objects").live, 1u);
    EXPECT_EQ(pools.at("test buffers").live_bytes, 64u);
  }
  EXPECT_EQ(PoolRegistry::Global().size(), before);
  EXPECT_EQ(Snapshot().count("test objects"), 0u);
}

TEST(PoolRegistryTest, TrimIdleLeavesEveryPoolItsMinimum) {
  ObjectPool<int, KeepContent> pool("trimmed", {.min_size = 2, .max_size = 8});
  {
    const Pooled<int, KeepContent> objects[] = {pool.Acquire(), pool.Acquire(), pool.Acquire(),
                                                pool.Acquire()};
  }
  ASSERT_EQ(pool.Stats().idle, 4u);
  EXPECT_GE(PoolRegistry::Global().TrimIdle(), 2u);
  EXPECT_EQ(pool.Stats().idle, 2u);
  EXPECT_EQ(PoolRegistry::Global().TrimIdle(), 0u);
}

TEST(PoolRegistryDeathTest, SealHoldsForPoolsOfNowAndOfLater) {
  EXPECT_DEATH(
      {
        ObjectPool<std::string> early("early");
        PoolRegistry::Global().Seal();
        (void)early.Acquire();
      },
      "pool \"early\" is sealed and would grow");
  EXPECT_DEATH(
      {
        PoolRegistry::Global().Seal();
        ObjectPool<std::string> late("late");
        (void)late.Acquire();
      },
      "pool \"late\" is sealed and would grow");
  ObjectPool<int, KeepContent> warm("warm", {.min_size = 1});
  warm.Warm();
  PoolRegistry::Global().Seal();
  EXPECT_TRUE(warm.Acquire());  // nothing grows
  PoolRegistry::Global().Seal(false);
  ObjectPool<int, KeepContent> open("open");
  EXPECT_TRUE(open.Acquire());
}

TEST(PoolRegistryDeathTest, SealSkipsExemptPoolsOfNowAndOfLater) {
  ObjectPool<int, KeepContent> early("early", {.exempt_from_registry_seal = true});
  PoolRegistry::Global().Seal();
  BufferPool late({.exempt_from_registry_seal = true});
  EXPECT_TRUE(early.Acquire());
  EXPECT_TRUE(late.Acquire(100).ok());
  EXPECT_EQ(early.TrimIdle(), 1U);
  early.Seal();
  PoolRegistry::Global().Seal(false);
  EXPECT_DEATH((void)early.Acquire(), "pool \"early\" is sealed");
}

TEST(PoolRegistryDeathTest, TrimIdleSparesSealedPools) {
  ObjectPool<int, KeepContent> objects("objects");
  BufferPool buffers({.name = "payloads"});
  ASSERT_TRUE(objects.Acquire() && buffers.Acquire(1000).ok());
  PoolRegistry::Global().Seal();
  EXPECT_EQ(PoolRegistry::Global().TrimIdle(), 0U);
  EXPECT_TRUE(objects.Acquire() && buffers.Acquire(1000).ok());
  EXPECT_DEATH(buffers.Acquire(2000).IgnoreError(), "pool \"payloads\" is sealed");
  PoolRegistry::Global().Seal(false);
  EXPECT_GE(PoolRegistry::Global().TrimIdle(), 2U);
}

struct PoolOwner {
  void Reset() {}
  ObjectPool<int, KeepContent> inner{"inner"};
};

TEST(PoolRegistryTest, TrimIdleDestroysObjectsThatOwnPoolsInAnAdoptedPool) {
  Pooled<PoolOwner> late;
  {
    ObjectPool<PoolOwner> pool("adopted", {.on_leak = OnLeak::kAdopt});
    late = pool.Acquire();
  }
  late.Reset();
  EXPECT_GE(PoolRegistry::Global().TrimIdle(), 1u);
  EXPECT_EQ(Snapshot().count("inner"), 0u);
  EXPECT_EQ(ReclaimAdoptedPools(), 0u);
}

TEST(PoolRegistryTest, OverlappingTrimsKeepTheMinimum) {
  static bool starts_another_trim = false;
  struct Object {
    void Reset() {}
    ~Object() {
      if (!std::exchange(starts_another_trim, false)) return;
      std::thread([] { PoolRegistry::Global().TrimIdle(); }).join();
    }
  };
  ObjectPool<Object> pool("trimmed twice", {.min_size = 4});
  {
    std::array<Pooled<Object>, 10> objects;
    for (Pooled<Object>& object : objects) object = pool.Acquire();
  }
  starts_another_trim = true;
  PoolRegistry::Global().TrimIdle();
  EXPECT_FALSE(starts_another_trim);
  EXPECT_EQ(pool.Stats().idle, 4u);
}

TEST(PoolRegistryTest, NestedPoolsMayComeAndGoWhileOthersTrim) {
  std::atomic<bool> done = false;
  const auto trim = [&] {
    while (!done) PoolRegistry::Global().TrimIdle();
  };
  const std::jthread trimmers[] = {std::jthread(trim), std::jthread(trim)};
  for (int i = 0; i < 300; ++i) {
    ObjectPool<PoolOwner> pool("outer");
    EXPECT_TRUE(pool.Acquire()->inner.Acquire());
  }
  done = true;
}

TEST(PoolRegistryTest, PoolsMayComeAndGoWhileOthersLook) {
  std::atomic<bool> done = false;
  std::thread visitor([&] {
    while (!done) Snapshot();
  });
  for (int i = 0; i < 300; ++i) {
    ObjectPool<int, KeepContent> pool("brief");
    pool.Acquire().Reset();
  }
  done = true;
  visitor.join();
}

}  // namespace
}  // namespace blixard::memory
