// The keys of the memory benchmarks, and the registration of a benchmark for a row.
#ifndef BLIXARD_BENCH_MEMORY_OPTIMIZATION_INPUTS_H_
#define BLIXARD_BENCH_MEMORY_OPTIMIZATION_INPUTS_H_

#include <benchmark/benchmark.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <random>
#include <string>
#include <type_traits>
#include <vector>

namespace blixard::bench {

// In bytes, both included. The shortest is at least 4.
struct Lengths {
  size_t shortest = 4;
  size_t longest = 64;
};

// Distinct names with uniformly distributed lengths, in random order. As with real names, only the
// last few characters differ. At most 26^4 names.
inline std::vector<std::string> MakeNames(size_t count, Lengths lengths = {}) {
  std::mt19937_64 random(1);
  std::vector<std::string> names;
  for (size_t i = 0; i < count; ++i) {
    const size_t length = lengths.shortest + random() % (lengths.longest - lengths.shortest + 1);
    std::string& name = names.emplace_back(length, 'n');
    for (size_t digit = 1, rest = i; digit <= 4; ++digit, rest /= 26) {
      name[length - digit] = static_cast<char>('a' + rest % 26);
    }
  }
  std::shuffle(names.begin(), names.end(), random);
  return names;
}

// Random numbers, or names of 4 to 64 bytes.
template <class Key>
std::vector<Key> MakeKeys(size_t count) {
  if constexpr (std::is_same_v<Key, std::string>) {
    return MakeNames(count);
  } else {
    std::vector<Key> keys(count);
    std::generate(keys.begin(), keys.end(), std::mt19937_64(1));
    return keys;
  }
}

template <class Key>
inline constexpr const char* kKeyKind = std::is_same_v<Key, std::string> ? "names" : "numbers";

// Returns the name under which the results appear.
inline std::string Register(const std::string& name, int threads,
                            const std::function<void(benchmark::State&)>& run) {
  // NOLINTNEXTLINE(clang-analyzer-cplusplus.NewDeleteLeaks): the library owns the benchmark
  benchmark::RegisterBenchmark(name.c_str(), run)->Threads(threads)->UseRealTime();
  return name + "/real_time/threads:" + std::to_string(threads);
}

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_MEMORY_OPTIMIZATION_INPUTS_H_
