// FlatMap beside the Abseil map that it wraps. The tables have many sizes, because the two grow at
// different loads.
#include <benchmark/benchmark.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "bench/memory_optimization/inputs.h"
#include "bench/rows.h"
#include "memory_optimization/flat_map.h"

namespace blixard::bench {
namespace {

constexpr size_t kLargestTable = 10'000;

// From 10 elements to the largest table, in steps of a quarter.
std::vector<size_t> TableSizes() {
  std::vector<size_t> sizes;
  for (size_t size = 10; size <= kLargestTable; size += size / 4) sizes.push_back(size);
  return sizes;
}

// Without `reserve`, so growth is included.
template <class Map>
Map BuildMap(const std::vector<typename Map::key_type>& keys, size_t size) {
  Map map;
  for (size_t i = 0; i < size; ++i) map[keys[i]] = i;
  return map;
}

template <class Map>
void BuildMaps(benchmark::State& state) {
  const auto keys = MakeKeys<typename Map::key_type>(kLargestTable);
  const std::vector<size_t> sizes = TableSizes();
  for (size_t next = 0; state.KeepRunningBatch(static_cast<int64_t>(sizes[next]));
       next = (next + 1) % sizes.size()) {
    benchmark::DoNotOptimize(BuildMap<Map>(keys, sizes[next]).size());
  }
}

template <class Map>
void FindInMaps(benchmark::State& state) {
  const auto keys = MakeKeys<typename Map::key_type>(kLargestTable);
  std::vector<Map> maps;
  for (const size_t size : TableSizes()) maps.push_back(BuildMap<Map>(keys, size));
  for (size_t next = 0; state.KeepRunningBatch(static_cast<int64_t>(maps[next].size()));
       next = (next + 1) % maps.size()) {
    const Map& map = maps[next];
    for (size_t i = 0, size = map.size(); i < size; ++i) {
      benchmark::DoNotOptimize(uint64_t{map.find(keys[i])->second});
    }
  }
}

// NOLINTBEGIN(clang-analyzer-cplusplus.NewDeleteLeaks): the library owns the benchmarks
template <class Key>
std::vector<Row> MapRows() {
  using Ours = memory::FlatMap<Key, uint64_t>;
  using Abseil = absl::flat_hash_map<Key, uint64_t>;
  const std::string kind = kKeyKind<Key>;
  return {{.subject = "FlatMap find, " + kind,
           .benchmark = Register("BM_FlatMapFind/" + kind, 1, FindInMaps<Ours>),
           .peers = {{.name = "absl::flat_hash_map",
                      .benchmark = Register("BM_AbseilMapFind/" + kind, 1, FindInMaps<Abseil>)}}},
          {.subject = "FlatMap build, per element, " + kind,
           .benchmark = Register("BM_FlatMapBuild/" + kind, 1, BuildMaps<Ours>),
           .peers = {{.name = "absl::flat_hash_map",
                      .benchmark = Register("BM_AbseilMapBuild/" + kind, 1, BuildMaps<Abseil>)}}}};
}
// NOLINTEND(clang-analyzer-cplusplus.NewDeleteLeaks)

const bool kMapRows = Promise(MapRows<uint64_t>()) && Promise(MapRows<std::string>());

}  // namespace
}  // namespace blixard::bench
