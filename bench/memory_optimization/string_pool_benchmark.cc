// A hit in the string pool beside the fastest lookup that a program could use instead: an Abseil
// set without any lock, which is safe only while no thread inserts. Two thread-safe sets follow.
#include <benchmark/benchmark.h>
#include <tbb/concurrent_unordered_set.h>

#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <random>
#include <string>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/hash/hash.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "bench/memory_optimization/inputs.h"
#include "bench/rows.h"
#include "memory_optimization/string_pool.h"

namespace blixard::bench {
namespace {

using memory::StringPool;

// Lets TBB's set, whose lookups take no lock, find a view without building a string.
struct ViewHash : absl::Hash<absl::string_view> {
  struct transparent_key_equal : std::equal_to<absl::string_view> {
    using is_transparent = void;
  };
};

// The tables have the same names, and all threads and repetitions share them. The queries lie in
// one buffer, as they do in a request, in another order than that of their insertion.
struct Tables {
  void Fill(size_t count, Lengths lengths) {
    std::vector<std::string> names = MakeNames(count, lengths);
    for (const std::string& name : names) {
      pool.Intern(name).IgnoreError();
      set.insert(name);
      concurrent_set.insert(name);
    }
    std::shuffle(names.begin(), names.end(), std::mt19937_64(7));
    buffer.reserve(count * lengths.longest);
    for (const std::string& name : names) {
      queries.emplace_back(buffer.data() + buffer.size(), name.size());
      buffer += name;
    }
  }

  std::once_flag filled;
  StringPool pool;
  absl::flat_hash_set<std::string> set;
  std::mutex mutex;
  tbb::concurrent_unordered_set<std::string, ViewHash, ViewHash::transparent_key_equal>
      concurrent_set;
  std::string buffer;
  std::vector<absl::string_view> queries;
};

Row HitRow(size_t count, Lengths lengths, int threads) {
  const auto tables = std::make_shared<Tables>();
  const std::string bytes = lengths.shortest == lengths.longest
                                ? absl::StrCat(lengths.shortest)
                                : absl::StrCat(lengths.shortest, " to ", lengths.longest);
  const auto add = [&](const char* table, auto find) {
    const std::string name =
        absl::StrCat(table, "/", count, "/", lengths.shortest, "-", lengths.longest);
    return Register(name, threads, [=](benchmark::State& state) {
      Tables& all = *tables;
      std::call_once(all.filled, [&] { all.Fill(count, lengths); });
      while (state.KeepRunningBatch(static_cast<int64_t>(count))) {
        for (const absl::string_view text : all.queries) benchmark::DoNotOptimize(find(all, text));
      }
    });
  };
  const auto intern = [](Tables& all, absl::string_view text) {
    return all.pool.Intern(text)->text();
  };
  const auto find = [](Tables& all, absl::string_view text) { return &*all.set.find(text); };
  const auto find_locked = [find](Tables& all, absl::string_view text) {
    const std::lock_guard lock(all.mutex);
    return find(all, text);
  };
  const auto find_concurrent = [](Tables& all, absl::string_view text) {
    return &*all.concurrent_set.find(text);
  };
  return {
      .subject = absl::StrCat("string pool hit, ", count, " names of ", bytes, " bytes",
                              threads > 1 ? ", 2 threads" : ""),
      .benchmark = add("BM_StringPoolHit", intern),
      .peers = {
          {.name = "absl::flat_hash_set, no lock", .benchmark = add("BM_AbseilSetHit", find)},
          {.name = "absl::flat_hash_set, mutex", .benchmark = add("BM_LockedSetHit", find_locked)},
          {.name = "tbb::concurrent_unordered_set",
           .benchmark = add("BM_TbbSetHit", find_concurrent)}}};
}

// Everything that the pool holds, by its own accounts.
void BM_StringPoolMemory(benchmark::State& state) {
  const auto strings = static_cast<size_t>(state.range(0));
  for (auto _ : state) {
    StringPool pool({.max_strings = 2 * strings});
    for (const std::string& name : MakeNames(strings, {18, 18})) pool.Intern(name).IgnoreError();
    state.counters["bytes_per_string"] =
        static_cast<double>(pool.Stats().memory_bytes) / static_cast<double>(strings);
  }
}
BENCHMARK(BM_StringPoolMemory)->Arg(100'000)->Iterations(1);

// One row for each class of lengths that either side hashes differently.
const bool kStringRows = Promise({
    HitRow(1000, {4, 7}, 1),
    HitRow(1000, {8, 8}, 1),
    HitRow(1000, {9, 16}, 1),
    HitRow(1000, {17, 32}, 1),
    HitRow(1000, {33, 64}, 1),
    HitRow(100'000, {}, 1),
    HitRow(100'000, {}, 2),
    {.subject = "string pool memory, 18-character strings, all included",
     .benchmark = "BM_StringPoolMemory/100000/iterations:1",
     .counter = "bytes_per_string",
     .unit = "bytes"},
});

}  // namespace
}  // namespace blixard::bench
