// The engine under every pool: where idle items wait. Each thread keeps a small magazine of items
// it alone uses (magazine_slots.h); magazines are filled from and emptied into one depot behind a
// mutex, half a magazine at a time (Bonwick, "Magazines and Vmem", 2001).
//
// Last in, first out on every level, so that the warmest item is checked out first. Items idle in
// other threads' magazines are not lost: at the bound they are stolen back, so a caller is refused
// only when `max_items` are really in use.
//
// A magazine's quota grows on demand, and all quotas together are at most half of `max_idle`. When
// no quota is free, or `max_items` exist, the depot reclaims the quota and the items of an idle
// thread, and ignores it until it comes back. So a thread locks on every call only while more than
// `max_idle` / 2 threads are active.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_POOLS_MAGAZINE_DEPOT_H_
#define BLIXARD_MEMORY_OPTIMIZATION_POOLS_MAGAZINE_DEPOT_H_

#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <mutex>
#include <string_view>
#include <vector>

#include "memory_optimization/cache_line.h"
#include "memory_optimization/pool_config.h"
#include "memory_optimization/pools/call_site.h"
#include "memory_optimization/pools/magazine.h"
#include "memory_optimization/pools/pool_seal.h"
#include "memory_optimization/threads/held_over_fork.h"

namespace blixard::memory {

struct MagazineDepotOptions {
  static constexpr size_t kUnbounded =
      std::numeric_limits<size_t>::max() / 2;  // sums stay in range

  std::string_view name = {};                     // for messages; not owned
  size_t max_items = kUnbounded;                  // items that may exist at once
  OnExhausted on_exhausted = OnExhausted::kFail;  // kDefault: grows unless sealed
  std::chrono::nanoseconds wait_at_most = {};     // OnExhausted::kWait
  size_t max_idle = kUnbounded;  // idle items kept, magazines included; at least half is used
  size_t magazine_items = internal::Magazine::kCapacity;  // per thread; 0: every call locks
  void (*dispose)(void* item,
                  void* context) = nullptr;  // destroys an idle item; takes no lock of ours
  void* context = nullptr;
};

// Thread-safe. Must outlive its items: the owner checks Stats().live before destroying it. The last
// calls of other threads must have happened before the destructor. Whatever operator new throws
// passes through, and nothing has changed then.
class MagazineDepot {
 public:
  using Magazine = internal::Magazine;

  // Exactly one of three: an item; leave to build one (it is counted from here on); nothing.
  struct Grant {
    void* item = nullptr;
    bool may_build = false;
    bool must_warn = false;  // the first build beyond `max_items` under OnExhausted::kDefault

    bool is_empty() const { return item == nullptr && !may_build; }
  };

  explicit MagazineDepot(const MagazineDepotOptions& options);
  ~MagazineDepot();  // disposes of the idle items
  MagazineDepot(const MagazineDepot&) = delete;
  MagazineDepot& operator=(const MagazineDepot&) = delete;

  Grant Take(CallSite site = CallSite::current()) {
    Magazine* own = FindOwnMagazine();
    if (void* item = own->slots.TryTake(); item != nullptr) [[likely]]
      return {.item = item};
    return TakeFromDepot(site);
  }
  void Put(void* item) {
    Magazine* own = FindOwnMagazine();
    if (own->IsOfThisThread() && own->slots.TryPut(item)) [[likely]]
      return;
    PutIntoDepot(item);
  }

  // The parts of Take and Put, for owners that carry the magazine with the item.
  // The calling thread's, or internal::nobodys_magazine.
  Magazine* FindOwnMagazine() const { return key_.Find(); }
  const internal::MagazineKey& key() const { return key_; }
  Grant TakeFromDepot(CallSite site);
  void PutIntoDepot(void* item);
  // Of an item that another thread acquired.
  void PutFromElsewhere(void* item) {
    Magazine* own = FindOwnMagazine();
    if (!own->IsOfThisThread()) [[unlikely]] {
      from_elsewhere_.fetch_add(1, std::memory_order_relaxed);
      return PutIntoDepot(item);
    }
    own->from_elsewhere.store(own->from_elsewhere.load(std::memory_order_relaxed) + 1,
                              std::memory_order_relaxed);
    if (!own->slots.TryPut(item)) [[unlikely]]
      PutIntoDepot(item);
  }

  // For Grant::must_warn. Not part of the grant, because a log sink may use the pool.
  void WarnOfGrowth(CallSite site) const;
  // Returns leave to build that was not used; counts as a refusal.
  void RefuseBuild();
  // The same after the item's constructor or its memory failed; counts as nothing.
  void AbandonBuild();
  // Adds an item nobody asked for. False, and the item is still the caller's: `limit` items exist.
  bool AddIdle(void* item, size_t limit);
  // Disposes of an item that is out, in place of putting it back.
  void Discard(void* item);
  // Disposes of up to `max_items` idle items wherever they wait, as long as more than `min_items`
  // exist; returns how many.
  size_t Shrink(size_t max_items, size_t min_items = 0);
  // Disposes of idle items until only `min_items` exist; returns how many.
  size_t Trim(size_t min_items);

