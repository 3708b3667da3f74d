// The part of an object pool that lasts as long as anything needs it: the pool itself, guards in
// the owned form, objects that outlived a pool that adopts them.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_POOLS_OBJECT_POOL_CORE_H_
#define BLIXARD_MEMORY_OPTIMIZATION_POOLS_OBJECT_POOL_CORE_H_

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <new>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "memory_optimization/logging/check.h"
#include "memory_optimization/pool_checks.h"
#include "memory_optimization/pool_config.h"
#include "memory_optimization/pool_registry.h"
#include "memory_optimization/pools/adopted_pools.h"
#include "memory_optimization/pools/call_site.h"
#include "memory_optimization/pools/magazine.h"
#include "memory_optimization/pools/magazine_depot.h"
#include "memory_optimization/pools/memory_annotations.h"
#include "memory_optimization/pools/object_record.h"

namespace blixard::memory::internal {

template <class T, class Policy>
class ObjectPoolCore final : public PoolStatsSource, public AdoptedPool {
 public:
  using Site = CallSite;

  // An object and whose magazine it goes back to. Released by the thread of that magazine, it needs
  // no look at the pool.
  struct Taken {
    T* object = nullptr;
    Magazine* magazine = nullptr;
  };

  // Constructs a T at `place`.
  using Constructor = std::function<T*(void* place)>;
  static T* ConstructDefault(void* place) { return new (place) T(); }

  ObjectPoolCore(std::string_view name, const PoolConfig& config, Constructor construct)
      : name_(name),
        config_(Checked(name, config)),
        construct_(std::move(construct)),
        is_recorded_(kCheckedPools || config.record_call_sites || MemoryToolWatches()),
        depot_(DepotOptions()) {
    if (is_recorded_) AnnouncePool(this);
  }
  ~ObjectPoolCore() override {
    if (is_recorded_) RetirePool(this);
  }

  // `key` is the depot's. Null: AcquireFromDepot.
  [[gnu::always_inline]] static Taken TryAcquire(const MagazineKey& key,
                                                 [[maybe_unused]] Site site) {
    Magazine* own = key.Find();
    T* object = static_cast<T*>(own->slots.TryTake());
    if constexpr (kCheckedPools) {
      if (object != nullptr) RecordOf(object)->NoteLive(site);
    }
    return {.object = object, .magazine = own};
  }
  Taken AcquireFromDepot(Site site) {
    const MagazineDepot::Grant grant = depot_.TakeFromDepot(site);
    if (grant.is_empty()) return {};
    T* object = grant.may_build ? BuildGranted(grant, site) : static_cast<T*>(grant.item);
    if (is_recorded_) RecordOf(object)->NoteLive(site);
    return {.object = object, .magazine = depot_.FindOwnMagazine()};
  }
  const MagazineKey& key() const { return depot_.key(); }

  // From a guard on any thread, not in checked builds. With a Taken as the parameter, g++ would
  // pack every guard into a vector register and read it back through the stack.
  [[gnu::always_inline]] static void Release(T* object, Magazine* magazine) noexcept {
    ObjectHeader* header = HeaderOf(object);
    if (header->state.load(std::memory_order_relaxed) != ObjectState::kGuarded) [[unlikely]]
      return ReleaseRecordedOrReport(object, magazine);
    if (!Reset(object)) [[unlikely]]
      return CoreOf(header)->depot_.Discard(object);
    // Only now, because a fiber may have moved to another thread during Reset.
    if (!magazine->IsOfThisThread()) [[unlikely]]
      return ReturnElsewhere(object, magazine);
    if (!magazine->slots.TryPut(object)) [[unlikely]]
      CoreOf(header)->depot_.PutIntoDepot(object);
  }
  // The same for recorded pools. `generation` is the guard's, 0 where guards
  // carry none; `released_at` lies in the code that releases.
  [[gnu::noinline]] static void ReleaseWithCare(Taken taken, uint32_t generation,
                                                const void* released_at) noexcept {
    ObjectPoolCore* core = CoreOf(HeaderOf(taken.object));
    if (!RecordOf(taken.object)->NoteReturn(generation, released_at)) return;
    const bool is_reset = Reset(taken.object);
    RecordOf(taken.object)->Bury();
    if (!is_reset) return core->depot_.Discard(taken.object);
    core->Return(taken);
  }

  // False: it was not under a guard, which was reported.
  static bool Detach(T* object, uint32_t generation) {
    ObjectHeader* header = HeaderOf(object);
    if constexpr (kCheckedPools) {
      if (!IsCurrent(object, generation)) return false;
    }
    ObjectState state = header->state.load(std::memory_order_relaxed);
    if (state != ObjectState::kGuarded && state != ObjectState::kRecorded) {
      ReportBadRelease(header, object);
      return false;
    }
    header->state.store(ObjectState::kDetached, std::memory_order_relaxed);
    return true;
  }

