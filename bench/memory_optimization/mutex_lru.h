// The cache people write first: one std::mutex, a hash map, a list in the order of use. The peer of
// ArcCache.
#ifndef BLIXARD_BENCH_MEMORY_OPTIMIZATION_MUTEX_LRU_H_
#define BLIXARD_BENCH_MEMORY_OPTIMIZATION_MUTEX_LRU_H_

#include <cstddef>
#include <list>
#include <memory>
#include <mutex>
#include <utility>

#include "absl/container/flat_hash_map.h"

namespace blixard::bench {

template <class K, class V>
class MutexLru {
 public:
  explicit MutexLru(size_t max_entries) : max_entries_(max_entries) {}

  // The value is shared, because it may be evicted while the caller uses it. `factory` runs under
  // the lock, so a miss takes the lock once.
  template <class Key, class Factory>
  std::shared_ptr<const V> GetOrCreate(const Key& key, Factory factory) {
    const std::lock_guard lock(mutex_);
    if (const auto found = places_.find(key); found != places_.end()) {
      order_.splice(order_.begin(), order_, found->second);
      return order_.front().second;
    }
    order_.emplace_front(key, std::make_shared<const V>(factory()));
    places_.emplace(key, order_.begin());
    if (order_.size() > max_entries_) {
      places_.erase(order_.back().first);
      order_.pop_back();
    }
    return order_.front().second;
  }

 private:
  using Order = std::list<std::pair<K, std::shared_ptr<const V>>>;

  const size_t max_entries_;
  std::mutex mutex_;
  Order order_;  // last used first
  absl::flat_hash_map<K, typename Order::iterator> places_;
};

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_MEMORY_OPTIMIZATION_MUTEX_LRU_H_
