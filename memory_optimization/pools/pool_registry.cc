#include "memory_optimization/pool_registry.h"

#include <new>

#include "absl/cleanup/cleanup.h"

namespace blixard::memory {

PoolRegistry& PoolRegistry::Global() {
  static PoolRegistry& registry = *new PoolRegistry;
  return registry;
}

void PoolRegistry::HoldOverForks() {
  internal::HandleForks({.before = [] { Global().mutex_.lock(); },
                         .in_parent = [] { Global().mutex_.unlock(); },
                         .in_child =
                             [] {
                               // The threads that were trimming or waiting are gone.
                               for (Entry& entry : Global().entries_) entry.trimmers = 0;
                               new (&Global().trimmed_) std::condition_variable;
                               Global().mutex_.unlock();
                             }});
}

void PoolRegistry::ForEach(
    absl::FunctionRef<void(std::string_view name, const PoolStats&)> visit) const {
  const std::lock_guard lock(mutex_);
  for (const Entry& entry : entries_) visit(entry.source->name(), entry.source->Stats());
}

size_t PoolRegistry::size() const {
  const std::lock_guard lock(mutex_);
  return entries_.size();
}

void PoolRegistry::Seal(bool sealed) {
  const std::lock_guard lock(mutex_);
  is_sealed_ = sealed;
  for (const Entry& entry : entries_) {
    if (!entry.source->is_exempt_from_registry_seal()) entry.source->Seal(sealed);
  }
}

size_t PoolRegistry::TrimIdle() {
  std::unique_lock lock(mutex_);
  size_t freed = 0;
  for (Entry& entry : entries_) {
    ++entry.trimmers;
    lock.unlock();
    const absl::Cleanup relock = [&] {
      lock.lock();
      --entry.trimmers;
      trimmed_.notify_all();
    };
    freed += entry.source->TrimIdle();
  }
  return freed;
}

PoolRegistry::Entries::iterator PoolRegistry::Add(PoolStatsSource* source) {
  const std::lock_guard lock(mutex_);
  if (is_sealed_ && !source->is_exempt_from_registry_seal()) source->Seal(true);
  return entries_.emplace(entries_.end(), source);
}

void PoolRegistry::Remove(Entries::iterator entry) {
  std::unique_lock lock(mutex_);
  trimmed_.wait(lock, [&] { return entry->trimmers == 0; });
  entries_.erase(entry);
}

PoolRegistration::PoolRegistration(PoolStatsSource* source)
    : entry_(PoolRegistry::Global().Add(source)) {}

PoolRegistration::~PoolRegistration() { PoolRegistry::Global().Remove(entry_); }

}  // namespace blixard::memory
