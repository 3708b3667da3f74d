// CPU time, which other load on the machine distorts less than elapsed time.
#ifndef BLIXARD_BENCH_CPU_TIME_H_
#define BLIXARD_BENCH_CPU_TIME_H_

#include <sys/types.h>

#include <cstdlib>
#include <ctime>

namespace blixard::bench {

inline double CpuSecondsOf(const auto& function) {
  const std::clock_t start = std::clock();
  function();
  return static_cast<double>(std::clock() - start) / CLOCKS_PER_SEC;
}

// Since the start of another process. Aborts if it has ended.
inline double CpuSecondsOfProcess(pid_t process) {
  clockid_t clock{};
  timespec time{};
  if (clock_getcpuclockid(process, &clock) != 0 || clock_gettime(clock, &time) != 0) std::abort();
  return static_cast<double>(time.tv_sec) + 1e-9 * static_cast<double>(time.tv_nsec);
}

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_CPU_TIME_H_
