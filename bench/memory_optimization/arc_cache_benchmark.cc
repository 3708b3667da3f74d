// ArcCache beside a mutex LRU: the time of a read, and how often a value is there at all. Then what
// compression saves on a text like those that are cached.
#include <benchmark/benchmark.h>

#include <cstdint>
#include <random>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "bench/memory_optimization/cache_traces.h"
#include "bench/memory_optimization/inputs.h"
#include "bench/memory_optimization/mutex_lru.h"
#include "bench/memory_optimization/sleeping_threads.h"
#include "bench/rows.h"
#include "memory_optimization/arc_cache.h"
#include "memory_optimization/cache/compressed_block.h"

namespace blixard::bench {
namespace {

using memory::ArcCache;

constexpr size_t kEntries = 100;
constexpr size_t kHotKeys = 32;
// A cold key is read again only long after both caches have forgotten it.
constexpr size_t kColdKeys = 4096;
constexpr size_t kMaxThreads = 2;

template <class Key>
const std::vector<Key>& Keys() {
  static const auto& keys = *new std::vector(MakeKeys<Key>(kHotKeys + kMaxThreads * kColdKeys));
  return keys;
}

uint64_t LoadValue() { return 1; }

template <class Key>
struct Ours {
  uint64_t Read(const Key& key) { return **cache.GetOrCreate(key, LoadValue); }
  ArcCache<Key, uint64_t> cache{{.max_entries = kEntries}};
};
template <class Key>
struct Lru {
  uint64_t Read(const Key& key) { return *cache.GetOrCreate(key, LoadValue); }
  MutexLru<Key, uint64_t> cache{kEntries};
};

// Threads share the hot keys. Loading costs nothing, so a miss shows only the cache's own work.
template <template <class> class Cache, class Key>
void ReadKeys(benchmark::State& state, Cache<Key>& cache, size_t misses_in_ten) {
  const Key* const hot = Keys<Key>().data();
  const Key* const cold = hot + kHotKeys + static_cast<size_t>(state.thread_index()) * kColdKeys;
  size_t next_hot = 0;
  size_t next_cold = 0;
  while (state.KeepRunningBatch(10)) {
    for (size_t i = 0; i < 10; ++i) {
      const Key& key =
          i < misses_in_ten ? cold[next_cold++ % kColdKeys] : hot[next_hot++ % kHotKeys];
      benchmark::DoNotOptimize(cache.Read(key));
    }
  }
}

template <template <class> class Cache, class Key>
void ReadCache(benchmark::State& state, size_t misses_in_ten) {
  static auto& cache = *new Cache<Key>;
  ReadKeys(state, cache, misses_in_ten);
}

// The sleeping threads have read the same cache.
std::string MissBeside(int sleeping_threads) {
  return Register(absl::StrCat("BM_ArcCacheMissBeside/", sleeping_threads), 1, [=](auto& state) {
    Ours<uint64_t> cache;
    const SleepingThreads sleeping(sleeping_threads, [&] { cache.Read(Keys<uint64_t>()[0]); });
    ReadKeys(state, cache, 10);
  });
}

template <class Key>
Row ReadRow(size_t misses_in_ten, int threads) {
  const std::string name = absl::StrCat("/", kKeyKind<Key>, "/", misses_in_ten);
  const auto add = [&](const char* cache, auto read) {
    return Register(cache + name, threads, [=](auto& state) { read(state, misses_in_ten); });
  };
  return {
      .subject = absl::StrCat("ArcCache of 100 ", kKeyKind<Key>, ", ", 10 * misses_in_ten,
                              " % misses", threads > 1 ? ", 2 threads" : ""),
      .benchmark = add("BM_ArcCacheRead", ReadCache<Ours, Key>),
      .peers = {{.name = "mutex LRU", .benchmark = add("BM_MutexLruRead", ReadCache<Lru, Key>)}}};
}

constexpr size_t kTraceEntries = 1'000;

double ArcCacheRatio(const std::vector<uint64_t>& trace) {
  ArcCache<uint64_t, uint64_t> cache({.max_entries = kTraceEntries});
  for (const uint64_t key : trace) cache.GetOrCreate(key, [key] { return key; }).IgnoreError();
  return cache.Stats().HitRatio();
}

double MutexLruRatio(const std::vector<uint64_t>& trace) {
  MutexLru<uint64_t, uint64_t> cache(kTraceEntries);
  double misses = 0;
  for (const uint64_t key : trace) cache.GetOrCreate(key, [&] { return ++misses, key; });
  return 1 - misses / static_cast<double>(trace.size());
}

Row HitRatioRow(const std::string& name, std::vector<uint64_t> (*make_trace)()) {
  const auto add = [&](const char* cache, auto ratio) {
    return Register(cache + name, 1, [=](benchmark::State& state) {
      const std::vector<uint64_t> trace = make_trace();
      double hit_percent = 0;
      for (auto _ : state) hit_percent = 100 * ratio(trace);
      state.counters["hit_percent"] = hit_percent;
    });
  };
  return {.subject = "ArcCache hit ratio, " + name,
          .benchmark = add("BM_ArcCacheHits/", ArcCacheRatio),
          .counter = "hit_percent",
          .unit = "%",
          .higher_is_better = true,
          .peers = {{.name = "LRU", .benchmark = add("BM_MutexLruHits/", MutexLruRatio)}}};
}

std::string MakeInventory() {
  std::mt19937 random(1);
  std::string text = "[";
  for (int i = 0; i < 1'000; ++i) {
    absl::StrAppend(&text, R"({"node":"node-)", i, R"(","zone":"zone-)", random() % 3,
                    R"(","rack":"rack-)", random() % 40, R"(","vcpus":)", 8 << random() % 4,
                    R"(,"memory_mib":)", 1024 * (random() % 512), R"(,"used_mib":)",
                    random() % 65536, R"(,"labels":{"disk":"ssd","gpu":"none"}},)", "\n");
  }
  return text + "]";
}