  // Without object: it was not detached from this pool, which was reported.
  Taken Attach(T* object) {
    BLIXARD_CHECK(object != nullptr) << "object pool \"" << name_ << "\": attach of nullptr";
    ObjectHeader* header = HeaderOf(object);
    if (header->pool != this) {
      ReportPoolMisuse({.misuse = PoolMisuse::kForeignObject, .pool = name_, .object = object});
      return {};
    }
    ObjectState state = ObjectState::kDetached;
    const ObjectState guarded = is_recorded_ ? ObjectState::kRecorded : ObjectState::kGuarded;
    if (!header->state.compare_exchange_strong(state, guarded)) {
      ReportPoolMisuse(Describe(PoolMisuse::kNotDetached, object));
      return {};
    }
    return {.object = object, .magazine = depot_.FindOwnMagazine()};
  }

  // Checked builds: whether the guard of `generation` still owns the object; if not, that was
  // reported.
  static bool IsCurrent(T* object, uint32_t generation) {
    const ObjectRecord* record = RecordOf(object);
    if (record->generation() == generation) return true;
    ReportPoolMisuse(record->Describe(PoolMisuse::kUseAfterReturn));
    return false;
  }
  static uint32_t GenerationOf(T* object) {
    return kCheckedPools ? RecordOf(object)->generation() : 0;
  }

  void Warm(Site site) {
    while (depot_.CountItems() < config_.min_size) {
      depot_.CheckMayGrow(site);
      std::unique_ptr<T, Disposer> object(Build(), Disposer{this});
      if (is_recorded_) RecordOf(object.get())->Bury();
      if (!depot_.AddIdle(object.get(), config_.min_size)) break;  // max_retained_bytes
      object.release();
    }
  }

  std::string_view name() const override { return name_; }
  const PoolConfig& config() const { return config_; }
  void Seal(bool sealed) override { depot_.Seal(sealed); }
  bool is_exempt_from_registry_seal() const override { return config_.exempt_from_registry_seal; }
  size_t TrimIdle() override { return depot_.Trim(config_.min_size); }
  PoolStats Stats() const override {
    PoolStats stats = depot_.Stats();
    stats.live_bytes = stats.live * ObjectBytes();
    stats.idle_bytes = stats.idle * ObjectBytes();
    return stats;
  }
  // Trimming runs destructors, which may destroy a pool and thereby reclaim the adopted ones.
  bool IsInUse() const override { return depot_.Stats().live > 0 || registration_.is_trimming(); }

  void Ref() { references_.fetch_add(1, std::memory_order_relaxed); }
  // The last one out decides what becomes of objects that are still out under plain guards.
  void Unref() {
    if (references_.fetch_sub(1, std::memory_order_acq_rel) > 1) return;
    const uint64_t live = depot_.Stats().live;
    if (live == 0) {
      delete this;
    } else {
      // In a forked child, what other threads of its parent had is no leak of the child's.
      if (config_.on_leak != OnLeak::kAdopt && !depot_.is_inherited()) {
        records_.ReportLeak(name_, live, config_.on_leak);
      }
      AdoptPool(this);
    }
    ReclaimAdoptedPools();
  }

 private:
  static constexpr size_t kAlignment = std::max(alignof(T), alignof(std::max_align_t));

  struct Disposer {
    ObjectPoolCore* core;
    void operator()(T* object) const { Dispose(object, core); }
  };
  struct Memory {
    void operator()(void* memory) const { ::operator delete(memory, std::align_val_t{kAlignment}); }
  };

  static constexpr size_t RoundUp(size_t bytes) {
    return (bytes + kAlignment - 1) / kAlignment * kAlignment;
  }
  // In front of the object: [record] header.
  static constexpr size_t kOffset = RoundUp(sizeof(ObjectHeader));
  static constexpr size_t kRecordedOffset = RoundUp(sizeof(ObjectHeader) + sizeof(ObjectRecord));

  static ObjectHeader* HeaderOf(void* object) { return static_cast<ObjectHeader*>(object) - 1; }
  // Of recorded pools only.
  static ObjectRecord* RecordOf(void* object) {
    return reinterpret_cast<ObjectRecord*>(static_cast<char*>(object) - kRecordedOffset);
  }
  static ObjectPoolCore* CoreOf(ObjectHeader* header) {
    return static_cast<ObjectPoolCore*>(header->pool);
  }

