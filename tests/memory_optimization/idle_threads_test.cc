// Pools and caches do not get slower because other threads are idle or once existed.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <random>
#include <thread>
#include <vector>

#include "bench/memory_optimization/sleeping_threads.h"
#include "memory_optimization/arc_cache.h"
#include "memory_optimization/cache/arc_cache_pin_slots.h"
#include "memory_optimization/pools/magazine_depot.h"
#include "tests/seed.h"

namespace blixard::memory {
namespace {

using bench::SleepingThreads;

// The engine of every object, vector and buffer pool, used as they use it.
class LockCountingPool {
 public:
  explicit LockCountingPool(MagazineDepotOptions options) : depot_(Disposing(options)) {}

  // Acquires `count` items, and releases them. Returns the number of calls that took the lock.
  int Hold(size_t count, int rounds = 1) {
    int locks = 0;
    std::vector<void*> held(count);
    for (int round = 0; round < rounds; ++round) {
      for (void*& item : held) item = Take(locks);
      for (void* item : held) Put(item, locks);
    }
    return locks;
  }
  MagazineDepot& depot() { return depot_; }

 private:
  static MagazineDepotOptions Disposing(MagazineDepotOptions options) {
    options.dispose = [](void* item, void* /*context*/) { delete static_cast<int*>(item); };
    return options;
  }
  void* Take(int& locks) {
    if (void* item = depot_.FindOwnMagazine()->slots.TryTake()) return item;
    ++locks;
    const MagazineDepot::Grant grant = depot_.TakeFromDepot(CallSite::current());
    EXPECT_FALSE(grant.is_empty());
    return grant.item != nullptr ? grant.item : new int;
  }
  void Put(void* item, int& locks) {
    internal::Magazine* own = depot_.FindOwnMagazine();
    if (own->IsOfThisThread() && own->slots.TryPut(item)) return;
    ++locks;
    depot_.PutIntoDepot(item);
  }

  MagazineDepot depot_;
};

constexpr MagazineDepotOptions kHeapOf256 = {
    .max_items = 256, .on_exhausted = OnExhausted::kHeap, .max_idle = 256};

TEST(IdleThreadsPoolTest, UpToHalfOfMaxSizeThreadsEachLockOnlyOnTheirFirstUse) {
  LockCountingPool pool(kHeapOf256);
  const SleepingThreads threads(128, [&] {
    pool.Hold(1);
    EXPECT_EQ(pool.Hold(1, 100), 0);
  });
}

TEST(IdleThreadsPoolTest, ANewThreadGetsItsShareAtOnceFromAThreadThatTookAll) {
  LockCountingPool pool(kHeapOf256);
  const SleepingThreads greedy(1, [&] { pool.Hold(256); });
  EXPECT_LE(pool.Hold(1, 100), 2);
}

TEST(IdleThreadsPoolTest, TheQuotaOfSleepingThreadsIsReclaimed) {
  const MagazineDepotOptions buffers = {.max_idle = 64, .magazine_items = 16};
  for (const MagazineDepotOptions& options : {kHeapOf256, buffers, MagazineDepotOptions{}}) {
    for (const int threads : {1, 8, 140}) {
      for (const size_t held : {1, 70}) {
        SCOPED_TRACE(testing::Message() << options.max_idle << " idle, " << threads << " threads, "
                                        << held << " held");
        LockCountingPool pool(options);
        const SleepingThreads sleeping(threads, [&] { pool.Hold(held); });
        pool.Hold(16, 100);
        EXPECT_EQ(pool.Hold(16, 100), 0);
        EXPECT_LE(pool.depot().Stats().idle, options.max_idle);
        EXPECT_EQ(pool.depot().Stats().live, 0U);
      }
    }
  }
}

TEST(IdleThreadsPoolTest, EndedThreadsLeaveNoQuotaBehind) {
  LockCountingPool pool(kHeapOf256);
  for (int i = 0; i < 2000; ++i) std::thread([&] { pool.Hold(3); }).join();
  pool.Hold(128, 2);
  EXPECT_EQ(pool.Hold(128, 10), 0);
  EXPECT_EQ(pool.depot().CountItems(), 128U);
}

// A refusal searches only the magazines that have a quota.
TEST(IdleThreadsPoolTest, AnExhaustedPoolStopsSearchingSleepingThreads) {
  LockCountingPool pool({.max_items = 1});
  std::vector<const internal::Magazine*> magazines;
  const SleepingThreads sleeping(128, [&] {
    pool.Hold(1);
    magazines.push_back(pool.depot().FindOwnMagazine());
  });
  void* const only = pool.depot().Take().item;
  ASSERT_NE(only, nullptr);
  for (int i = 0; i < 512; ++i) ASSERT_TRUE(pool.depot().Take().is_empty());
  EXPECT_EQ(std::ranges::count(magazines, 0U, &internal::Magazine::quota), 128);
  pool.depot().Put(only);
}

TEST(IdleThreadsPoolTest, AThreadThatComesBackDoesNotTakeWhatABusyOneNeeds) {
  LockCountingPool pool({});
  for (int i = 0; i < 3; ++i) {
    pool.Hold(1);
    std::thread([&] { pool.Hold(200, 500); }).join();
    EXPECT_EQ(pool.depot().CountItems(), 201U);
  }
}

// Reclaiming moves the main thread's item into the other thread's magazine. Building would abort.
TEST(IdleThreadsPoolTest, ASealedPoolServesAThreadWhoseItemsWereReclaimed) {
  LockCountingPool pool({});
  pool.Hold(1);
  std::vector<void*> held(200);
  const SleepingThreads busy(1, [&] {
    pool.Hold(held.size());
    pool.depot().Seal(true);
    pool.Hold(held.size(), 500);
    for (void*& item : held) item = pool.depot().Take().item;
  });
  pool.Hold(1);
  EXPECT_EQ(pool.depot().CountItems(), held.size() + 1);
  for (void* item : held) pool.depot().Put(item);
}

// New threads keep reclaiming from the others, which are preempted at any point.
TEST(IdleThreadsPoolTest, ReclaimingLosesNoItemAndKeepsTheBounds) {
  constexpr size_t kThreads = 6;
  constexpr size_t kMostHeld = 4;
  const uint64_t seed = TestSeed();
  SCOPED_TRACE(testing::Message() << "seed " << seed);
  for (const size_t max_idle : {size_t{8}, MagazineDepotOptions::kUnbounded}) {
    LockCountingPool pool({.max_items = kThreads * kMostHeld, .max_idle = max_idle});
    std::vector<std::jthread> threads;
    threads.reserve(kThreads);
    for (size_t t = 0; t < kThreads; ++t) {
      threads.emplace_back([&, t] {
        std::mt19937_64 random(seed + t);
        for (int i = 0; i < 30; ++i) {
          std::thread([&] { pool.Hold(1 + random() % kMostHeld, 100); }).join();
          pool.Hold(1 + random() % kMostHeld, 100);
        }
      });
    }
    threads.clear();
    const PoolStats stats = pool.depot().Stats();
    EXPECT_EQ(stats.live, 0U);
    EXPECT_LE(stats.idle, max_idle);
  }
}

class IdleThreadsCacheTest : public testing::Test {
 protected:
  void Evict(int count) {
    for (int i = 0; i < count; ++i) cache_.Put(next_key_++, 0);
  }
  // Counts the blocks that a removal scans, by forging a pin in one after the other.
  int CountScanned(const std::vector<internal::PinBlock*>& blocks) {
    int scanned = 0;
    for (internal::PinBlock* block : blocks) {
      Pinned<int> guard = cache_.Put(0, 0);
      const internal::PinBlock& own = *internal::this_thread_pin_block;
      const uint64_t pin = own.slots[own.last_used];
      guard.Reset();
      block->slots[0] = pin;
      cache_.Invalidate(0);
      scanned += static_cast<int>(cache_.Stats().detached);
      block->slots[0] = 0;
      cache_.Trim();
    }
    return scanned;
  }
  // Returns the calling thread's block.
  static internal::PinBlock* Read(ArcCache<int, int>& cache) {
    for (int i = 0; i < 2; ++i) EXPECT_TRUE(cache.GetOrCreate(-1, [] { return 1; }).ok());
    return internal::this_thread_pin_block;
  }

