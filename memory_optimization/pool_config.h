// What every pool is told when it is made, and what it tells about itself afterwards.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_POOL_CONFIG_H_
#define BLIXARD_MEMORY_OPTIMIZATION_POOL_CONFIG_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>

namespace blixard::memory {

// What Acquire does when `max_size` objects are out.
enum class OnExhausted : uint8_t {
  kFail,  // returns nothing: `max_size` is a hard bound
  kWait,  // waits up to `wait_at_most` for one to come back, then returns nothing
  kGrow,  // builds more and keeps them, until TrimIdle(): the pool follows its load
  kHeap,  // builds more and destroys what comes back too many: never above `max_size` idle
  // kFail if `max_size` is set, or the pool is sealed and has never grown. Otherwise kGrow, and
  // logs that once.
  kDefault,
};

// What the destructor of a pool does when objects are still out under plain guards (those in the
// owned form keep what they need alive and are no leak).
enum class OnLeak : uint8_t {
  kAbort,   // names them and aborts
  kReport,  // names them in the log, then as kAdopt
  kAdopt,   // their memory, and the pool's entry in the registry, last until they have come back
};

// A number of objects that converts to and from size_t, and knows whether it was set.
class PoolSize {
 public:
  constexpr PoolSize() = default;
  constexpr PoolSize(size_t objects) : objects_(objects) {}
  constexpr operator size_t() const { return is_set() ? objects_ : kDefault; }

  constexpr bool is_set() const { return objects_ != kUnset; }

 private:
  static constexpr size_t kDefault = 1024;
  static constexpr size_t kUnset = std::numeric_limits<size_t>::max() - 1024;  // no real size

  size_t objects_ = kUnset;  // one word, so that it passes through `...` like a size_t
};

struct PoolConfig {
  size_t min_size = 0;     // objects built by Warm() and spared by TrimIdle()
  PoolSize max_size = {};  // 1,024 unless set; at least 1 and at least min_size
  // Of idle objects, without what they own on the heap (that is the reset policy's business); what
  // comes back above it is destroyed and counted as dropped.
  size_t max_retained_bytes = std::numeric_limits<size_t>::max();
  OnExhausted on_exhausted = OnExhausted::kDefault;
  std::chrono::nanoseconds wait_at_most = std::chrono::milliseconds(100);  // kWait
  OnLeak on_leak = OnLeak::kAbort;
  // Every call takes the mutex and notes its call site, so that leaks and misuse are reported with
  // them (pool_checks.h). Always on in checked builds and under Valgrind and heaptrack.
  bool record_call_sites = false;
  // Checks and memory tools treat any access to an idle object as a bug, and checks overwrite it.
  // Set this to false if a thread, callback or registry keeps a pointer into idle objects. Types
  // that cannot be moved are always exempt.
  bool poison_idle_objects = true;
  // PoolRegistry::Seal skips this pool. For a library's private pool, which the program that seals
  // can neither size nor warm.
  bool exempt_from_registry_seal = false;
};

// A reading. With other threads at work the fields may be apart by the operations under way; with
// none they are exact, save for `peak`, which is exact while one thread uses the pool and otherwise
// an upper bound (threads are taken to have had their highest use at the same time).
struct PoolStats {
  uint64_t live = 0;                // checked out
  uint64_t idle = 0;                // kept for the next caller
  uint64_t peak = 0;                // highest `live` so far
  uint64_t acquired = 0;            // successful Acquire calls: hits + misses
  uint64_t hits = 0;                // served by an idle object
  uint64_t misses = 0;              // had to build one
  uint64_t exhausted = 0;           // refused Acquire calls
  uint64_t grown = 0;               // objects built above max_size
  uint64_t dropped = 0;             // objects destroyed on return, because enough were idle
  uint64_t returned_elsewhere = 0;  // released on another thread than the one that acquired them
  uint64_t live_bytes = 0;          // of `live`, without what objects own on the heap
  uint64_t idle_bytes = 0;
};

}  // namespace blixard::memory

#endif  // BLIXARD_MEMORY_OPTIMIZATION_POOL_CONFIG_H_
