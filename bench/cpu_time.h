// CPU time, which other load on the machine distorts less than elapsed time.
#ifndef BLIXARD_BENCH_CPU_TIME_H_
#define BLIXARD_BENCH_CPU_TIME_H_

#include <sys/types.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <string>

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

// Of all CPUs, with kernel threads, interrupts and unrelated programs. Only differences have a
// meaning. It is the time that was not idle, because the kernel only samples the busy times.
inline double CpuSecondsOfMachine() {
  std::ifstream stat("/proc/stat");
  std::string label;
  std::array<double, 5> ticks{};  // user, nice, system, idle and iowait
  stat >> label;
  for (double& each : ticks) stat >> each;
  if (!stat) std::abort();
  const std::chrono::duration<double> now = std::chrono::steady_clock::now().time_since_epoch();
  return (now.count() * static_cast<double>(sysconf(_SC_NPROCESSORS_ONLN))) -
         ((ticks[3] + ticks[4]) / static_cast<double>(sysconf(_SC_CLK_TCK)));
}

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_CPU_TIME_H_