  ArcCache<int, int> cache_{{.max_entries = 4}};
  int next_key_ = 1;
};

TEST_F(IdleThreadsCacheTest, ARemovalScansActiveReadersButNotThoseOfOtherCaches) {
  Read(cache_);
  ArcCache<int, int> other({.max_entries = 4});
  std::vector<internal::PinBlock*> blocks;
  const SleepingThreads of_other(128, [&] { blocks.push_back(Read(other)); });
  EXPECT_EQ(CountScanned(blocks), 0);
  const SleepingThreads of_this(2, [&] { blocks.push_back(Read(cache_)); });
  EXPECT_EQ(CountScanned({blocks[128], blocks[129]}), 2);
}

TEST_F(IdleThreadsCacheTest, ARemovalSkipsSleepingAndEndedReaders) {
  Read(cache_);
  for (const int threads : {1, 8, 128}) {
    std::vector<internal::PinBlock*> blocks;
    const SleepingThreads sleeping(threads, [&] { blocks.push_back(Read(cache_)); });
    SleepingThreads(threads, [&] { blocks.push_back(Read(cache_)); });
    Evict(140);
    EXPECT_EQ(CountScanned(blocks), 0) << threads;
  }
}

TEST_F(IdleThreadsCacheTest, TheGuardOfASleepingThreadKeepsItsValue) {
  Pinned<int> guard;
  const SleepingThreads sleeping(1, [&] { guard = cache_.Put(0, 7); });
  Evict(1000);
  EXPECT_EQ(cache_.Stats().pinned, 1U);
  EXPECT_EQ(cache_.Find(0).get(), guard.get());
}

TEST_F(IdleThreadsCacheTest, AReaderThatWasSkippedPinsAgain) {
  Read(cache_);
  std::thread([&] {
    Evict(1000);
    cache_.Put(0, 7);
  }).join();
  const uint64_t hits = cache_.Stats().hits;
  const Pinned<int> guard = cache_.Find(0);
  std::thread([&] { Evict(1000); }).join();
  EXPECT_EQ(cache_.Find(0).get(), guard.get());
  EXPECT_EQ(*guard, 7);
  EXPECT_EQ(cache_.Stats().hits, hits + 2);
}

}  // namespace
}  // namespace blixard::memory
