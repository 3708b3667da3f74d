// Which entries survive: the queues one by one, then whole traces beside LRU.
#include "memory_optimization/cache/arc_cache_eviction.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <deque>
#include <vector>

#include "bench/memory_optimization/cache_traces.h"
#include "bench/memory_optimization/mutex_lru.h"
#include "memory_optimization/arc_cache.h"

namespace blixard::memory {
namespace {

using internal::CacheEntry;
using internal::S3Fifo;

class S3FifoTest : public testing::Test {
 protected:
  CacheEntry* Add(uint64_t number, uint64_t weight = 1) {
    CacheEntry& entry = entries_.emplace_back();
    entry.hash = number << 32 | number;
    entry.weight = weight;
    queues_.Insert(&entry);
    return &entry;
  }
  uint64_t Evict() {
    CacheEntry* victim = queues_.TakeVictim();
    if (victim == nullptr) return 0;
    queues_.Forget(victim);
    return victim->hash >> 32;
  }
  static void Use(CacheEntry* entry, int times) {
    for (int i = 0; i < times; ++i) entry->MarkUsed();
  }

  std::deque<CacheEntry> entries_;
  S3Fifo queues_;
};

TEST_F(S3FifoTest, UnusedEntriesGoInTheOrderTheyCame) {
  for (uint64_t n = 1; n <= 3; ++n) Add(n);
  EXPECT_EQ(Evict(), 1u);
  EXPECT_EQ(Evict(), 2u);
  EXPECT_EQ(Evict(), 3u);
  EXPECT_EQ(Evict(), 0u);
  EXPECT_EQ(queues_.entries(), 0u);
}

TEST_F(S3FifoTest, WhatIsUsedTwiceOutlivesWhatIsUsedOnce) {
  CacheEntry* twice = Add(1);
  CacheEntry* once = Add(2);
  Add(3);
  Use(twice, 2);
  Use(once, 1);
  EXPECT_EQ(Evict(), 2u);
  EXPECT_EQ(Evict(), 3u);
  EXPECT_EQ(Evict(), 1u);
}

TEST_F(S3FifoTest, WhatComesBackSoonAfterEvictionStays) {
  queues_.Reserve(16);
  Add(1);
  EXPECT_EQ(Evict(), 1u);
  Add(1);  // straight to the main queue
  for (uint64_t n = 2; n < 12; ++n) Add(n);
  for (uint64_t n = 2; n < 11; ++n) EXPECT_EQ(Evict(), n);
}

TEST_F(S3FifoTest, ASparedVictimStaysBehindTheOthers) {
  for (uint64_t n = 1; n <= 2; ++n) Add(n);
  CacheEntry* victim = queues_.TakeVictim();
  queues_.Spare(victim);
  EXPECT_EQ(queues_.entries(), 2u);
  EXPECT_EQ(Evict(), 2u);
  EXPECT_EQ(Evict(), 1u);
}

TEST_F(S3FifoTest, OneVictimCostsABoundedWalkHoweverHotAllEntriesAre) {
  std::vector<CacheEntry*> all;
  for (uint64_t n = 1; n <= 1000; ++n) all.push_back(Add(n));
  for (CacheEntry* entry : all) Use(entry, 3);
  for (int i = 0; i < 1000; ++i) {
    // Used again and again: without the bound the walk would not end.
    for (CacheEntry* entry : all) entry->frequency = CacheEntry::kMaxFrequency;
    ASSERT_NE(Evict(), 0u);
  }
  EXPECT_EQ(Evict(), 0u);
}

TEST_F(S3FifoTest, WeightIsAddedUp) {
  Add(1, 10);
  CacheEntry* heavy = Add(2, 90);
  EXPECT_EQ(queues_.weight(), 100u);
  queues_.Remove(heavy);
  EXPECT_EQ(queues_.weight(), 10u);
}

TEST_F(S3FifoTest, AnEvictedEntryIsForgottenAfterManyOthers) {
  queues_.Reserve(16);
  for (uint64_t n = 1; n <= 100; ++n) {
    Add(n);
    ASSERT_EQ(Evict(), n);
  }
  EXPECT_EQ(Add(1)->queue, internal::CacheQueue::kSmall);
  EXPECT_EQ(Add(100)->queue, internal::CacheQueue::kMain);
}

struct Ratios {
  double arc = 0;
  double lru = 0;
};

Ratios RunTrace(const bench::TraceOptions& options, size_t entries) {
  const std::vector<uint64_t> trace = bench::MakeTrace(options);
  ArcCache<uint64_t, uint64_t> cache({.max_entries = entries});
  bench::MutexLru<uint64_t, uint64_t> lru(entries);
  uint64_t lru_hits = 0;
  for (const uint64_t key : trace) {
    EXPECT_TRUE(cache.GetOrCreate(key, [key] { return key; }).ok());
    bool is_hit = true;
    lru.GetOrCreate(key, [&] { return is_hit = false, key; });
    lru_hits += is_hit ? 1 : 0;
  }
  return {.arc = cache.Stats().HitRatio(),
          .lru = static_cast<double>(lru_hits) / static_cast<double>(trace.size())};
}

TEST(ArcCacheHitRatioTest, BeatsLruOnZipf) {
  for (const size_t entries : {100, 1'000, 5'000}) {
    const Ratios ratios = RunTrace({.keys = 50'000, .requests = 50'000}, entries);
    EXPECT_GT(ratios.arc, ratios.lru) << entries << " entries";
  }
}

TEST(ArcCacheHitRatioTest, BeatsLruWhenScansPassThrough) {
  for (const size_t entries : {100, 1'000, 5'000}) {
    const Ratios ratios = RunTrace(
        {.keys = 50'000, .requests = 50'000, .scan_every = 10'000, .scan_length = 2 * entries},
        entries);
    EXPECT_GT(ratios.arc, ratios.lru) << entries << " entries";
  }
}

TEST(ArcCacheHitRatioTest, TheHotSetSurvivesAScan) {  // the original evicted at random
  ArcCache<int, int> cache({.max_entries = 100});
  for (int round = 0; round < 4; ++round) {
    for (int key = 0; key < 50; ++key) cache.GetOrCreate(key, [] { return 0; }).IgnoreError();
  }
  for (int key = 1'000; key < 11'000; ++key) cache.Put(key, 0);
  int there = 0;
  for (int key = 0; key < 50; ++key) there += cache.Find(key) ? 1 : 0;
  EXPECT_EQ(there, 50);
}

class HotValuesTest : public testing::Test {
 protected:
  static constexpr uint64_t kHot = 500;

  // Returns the number of loads.
  uint64_t Read(uint64_t first, uint64_t count) {
    const uint64_t loads = cache_.Stats().loads;
    for (uint64_t key = first; key < first + count; ++key) {
      EXPECT_TRUE(cache_.GetOrCreate(key, [key] { return key; }).ok());
    }
    return cache_.Stats().loads - loads;
  }
  void Scan() { Read(++scans_ * 10'000, 5000); }
  void SetUp() override {
    for (int i = 0; i < 3; ++i) Read(0, kHot);
  }

  uint64_t now_ns_ = 0;
  uint64_t scans_ = 0;
  ArcCache<uint64_t, uint64_t> cache_{{.max_entries = 1000,
                                       .time_to_live = std::chrono::nanoseconds(10),
                                       .clock = [this] { return now_ns_; }}};
};

// In the first round, the values are still in the small queue.
TEST_F(HotValuesTest, UpdatedValuesOutliveAScan) {
  for (int round = 0; round < 2; ++round) {
    for (uint64_t key = 0; key < kHot; ++key) cache_.Put(key, 1);
    Scan();
    EXPECT_EQ(Read(0, kHot), 0U) << "round " << round;
  }
}

TEST_F(HotValuesTest, ValuesThatExpiredAndWereLoadedAgainOutliveAScan) {
  Scan();
  now_ns_ += 10;
  EXPECT_EQ(Read(0, kHot), kHot);
  Scan();
  EXPECT_EQ(Read(0, kHot), 0U);
}

// All keys are absent at once here, so their hashes compete for places. A rare one may find none.
TEST_F(HotValuesTest, ValuesThatExpiredTogetherAndWereLoadedAgainOutliveAScan) {
  for (int round = 0; round < 3; ++round) {
    Scan();
    now_ns_ += 10;
    cache_.RemoveExpired();
    EXPECT_EQ(Read(0, kHot), kHot);
    Scan();
    EXPECT_LE(Read(0, kHot), kHot / 20) << "round " << round;
  }
}

TEST_F(HotValuesTest, AnUpdateDoesNotProtectAColdValue) {
  for (int i = 0; i < 3; ++i) cache_.Put(kHot, 1);
  Scan();
  EXPECT_FALSE(cache_.Find(kHot));
}

}  // namespace
}  // namespace blixard::memory
