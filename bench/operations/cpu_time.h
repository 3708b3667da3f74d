// CPU time, which other load on the machine distorts less than elapsed time.
#ifndef BLIXARD_BENCH_OPERATIONS_CPU_TIME_H_
#define BLIXARD_BENCH_OPERATIONS_CPU_TIME_H_

#include <ctime>

namespace blixard::bench {

inline double CpuSecondsOf(const auto& function) {
  const std::clock_t start = std::clock();
  function();
  return static_cast<double>(std::clock() - start) / CLOCKS_PER_SEC;
}

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_OPERATIONS_CPU_TIME_H_
