// Each public type that owns something works inside a class, a pooled object and a cached value.
#include <gtest/gtest.h>

#include <memory>
#include <memory_resource>
#include <string>
#include <string_view>
#include <vector>

#include "memory_optimization/arc_cache.h"
#include "memory_optimization/arc_cache_weak.h"
#include "memory_optimization/arena.h"
#include "memory_optimization/arena_resource.h"
#include "memory_optimization/array_vec.h"
#include "memory_optimization/buffer_pool.h"
#include "memory_optimization/bytes.h"
#include "memory_optimization/bytes_mut.h"
#include "memory_optimization/cache/cache_registry.h"
#include "memory_optimization/cache_line.h"
#include "memory_optimization/columns.h"
#include "memory_optimization/compressed_cache.h"
#include "memory_optimization/counted_string_pool.h"
#include "memory_optimization/cow.h"
#include "memory_optimization/epoch_domain.h"
#include "memory_optimization/epoch_string_pool.h"
#include "memory_optimization/flat_map.h"
#include "memory_optimization/inline_string.h"
#include "memory_optimization/object_pool.h"
#include "memory_optimization/per_thread_counter.h"
#include "memory_optimization/pool_registry.h"
#include "memory_optimization/slab.h"
#include "memory_optimization/small_vec.h"
#include "memory_optimization/stable_list.h"
#include "memory_optimization/string_pool.h"
#include "memory_optimization/typed_arena.h"
#include "memory_optimization/vector_pool.h"

