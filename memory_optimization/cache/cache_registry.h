// Lists the ArcCaches of the process, so that monitoring can report them without knowing their
// owners.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_CACHE_CACHE_REGISTRY_H_
#define BLIXARD_MEMORY_OPTIMIZATION_CACHE_CACHE_REGISTRY_H_

#include <string_view>

#include "absl/functional/function_ref.h"
#include "memory_optimization/cache/arc_cache_stats.h"

namespace blixard::memory::internal {

using CacheVisitor = absl::FunctionRef<void(std::string_view name, const ArcCacheStats&)>;

// Visits every live cache, newest first. Names need not be unique. Thread-safe. It holds the
// registry's lock, so `visit` must not create or destroy a cache, or fork.
void ForEachCache(CacheVisitor visit);

// Keeps a cache in the registry, without allocating. Declare it as the cache's last member, so that
// a visitor sees only complete caches.
class CacheRegistration {
 public:
  using ReadStats = ArcCacheStats (*)(const void* cache);

  // `name` must outlive this object. Any thread may call `read`.
  CacheRegistration(std::string_view name, const void* cache, ReadStats read);
  ~CacheRegistration();
  CacheRegistration(const CacheRegistration&) = delete;
  CacheRegistration& operator=(const CacheRegistration&) = delete;

 private:
  friend void ForEachCache(CacheVisitor visit);

  const std::string_view name_;
  const void* const cache_;
  const ReadStats read_;
  CacheRegistration* next_ = nullptr;
  CacheRegistration** link_ = nullptr;  // the pointer that points here
};

}  // namespace blixard::memory::internal

#endif  // BLIXARD_MEMORY_OPTIMIZATION_CACHE_CACHE_REGISTRY_H_
