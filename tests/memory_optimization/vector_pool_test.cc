#include "memory_optimization/vector_pool.h"

#include <gtest/gtest.h>

#include <atomic>
#include <deque>
#include <map>
#include <memory>
#include <memory_resource>
#include <string>
#include <unordered_set>

#include "absl/container/flat_hash_set.h"
#include "memory_optimization/array_vec.h"
#include "memory_optimization/expect_allocations.h"
#include "memory_optimization/flat_map.h"
#include "memory_optimization/small_vec.h"

namespace blixard::memory {
namespace {

TEST(VectorPoolTest, AVectorComesBackEmptyWithItsRoom) {
  VectorPool<int> pool("numbers", {.max_size = 4});
  const int* data = nullptr;
  {
    const PooledVector<int> numbers = pool.Acquire();
    numbers->assign(100, 7);
    data = numbers->data();
  }
  const PooledVector<int> again = pool.Acquire();
  EXPECT_TRUE(again->empty());
  EXPECT_GE(again->capacity(), 100u);
  EXPECT_EQ(again->data(), data);
}

TEST(VectorPoolTest, RoomAboveTheCapInBytesIsGivenUp) {
  VectorPool<uint64_t, 800> pool("capped", {.max_size = 4});
  for (const size_t size : {100u, 101u}) {
    SCOPED_TRACE(size);
    {
      const PooledVector<uint64_t, 800> list = pool.Acquire();
      list->shrink_to_fit();
      list->reserve(size);
    }
    EXPECT_EQ(pool.Acquire()->capacity(), size == 100 ? 100u : 0u);
  }
}

TEST(VectorPoolTest, ElementsAreDestroyedOnReturn) {
  VectorPool<std::shared_ptr<int>> pool("shared", {.max_size = 1});
  const auto shared = std::make_shared<int>(1);
  {
    const PooledVector<std::shared_ptr<int>> list = pool.Acquire();
    list->assign(10, shared);
    EXPECT_EQ(shared.use_count(), 11);
  }
  EXPECT_EQ(shared.use_count(), 1);
}

TEST(VectorPoolTest, SteadyUseAllocatesNothing) {
  VectorPool<int> vectors("steady_vectors", {.max_size = 4});
  ObjectPool<std::string, ClearKeepingCapacity<>> texts("steady_texts", {.max_size = 4});
  const auto use = [&] {
    const PooledVector<int> vector = vectors.Acquire();
    vector->assign(1000, 1);
    const auto text = texts.Acquire();
    text->append(1000, 'x');
  };
  use();
  EXPECT_ALLOCATIONS(0, { use(); });
}

TEST(VectorPoolTest, ContainersAreClearedWithAndWithoutThePolicy) {
  const auto check = []<class T>(const T& content) {
    ObjectPool<T> by_default("default");
    ObjectPool<T, ClearKeepingCapacity<>> clearing("clearing");
    *by_default.Acquire() = *clearing.Acquire() = content;
    EXPECT_TRUE(by_default.Acquire()->empty());
    EXPECT_TRUE(clearing.Acquire()->empty());
  };
  check(std::string("token"));
  check(std::deque<int>{1});
  check(std::map<int, int>{{1, 2}});
  check(absl::flat_hash_set<int>{1});
  check(FlatMap<int, int>{{1, 2}});
  check(SmallVec<int, 2>{1});
  check(ArrayVec<int, 2>{1});
}

TEST(VectorPoolTest, BucketsAboveTheCapAreFreed) {
  ObjectPool<std::unordered_set<int>, ClearKeepingCapacity<>> pool("sets");
  pool.Acquire()->reserve(100);
  EXPECT_GE(pool.Acquire()->bucket_count(), 100U);
  pool.Acquire()->reserve(100'000);
  EXPECT_LT(pool.Acquire()->bucket_count(), 100U);
}

TEST(VectorPoolTest, CapacityOfImmovableElementsIsFreed) {
  VectorPool<std::atomic<int>, 16> pool("atomics");
  *pool.Acquire() = std::vector<std::atomic<int>>(100);
  EXPECT_EQ(pool.Acquire()->capacity(), 0U);
}

TEST(VectorPoolTest, CapacityReturnsToTheFactorysAllocator) {
  std::pmr::unsynchronized_pool_resource resource;
  ObjectPool<std::pmr::vector<int>, ClearKeepingCapacity<16>> pool(
      "pmr", {}, [&] { return std::pmr::vector<int>(&resource); });
  pool.Acquire()->resize(100);
  EXPECT_EQ(pool.Acquire()->capacity(), 0U);
  EXPECT_EQ(pool.Acquire()->get_allocator().resource(), &resource);
}

}  // namespace
}  // namespace blixard::memory
