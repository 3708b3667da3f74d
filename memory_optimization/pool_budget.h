// How large a global pool must be follows from the limits of everything that may hold its objects
// at once: queues, objects in flight, batches. The limits are declared by name and added up, so
// that raising one raises the pool, and a person can read where a pool's size comes from.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_POOL_BUDGET_H_
#define BLIXARD_MEMORY_OPTIMIZATION_POOL_BUDGET_H_

#include <atomic>
#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "memory_optimization/linking/abseil_guard.h"
#include "memory_optimization/pool_config.h"

namespace blixard::memory {

struct PoolLimit {
  std::string_view holder = {};  // who holds them: "proposal queue"
  size_t objects = 0;            // how many at most
};

// A view of limits that are declared `static constexpr` beside it.
struct PoolBudget {
  std::string_view pool = {};
  std::span<const PoolLimit> limits = {};

  // Objects that can be out at once; saturates.
  constexpr size_t Total() const {
    size_t total = 0;
    for (const PoolLimit& limit : limits) {
      const size_t sum = total + limit.objects;
      total = sum < total ? ~size_t{0} : sum;
    }
    return total;
  }
  // `config` with the total as max_size. CHECKs that there is room for min_size.
  PoolConfig Configure(PoolConfig config = {}) const;
};

namespace internal {

// The size of a process-wide pool, which a program may set until the pool is built. Thread-safe.
class SettablePoolSize {
 public:
  explicit constexpr SettablePoolSize(const PoolBudget& budget)
      : pool_(budget.pool), state_(budget.Total()) {}

  // kInvalidArgument: out of range. kFailedPrecondition: the pool was built with another size.
  absl::Status Set(size_t objects);
  size_t objects() const { return state_.load(std::memory_order_relaxed) & (kIsFinal - 1); }

  // Sets the minimum, and makes both sizes final. kInvalidArgument: above objects().
  // kFailedPrecondition: the pool was built with another minimum.
  absl::Status SetMinimum(size_t min_size);

  // Makes both sizes final, and returns the configuration of the pool. `min_size` is the default.
  PoolConfig Finalize(size_t min_size);

 private:
  static constexpr size_t kMaxObjects = size_t{1} << 30;
  static constexpr size_t kIsFinal = size_t{1} << 31;
  static constexpr int kMinimumShift = 32;

  const std::string_view pool_;
  std::atomic<size_t> state_;  // from the lowest bit: the size, kIsFinal, the minimum
};

}  // namespace internal

}  // namespace blixard::memory

#endif  // BLIXARD_MEMORY_OPTIMIZATION_POOL_BUDGET_H_