void RunDecompression(benchmark::State& state, memory::Compression compression) {
  const std::string text = MakeInventory();
  memory::CompressionContext context;
  std::string scratch;
  const auto block = memory::CompressedBlock::Compress(text, compression, context);
  for (auto _ : state) benchmark::DoNotOptimize(block->Decompress(scratch, context));
  state.counters["text_per_stored"] =
      static_cast<double>(text.size()) / static_cast<double>(block->stored().size());
  state.SetBytesProcessed(state.iterations() * static_cast<int64_t>(text.size()));
}
void BM_InventoryZstd(benchmark::State& state) {
  RunDecompression(state, memory::Compression::kZstd);
}
void BM_InventoryLz4(benchmark::State& state) {
  RunDecompression(state, memory::Compression::kLz4);
}
BENCHMARK(BM_InventoryZstd);
BENCHMARK(BM_InventoryLz4);

const bool kRows = Promise({
    ReadRow<uint64_t>(0, 1),
    ReadRow<std::string>(0, 1),
    ReadRow<uint64_t>(1, 1),
    ReadRow<std::string>(1, 1),
    ReadRow<uint64_t>(10, 1),
    ReadRow<std::string>(10, 1),
    ReadRow<std::string>(0, 2),
    ReadRow<std::string>(1, 2),
    {.subject = "ArcCache miss beside 128 sleeping threads",
     .benchmark = MissBeside(128),
     .peers = {{.name = "without them", .benchmark = MissBeside(0), .ratio = 0.5}}},
    HitRatioRow("zipf 0.99", [] { return MakeTrace({}); }),
    HitRatioRow("zipf 0.99 with scans",
                [] { return MakeTrace({.scan_every = 10'000, .scan_length = 2'000}); }),
    HitRatioRow("moving window", MakeMovingWindowTrace),
    {.subject = "compression ratio of a JSON inventory, zstd level 1",
     .benchmark = "BM_InventoryZstd",
     .counter = "text_per_stored",
     .unit = "times",
     .higher_is_better = true,
     .peers = {{.name = "LZ4", .benchmark = "BM_InventoryLz4"}}},
});

}  // namespace
}  // namespace blixard::bench