  static PoolConfig Checked(std::string_view name, const PoolConfig& config) {
    BLIXARD_CHECK_GE(config.max_size, 1u) << "object pool \"" << name << "\": max_size";
    BLIXARD_CHECK_LE(config.min_size, config.max_size)
        << "object pool \"" << name
        << "\": min_size exceeds max_size, which is 1,024 unless you set it";
    return config;
  }
  MagazineDepotOptions DepotOptions() {
    // Outside checked builds the fast path records nothing: without magazines there is none.
    const bool fast = kCheckedPools || !is_recorded_;
    return {.name = name_,
            .max_items = std::min<size_t>(MagazineDepotOptions::kUnbounded, config_.max_size),
            .on_exhausted = ChooseOnExhausted(),
            .wait_at_most = config_.wait_at_most,
            .max_idle = MaxIdle(),
            .magazine_items = fast ? Magazine::kCapacity : 0,
            .dispose = &Dispose,
            .context = this};
  }
  OnExhausted ChooseOnExhausted() const {
    const bool is_bounded =
        config_.on_exhausted == OnExhausted::kDefault && config_.max_size.is_set();
    return is_bounded ? OnExhausted::kFail : config_.on_exhausted;
  }
  size_t MaxIdle() const {
    const size_t by_bytes =
        std::min(MagazineDepotOptions::kUnbounded, config_.max_retained_bytes / ObjectBytes());
    const OnExhausted at_limit = ChooseOnExhausted();
    if (at_limit == OnExhausted::kGrow || at_limit == OnExhausted::kDefault) return by_bytes;
    if (at_limit == OnExhausted::kHeap) return std::min<size_t>(by_bytes, config_.max_size);
    // What cannot exceed max_size is not bounded twice: magazines may hold all of it.
    return by_bytes < config_.max_size ? by_bytes : MagazineDepotOptions::kUnbounded;
  }
  size_t ObjectBytes() const {
    return is_recorded_ ? kRecordedOffset + 2 * sizeof(T) : kOffset + sizeof(T);
  }

  T* BuildGranted(const MagazineDepot::Grant& grant, Site site) {
    struct Leave {
      ~Leave() {
        if (depot != nullptr) depot->AbandonBuild();
      }
      MagazineDepot* depot;
    } leave{&depot_};
    if (grant.must_warn) depot_.WarnOfGrowth(site);
    T* object = Build();
    leave.depot = nullptr;
    return object;
  }
  T* Build() {
    std::unique_ptr<void, Memory> memory(
        ::operator new(ObjectBytes(), std::align_val_t{kAlignment}));
    char* place = static_cast<char*>(memory.get()) + (is_recorded_ ? kRecordedOffset : kOffset);
    T* object = construct_(place);
    auto* header = new (HeaderOf(object)) ObjectHeader{.pool = this};
    if (is_recorded_) {
      // A type usually forbids moves because something points into it, such as a registry.
      const bool is_poisoned = config_.poison_idle_objects && std::is_move_constructible_v<T>;
      const bool is_filled = is_poisoned && (kCheckedPools || config_.record_call_sites);
      records_.Add(new (RecordOf(object))
                       ObjectRecord({.pool = this,
                                     .pool_name = name_,
                                     .header = header,
                                     .object = object,
                                     .aside = is_filled ? place + sizeof(T) : nullptr,
                                     .bytes = sizeof(T),
                                     .is_poisoned = is_poisoned}));
    }
    memory.release();
    return object;
  }
  static void Dispose(void* item, void* context) {
    auto* core = static_cast<ObjectPoolCore*>(context);
    T* object = static_cast<T*>(item);
    char* memory = static_cast<char*>(item) - kOffset;
    if (core->is_recorded_) {
      RecordOf(object)->Exhume();
      core->records_.Remove(RecordOf(object));
      memory = static_cast<char*>(item) - kRecordedOffset;
    }
    object->~T();
    Memory{}(memory);
  }

  // False: the policy threw; the object cannot be checked out again.
  static bool Reset(T* object) {
#ifdef __cpp_exceptions
    try {
      Policy::Reset(*object);
    } catch (...) {
      return false;
    }
#else
    Policy::Reset(*object);
#endif
    return true;
  }

  [[gnu::noinline]] static void ReleaseRecordedOrReport(T* object, Magazine* magazine) noexcept {
    ObjectHeader* header = HeaderOf(object);
    if (CoreOf(header)->is_recorded_) return ReleaseWithCare({object, magazine}, 0, nullptr);
    ReportBadRelease(header, object);
  }
  [[gnu::noinline]] static void ReturnElsewhere(T* object, Magazine* magazine) noexcept {
    CoreOf(HeaderOf(object))->Return({object, magazine});
  }
  void Return(Taken taken) {
    const bool from_elsewhere =
        taken.magazine != &nobodys_magazine && taken.magazine != depot_.FindOwnMagazine();
    if (from_elsewhere) {
      depot_.PutFromElsewhere(taken.object);
    } else {
      depot_.Put(taken.object);
    }
  }

  PoolMisuseReport Describe(PoolMisuse misuse, T* object) const {
    if (is_recorded_) return RecordOf(object)->Describe(misuse);
    return {.misuse = misuse, .pool = name_, .object = object};
  }
  [[gnu::noinline]] static void ReportBadRelease(ObjectHeader* header, T* object) {
    const bool detached = header->state.load() == ObjectState::kDetached;
    ReportPoolMisuse(CoreOf(header)->Describe(
        detached ? PoolMisuse::kReleaseOfDetached : PoolMisuse::kDoubleRelease, object));
  }

  const std::string name_;
  const PoolConfig config_;
  const Constructor construct_;
  const bool is_recorded_;
  ObjectRecords records_;
  std::atomic<size_t> references_ = 1;
  MagazineDepot depot_;
  PoolRegistration registration_{this};  // last: see PoolRegistration
};

}  // namespace blixard::memory::internal

#endif  // BLIXARD_MEMORY_OPTIMIZATION_POOLS_OBJECT_POOL_CORE_H_