namespace blixard::memory {
namespace nesting {

// Each class holds one type, or a few related ones, built by default member initializers.
struct WithObjectPool {
  bool Use() { return pool.Acquire() && vectors.Acquire(); }
  ObjectPool<std::string> pool{"inner", {.max_size = 4}};
  VectorPool<int> vectors{"vectors"};
};
struct WithBufferPool {
  bool Use() { return pool.AcquireCopy("text").ok(); }
  BufferPool pool{{.name = "buffers"}};
};
struct WithStringPool {
  bool Use() { return pool.Intern("text")->view() == "text" && tenant.Intern("own").ok(); }
  StringPool pool{{.max_strings = 100}};
  StringNamespace tenant = *pool.AddNamespace({.name = "tenant"});
};
struct WithCountedStringPool {
  bool Use() { return *pool.Intern("text") == held; }
  CountedStringPool pool{{.max_strings = 100}};
  CountedString held = *pool.Intern("text");
};
struct WithEpochStringPool {
  bool Use() { return pool.Intern("text", EpochGuard(pool.domain())).ok() && pool.Erase("text"); }
  EpochStringPool pool{{.max_strings = 100}};
};
struct WithArcCache {
  bool Use() const { return *cache.Find("key") == *held; }
  mutable ArcCache<std::string, std::string> cache{{.name = "inner", .max_entries = 100}};
  Pinned<std::string> held = cache.Put("key", "value");
};
struct WithWeakCache {
  bool Use() {
    return **cache.GetOrCreate(1, [] { return 7; }) == 7;
  }
  WeakCache<int, int> cache{{.name = "inner"}};
};
struct WithCompressedCache {
  bool Use() { return cache.Put("key", "value").ok() && **cache.Read("key", scratch) == "value"; }
  CompressedCache cache{{.name = "inner"}};
  std::string scratch;
};
struct WithArenas {
  bool Use() {
    return std::pmr::vector<int>(8, 1, &resource).back() == 1 && nodes.TryNew("text") != nullptr;
  }
  Arena arena{{.name = "inner"}};
  ArenaResource resource{arena};
  TypedArena<std::string> nodes{{.name = "nodes"}};
};
struct WithSlab {
  bool Use() { return slab.TryEmplace("text").has_value(); }
  Slab<std::string> slab{100};
};
struct WithCounters {
  bool Use() {
    const EpochGuard guard(domain);
    counter.Add(1);
    return counter.Sum() == ++*uses;
  }
  EpochDomain domain;
  PerThreadCounter counter;
  CacheAligned<uint64_t> uses{std::in_place, 0};
};
// The remaining types can be moved, so checks overwrite them while they are idle.
struct WithBytes {
  bool Use() { return tail.Append("x").ok() && bytes.view() == buffer.view(); }
  Buffer buffer = *BufferPool::Default().AcquireCopy("text");
  Bytes bytes = Bytes(buffer);
  BytesMut tail{BufferPool::Default()};
};
struct WithTexts {
  bool Use() { return short_text.TryAssign(cow.view()) && short_text == "text"; }
  Cow cow = Cow::Owned("text");
  InlineString<8> short_text;
};
struct WithContainers {
  bool Use() {
    columns.Append(1, 2);
    return map.at("key") == small.front() && set.contains(list.front()) && array.front() == 1;
  }
  FlatMap<std::string, int> map{{"key", 1}};
  FlatSet<int> set{1};
  SmallVec<int> small{1};
  ArrayVec<int, 2> array{1};
  StableList<int> list{1};
  Columns<int, int> columns;
};

// Reads every registered pool and cache, as a metrics endpoint does.
void VisitRegistries() {
  PoolRegistry::Global().ForEach([](std::string_view, const PoolStats&) {});
  internal::ForEachCache([](std::string_view, const ArcCacheStats&) {});
}

template <class Owner>
class NestingTest : public testing::Test {};
using Owners =
    testing::Types<WithObjectPool, WithBufferPool, WithStringPool, WithCountedStringPool,
                   WithEpochStringPool, WithArcCache, WithWeakCache, WithCompressedCache,
                   WithArenas, WithSlab, WithCounters, WithBytes, WithTexts, WithContainers>;
TYPED_TEST_SUITE(NestingTest, Owners);

TYPED_TEST(NestingTest, WorksInAClass) { EXPECT_TRUE(TypeParam().Use()); }

TYPED_TEST(NestingTest, WorksInAPoolWithAndWithoutChecks) {
  for (const bool has_checks : {false, true}) {
    SCOPED_TRACE(has_checks ? "with checks" : "without checks");
    ObjectPool<TypeParam, KeepContent> pool("outer",
                                            {.min_size = 2, .record_call_sites = has_checks});
    pool.Warm();
    for (int round = 0; round < 2; ++round) {
      VisitRegistries();
      const Pooled<TypeParam, KeepContent> objects[] = {pool.Acquire(), pool.Acquire(),
                                                        pool.Acquire()};
      for (const Pooled<TypeParam, KeepContent>& object : objects) EXPECT_TRUE(object->Use());
    }
    PoolRegistry::Global().TrimIdle();
    EXPECT_EQ(pool.Stats().idle, 2U);
    EXPECT_TRUE(pool.Acquire()->Use());
  }
}

TYPED_TEST(NestingTest, WorksInACache) {
  // One instance of the cache's templates serves all types.
  ArcCache<int, std::shared_ptr<void>> cache({.max_entries = 2});
  for (const int key : {1, 2, 1, 3, 4}) {
    const auto value =
        cache.GetOrCreate(key, [] { return std::shared_ptr<void>(std::make_shared<TypeParam>()); });
    EXPECT_TRUE(static_cast<TypeParam*>((*value)->get())->Use());
    VisitRegistries();
    PoolRegistry::Global().TrimIdle();
  }
  EXPECT_EQ(cache.Stats().evictions, 2U);
  cache.Clear();
}

TEST(IdleObjectTest, AMovableTypeCanOptOutOfPoisoning) {
  ObjectPool<int, KeepContent> pool("accessed",
                                    {.record_call_sites = true, .poison_idle_objects = false});
  int* const idle = pool.Acquire().get();
  EXPECT_EQ(*idle, 0);
  *idle = 7;
  EXPECT_EQ(*pool.Acquire(), 7);
}

TEST(IdleObjectDeathTest, AnExemptTypeKeepsItsCallSite) {
  using Pool = ObjectPool<WithStringPool, KeepContent>;
  EXPECT_DEATH(
      {
        Pool pool("leaky", {.record_call_sites = true});
        static_cast<void>(pool.Acquire().Detach());
      },
      "1 acquired at .*nesting_test.cc");
}

}  // namespace nesting
}  // namespace blixard::memory