  // Keeps this many idle items beyond `max_idle`. Disposes of those beyond a lower number.
  void SetExtraIdle(size_t items);
  // Disposes of one item that only that allowance keeps. False: there is none.
  bool ShrinkExtra() { return DisposeAbove(0); }

  // From now on, until Seal(false), leave to build aborts naming the call site. Nothing could
  // replace an idle item then, so none is disposed of, whatever the limits say.
  void Seal(bool sealed) { seal_.Set(sealed); }
  // For items built without leave (AddIdle).
  void CheckMayGrow(CallSite site) const { seal_.CheckMayGrow(options_.name, site); }

  // Counts only; bytes are the owner's business.
  PoolStats Stats() const;
  size_t CountItems() const;  // in existence

  // Whether items may be out that never come back: in a forked child, with threads of its parent.
  bool is_inherited() const { return held_.is_inherited(); }

  bool has_magazines() const { return options_.magazine_items > 0 && options_.max_idle >= 2; }

 private:
  friend class internal::ThreadMagazines;
  using Slots = decltype(Magazine::slots);

  // Called by ThreadMagazines, under its lock. Null: no memory.
  Magazine* Register();
  void Unregister(Magazine* magazine);

  bool DisposeAbove(size_t extra_idle);
  std::unique_lock<std::mutex> Lock() const;
  // Below: mutex_ is held; `own` is the calling thread's magazine, settled, or null.
  bool MayExceedMaxItems() const;
  Grant TryGrant(Magazine* own, CallSite site);
  Grant Wait(std::unique_lock<std::mutex>& lock, CallSite site);
  // `returning`: the item on its way in, if any; must not be there already.
  void* SettleOwn(Magazine* own, const void* returning = nullptr);
  void Widen(Magazine& own);
  void ReclaimQuotas(const Magazine& own);
  void RevokeQuota(Magazine*& link);
  size_t FreeQuota() const { return options_.max_idle / 2 - reserved_; }
  size_t DepotRoom() const;
  void ReserveIdle(size_t items);
  void PushIdle(void* item) { idle_.push_back(item); }  // into room that ReserveIdle made
  void PushColdest(Slots& slots, uint32_t count);
  void* PopIdle();
  uint64_t ComputePeak() const;
  void NotePeak() { peak_ = ComputePeak(); }
  void* TakeIdle(Magazine* own);
  void Refill(Magazine& own);
  bool Keep(void* item, Magazine* own);
  Grant GrantBuild(CallSite site);
  bool StealFromOthers(const Magazine* own, size_t max_items);
  void StealUnlessAllInUse(const Magazine* own, size_t max_items);
  uint64_t SumWords() const;
  void DivertPuts();

  // In a forked child: the other threads are gone.
  void ForgetOtherThreads();

  const MagazineDepotOptions options_;
  const internal::MagazineKey key_;
  PoolSeal seal_;

  // Every release reads what is above; what visits of the depot write stands apart. Padding and not
  // alignas, which would bind whoever holds a depot.
  [[maybe_unused]] std::array<char, kCacheLinePairBytes> apart_;

  mutable std::mutex mutex_;
  std::condition_variable returned_;
  std::vector<void*> idle_;         // the depot: a stack
  Magazine* magazines_ = nullptr;   // every one ever made, owned
  Magazine* with_quota_ = nullptr;  // only these can hold items
  int visits_ = 0;                  // since the last ReclaimQuotas
  size_t items_ = 0;                // in existence: live, in magazines, in the depot
  size_t reserved_ = 0;             // sum of the magazines' quotas
  size_t extra_idle_ = 0;
  size_t waiters_ = 0;  // OnExhausted::kWait
  uint64_t peak_ = 0;
  uint64_t taken_ = 0;  // under the mutex
  uint64_t built_ = 0;  // leave to build for callers
  uint64_t exhausted_ = 0;
  uint64_t grown_ = 0;
  uint64_t dropped_ = 0;
  std::atomic<uint64_t> from_elsewhere_ = 0;

  const internal::HeldOverFork held_{
      mutex_,
      {.repair = [](void* depot) { static_cast<MagazineDepot*>(depot)->ForgetOtherThreads(); },
       .owner = this}};
};

}  // namespace blixard::memory

#endif  // BLIXARD_MEMORY_OPTIMIZATION_POOLS_MAGAZINE_DEPOT_H_
