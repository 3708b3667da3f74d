// The baseline of ArcCache: one std::mutex, a hash map, and a list in the order of use. Like
// ArcCache, it loads outside its lock, once per key. Unlike it, it does not handle a failed load.
#ifndef BLIXARD_BENCH_MEMORY_OPTIMIZATION_MUTEX_LRU_H_
#define BLIXARD_BENCH_MEMORY_OPTIMIZATION_MUTEX_LRU_H_

#include <condition_variable>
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

  // The value is shared, because it may be evicted while the caller uses it.
  template <class Key, class Factory>
  std::shared_ptr<const V> GetOrCreate(const Key& key, Factory factory) {
    std::unique_lock lock(mutex_);
    for (auto found = places_.find(key); found != places_.end(); found = places_.find(key)) {
      if (found->second->second != nullptr) {
        order_.splice(order_.begin(), order_, found->second);
        return order_.front().second;
      }
      loaded_.wait(lock);
    }
    const auto place = loading_.emplace(loading_.end(), key, nullptr);
    places_.emplace(key, place);
    lock.unlock();
    auto value = std::make_shared<const V>(factory());
    lock.lock();
    place->second = value;
    order_.splice(order_.begin(), loading_, place);
    if (order_.size() > max_entries_) {
      places_.erase(order_.back().first);
      order_.pop_back();
    }
    loaded_.notify_all();
    return value;
  }

 private:
  using Order = std::list<std::pair<K, std::shared_ptr<const V>>>;

  const size_t max_entries_;
  std::mutex mutex_;
  std::condition_variable loaded_;
  Order order_;    // last used first
  Order loading_;  // without values
  absl::flat_hash_map<K, typename Order::iterator> places_;
};

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_MEMORY_OPTIMIZATION_MUTEX_LRU_H_
