#include "memory_optimization/pools/adopted_pools.h"

#include <mutex>
#include <utility>

#include "memory_optimization/threads/held_over_fork.h"

namespace blixard::memory {
namespace {

using internal::AdoptedPool;

// Trivially destructible: usable from static destructors.
constinit std::mutex adopted_mutex;
constinit AdoptedPool* first_adopted = nullptr;

[[gnu::constructor(internal::kForkHoldsAdoptedPools)]] void HoldAdoptedOverForks() {
  internal::LockOverForks<adopted_mutex>();
}

}  // namespace

void internal::AdoptPool(AdoptedPool* pool) {
  const std::lock_guard lock(adopted_mutex);
  pool->next_adopted = std::exchange(first_adopted, pool);
}

size_t ReclaimAdoptedPools() {
  AdoptedPool* empty = nullptr;
  size_t left = 0;
  std::unique_lock lock(adopted_mutex);
  for (AdoptedPool** link = &first_adopted; *link != nullptr;) {
    AdoptedPool* pool = *link;
    if (pool->IsInUse()) {
      ++left;
      link = &pool->next_adopted;
    } else {
      *link = pool->next_adopted;
      pool->next_adopted = empty;
      empty = pool;
    }
  }
  lock.unlock();  // their destructors may end other pools
  while (empty != nullptr) delete std::exchange(empty, empty->next_adopted);
  return left;
}

}  // namespace blixard::memory
