// Typed pools: objects are built once, checked out behind a guard, and kept with the capacity of
// their containers, so that steady traffic allocates nothing.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_OBJECT_POOL_H_
#define BLIXARD_MEMORY_OPTIMIZATION_OBJECT_POOL_H_

#include <concepts>
#include <cstddef>
#include <new>
#include <string_view>
#include <type_traits>
#include <utility>

#include "memory_optimization/pool_config.h"
#include "memory_optimization/pools/call_site.h"
#include "memory_optimization/pools/object_pool_core.h"
#include "memory_optimization/pools/pooled.h"

namespace blixard::memory {

namespace internal {

template <class T>
concept HasReset = requires(T& object) { object.Reset(); };
template <class T>
concept HasClear = requires(T& object) { object.Clear(); };

template <class Class>
Class* DeclaringClass(void (Class::*)());

// A stream's clear() resets only its error flags, and an inherited one misses the members that a
// derived class adds.
template <class T>
concept IsClearableContainer = requires(T& object) {
  object.begin() != object.end();
  requires sizeof(*internal::DeclaringClass(&T::clear)) == sizeof(T);
};

}  // namespace internal

// A policy runs on release, before the object waits for its next user. It is a type with a static
// Reset(T&). An object whose policy throws is destroyed instead.
//
// The default policy calls T::Reset(), or else T::Clear(), or else a container's clear(). Any other
// type does not compile, so that no user sees the data of the last one by accident. See also
// ClearKeepingCapacity (vector_pool.h), which limits a container's capacity.
struct ResetOrClear {
  template <class T>
  static void Reset(T& object) {
    if constexpr (internal::HasReset<T>) {
      object.Reset();
    } else if constexpr (internal::HasClear<T>) {
      object.Clear();
    } else if constexpr (internal::IsClearableContainer<T>) {
      object.clear();
    } else {
      static_assert(
          internal::IsClearableContainer<T>,
          "this pool would hand out its last user's data: give T, or a struct that "
          "wraps it, a public Reset(), which may be empty, or use ObjectPool<T, KeepContent>");
    }
  }
};

// The policy for objects whose next user may see their content, e.g. connections.
struct KeepContent {
  template <class T>
  static void Reset(T& /*object*/) noexcept {}
};

// Thread-safe; objects may be released on any thread, at any time: from destructors of thread-local
// and static objects too. PoolConfig::on_leak decides what happens to objects that are still in use
// when the pool is destroyed. Misuse: pool_checks.h.
//
// Acquire and release on one thread are plain loads and stores, no atomic read-modify-write; at
// most 128 objects wait with each thread, the others in a depot behind a mutex.
template <class T, class Policy = ResetOrClear>
class ObjectPool final {
 public:
  using Site = CallSite;

  explicit ObjectPool(std::string_view name, const PoolConfig& config = {})
      : core_(new Core(name, config, &Core::ConstructDefault)), key_(core_->key()) {}
  // Builds each object with `factory()`, so T needs no default, copy or move constructor. Acquire
  // and Warm call the factory without a lock, possibly on several threads at once. The default
  // policy then needs T::Reset() or T::Clear(), because clear() would undo the factory's work.
  template <std::copy_constructible Factory>
    requires std::same_as<std::invoke_result_t<const Factory&>, T>
  ObjectPool(std::string_view name, const PoolConfig& config, Factory factory)
      : core_(new Core(name, config,
                       [make = std::move(factory)](void* place) { return new (place) T(make()); })),
        key_(core_->key()) {
    static_assert(
        !std::same_as<Policy, ResetOrClear> || internal::HasReset<T> || internal::HasClear<T>,
        "the default policy cannot restore what the factory built: give T, or a struct that wraps "
        "it, a public Reset(), which may be empty, or use ObjectPool<T, KeepContent>");
  }
  ~ObjectPool() { core_->Unref(); }
  ObjectPool(const ObjectPool&) = delete;
  ObjectPool& operator=(const ObjectPool&) = delete;

  // An object in the state its policy left it in, or a newly built one. Empty guard: exhausted, see
  // OnExhausted. Allocates only when it builds. An exception from the factory, T's constructor or
  // operator new passes through and leaves the pool unchanged.
  Pooled<T, Policy> Acquire(Site site = Site::current()) { return Pooled<T, Policy>(Take(site)); }
  // The same for a guard that may outlive the pool. Costs two atomic increments more.
  OwnedPooled<T, Policy> AcquireOwned(Site site = Site::current()) {
    return OwnedPooled<T, Policy>(Take(site), core_);
  }

  // Puts an object that was detached from this pool's guard under a guard again.
  Pooled<T, Policy> Attach(T* object) { return Pooled<T, Policy>(core_->Attach(object)); }

  // Builds objects until `min_size` exist, or as many as max_retained_bytes allows to be idle.
  void Warm(Site site = Site::current()) { core_->Warm(site); }
  // Destroys idle objects until `min_size` exist; returns how many. To be called at intervals by
  // who knows the load: the pool has no clock.
  size_t TrimIdle() { return core_->TrimIdle(); }
  // From now on, until Seal(false), growing aborts naming the call site, and the pool keeps all its
  // objects, in spite of TrimIdle, kHeap and max_retained_bytes.
  void Seal(bool sealed = true) { core_->Seal(sealed); }

  std::string_view name() const { return core_->name(); }
  const PoolConfig& config() const { return core_->config(); }
  PoolStats Stats() const { return core_->Stats(); }

 private:
  using Core = internal::ObjectPoolCore<T, Policy>;
  using Taken = typename Core::Taken;

  [[gnu::always_inline]] Taken Take(Site site) {
    const Taken taken = Core::TryAcquire(key_, site);
    if (taken.object == nullptr) [[unlikely]]
      return TakeFromDepot(site);
    return taken;
  }
  [[gnu::noinline]] Taken TakeFromDepot(Site site) { return core_->AcquireFromDepot(site); }

  Core* const core_;
  const internal::MagazineKey key_;  // a copy: one pointer less to follow
};

}  // namespace blixard::memory

#endif  // BLIXARD_MEMORY_OPTIMIZATION_OBJECT_POOL_H_
