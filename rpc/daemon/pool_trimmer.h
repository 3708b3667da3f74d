// Frees the idle objects that a burst has left in the process's pools.
#ifndef BLIXARD_RPC_DAEMON_POOL_TRIMMER_H_
#define BLIXARD_RPC_DAEMON_POOL_TRIMMER_H_

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>

namespace blixard::rpc {

// Trims once the load has stayed below a quarter of its peak for a minute. The load is the rate of
// acquisitions from all pools. The number of idle objects would not do: under steady load, each
// snapshot returns buffers that the log needs again. Not thread-safe.
class PoolTrimmer {
 public:
  static constexpr std::chrono::seconds kInterval{5};
  static constexpr size_t kQuietIntervals = 12;

  // Call it every kInterval.
  void Tick();

 private:
  uint64_t acquired_ = 0;  // in total, at the last tick
  size_t ticks_ = 0;
  // Acquisitions per interval.
  std::array<uint64_t, kQuietIntervals> recent_ = {};
  uint64_t peak_ = 0;  // since the last trim
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_DAEMON_POOL_TRIMMER_H_
