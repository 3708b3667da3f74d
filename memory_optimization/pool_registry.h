// Every named pool of the process in one place, so that metrics and the daemon's status can show
// them all without knowing any.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_POOL_REGISTRY_H_
#define BLIXARD_MEMORY_OPTIMIZATION_POOL_REGISTRY_H_

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <list>
#include <mutex>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "memory_optimization/pool_config.h"
#include "memory_optimization/threads/held_over_fork.h"

namespace blixard::memory {

// What the registry asks of a pool. The calls come from any thread while the pool is registered.
class PoolStatsSource {
 public:
  virtual std::string_view name() const = 0;
  virtual PoolStats Stats() const = 0;
  // True: from now on growth aborts, and no idle object is freed.
  virtual void Seal(bool sealed) = 0;
  virtual bool is_exempt_from_registry_seal() const { return false; }
  // Frees idle objects above the configured minimum; returns how many.
  virtual size_t TrimIdle() = 0;

 protected:
  ~PoolStatsSource() = default;
};

// Thread-safe. Names need not be unique.
class PoolRegistry {
 public:
  // The registry of the process; never destroyed.
  static PoolRegistry& Global();

  // Calls `visit` for every registered pool, oldest first. Holds the registry's lock meanwhile, so
  // no pool dies under the visitor; the visitor must not construct or destroy pools, nor fork.
  void ForEach(absl::FunctionRef<void(std::string_view name, const PoolStats&)> visit) const;

  // Seals every registered pool, and every one that comes later as soon as it is registered: after
  // start-up, with all pools warmed. Seal(false) opens them again. Both skip the pools that are
  // exempt (PoolConfig), which include all of Blixard's own that a program cannot size.
  void Seal(bool sealed = true);
  // TrimIdle of every pool; returns the sum. For the owner of the process to call at intervals.
  // Holds no lock while it destroys objects, so those may own pools and caches.
  size_t TrimIdle();

  size_t size() const;

 private:
  friend class PoolRegistration;
  struct Entry {
    explicit Entry(PoolStatsSource* pool) : source(pool) {}
    PoolStatsSource* const source;
    std::atomic<int> trimmers = 0;  // changed under the mutex; the entry stays while there are any
  };
  using Entries = std::list<Entry>;

  [[gnu::constructor(internal::kForkHoldsRegistry)]] static void HoldOverForks();
  Entries::iterator Add(PoolStatsSource* source);
  void Remove(Entries::iterator entry);

  mutable std::mutex mutex_;
  std::condition_variable trimmed_;
  Entries entries_;
  bool is_sealed_ = false;
};

// Keeps `source` registered while it lives. Declare it as the last member of a pool: then the pool
// is complete whenever a visitor sees it.
class PoolRegistration {
 public:
  explicit PoolRegistration(PoolStatsSource* source);
  ~PoolRegistration();  // waits while the registry trims this pool
  PoolRegistration(const PoolRegistration&) = delete;
  PoolRegistration& operator=(const PoolRegistration&) = delete;

  // Whether the registry is trimming this pool.
  bool is_trimming() const { return entry_->trimmers > 0; }

 private:
  const PoolRegistry::Entries::iterator entry_;
};

}  // namespace blixard::memory

#endif  // BLIXARD_MEMORY_OPTIMIZATION_POOL_REGISTRY_H_
