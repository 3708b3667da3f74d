#include "memory_optimization/cache/cache_registry.h"

#include <mutex>

#include "memory_optimization/threads/held_over_fork.h"

namespace blixard::memory::internal {
namespace {

constinit std::mutex registry_mutex;
constinit CacheRegistration* first_cache = nullptr;

// ForEachCache takes each cache's mutex under this one, so a fork must lock them in that order.
[[gnu::constructor(kForkHoldsRegistry)]] void HoldOverForks() { LockOverForks<registry_mutex>(); }

}  // namespace

void ForEachCache(CacheVisitor visit) {
  const std::lock_guard lock(registry_mutex);
  for (const CacheRegistration* each = first_cache; each != nullptr; each = each->next_) {
    visit(each->name_, each->read_(each->cache_));
  }
}

CacheRegistration::CacheRegistration(std::string_view name, const void* cache, ReadStats read)
    : name_(name), cache_(cache), read_(read) {
  const std::lock_guard lock(registry_mutex);
  next_ = first_cache;
  link_ = &first_cache;
  if (next_ != nullptr) next_->link_ = &next_;
  first_cache = this;
}

CacheRegistration::~CacheRegistration() {
  const std::lock_guard lock(registry_mutex);
  *link_ = next_;
  if (next_ != nullptr) next_->link_ = link_;
}

}  // namespace blixard::memory::internal
