// The random choices of one schedule.
#ifndef BLIXARD_TESTS_SCHEDULER_GUARANTEES_RANDOM_H_
#define BLIXARD_TESTS_SCHEDULER_GUARANTEES_RANDOM_H_

#include <cstdint>
#include <iterator>

#include "memory_optimization/split_mix.h"

namespace blixard::scheduler::lifecycle::guarantees {

class Random {
 public:
  explicit Random(uint64_t seed) : random_(seed) {}

  uint64_t Next() { return random_.Next(); }
  bool OneIn(uint64_t n) { return random_.Below(n) == 0; }
  // Includes both ends.
  int Between(int low, int high) { return low + static_cast<int>(random_.Below(high - low + 1)); }
  // `values` must not be empty.
  template <class Container>
  auto Pick(const Container& values) {
    return *std::next(values.begin(), Between(0, static_cast<int>(values.size()) - 1));
  }

 private:
  memory::SplitMix random_;
};

}  // namespace blixard::scheduler::lifecycle::guarantees

#endif  // BLIXARD_TESTS_SCHEDULER_GUARANTEES_RANDOM_H_
