// One thread's idle items of one depot, and how a thread finds its own.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_POOLS_MAGAZINE_H_
#define BLIXARD_MEMORY_OPTIMIZATION_POOLS_MAGAZINE_H_

#include <atomic>
#include <cstddef>
#include <cstdint>

#include "memory_optimization/cache_line.h"
#include "memory_optimization/pools/magazine_slots.h"
#include "memory_optimization/threads/this_thread.h"
#include "memory_optimization/threads/tls_model.h"

namespace blixard::memory {

class MagazineDepot;

namespace internal {

// Belongs to its depot, which hands it to one thread after the other: as many exist as threads ever
// used the depot at once.
struct alignas(kCacheLinePairBytes) Magazine {
  static constexpr uint32_t kCapacity = 128;

  // Who may put without the mutex: the owner, or nobody when there is none and while somebody
  // waits for an item to come back. Releases on other threads read it too, so what the owner
  // writes all the time stands apart.
  std::atomic<const void*> thread = nullptr;

  // Under the depot's mutex.
  MagazineDepot* depot = nullptr;     // constant
  Magazine* next_of_depot = nullptr;  // constant: a magazine dies with its depot
  Magazine* next_with_quota = nullptr;
  uint32_t quota = 0;         // items it may hold
  uint64_t earlier_word = 0;  // within MagazineDepot::StealUnlessAllInUse

  // Under lifetime_mutex (thread_magazines.cc): its place in its thread's table; null: no owner.
  Magazine** entry = nullptr;

  alignas(kCacheLinePairBytes) MagazineSlots<void*, kCapacity> slots;
  std::atomic<uint64_t> from_elsewhere = 0;  // items put here that another thread had acquired

  bool IsOfThisThread() const { return thread.load(std::memory_order_relaxed) == ThisThread(); }
};

// Stands for "no magazine" where a null check would cost: empty, full, and of no thread.
extern constinit Magazine nobodys_magazine;

// The magazines of one thread at the numbers of their depots, and nobody's in the places between.
// Only this much is in static thread-local storage, of which all libraries that a running program
// loads share little more than 1 KiB (glibc); the table itself is on the heap and grows.
struct MagazineTable {
  size_t size = 0;
  Magazine** entries = nullptr;
};
BLIXARD_FAST_TLS extern constinit thread_local MagazineTable this_thread_magazines
    BLIXARD_TLS_SYMBOL(this_thread_magazines);

// Where a depot's magazine stands in the table of every thread.
class MagazineKey {
 public:
  explicit MagazineKey(size_t number) : number_(number) {}

  // The calling thread's magazine, or nobody's.
  Magazine* Find() const {
    const MagazineTable& table = BLIXARD_FAST_THREAD_LOCAL(this_thread_magazines);
    if (number_ >= table.size) [[unlikely]]
      return &nobodys_magazine;
    return table.entries[number_];
  }
  size_t number() const { return number_; }

 private:
  size_t number_;
};

// The magazines of the calling thread, and the numbers of all depots. Usable at any time of the
// process; a janitor armed with the first magazine gives them all back at thread exit. Thread-local
// and static objects destroyed after that use their pools without magazines.
class ThreadMagazines {
 public:
  // The lowest that no depot alive has. May throw std::bad_alloc.
  static size_t ClaimNumber();
  // The depot dies: no thread has a magazine of it from now on.
  static void ReleaseNumber(size_t number, Magazine* first_of_depot);

  // Null when the thread is past its janitor, the depot has no magazines, or there is no memory.
  // Never inlined, because it uses thread-local variables directly (this_thread.h).
  [[gnu::noinline]] static Magazine* FindOrRegister(MagazineDepot& depot);

 private:
  static void ArmJanitor();
  static void LeaveAll();
};

}  // namespace internal
}  // namespace blixard::memory

#endif  // BLIXARD_MEMORY_OPTIMIZATION_POOLS_MAGAZINE_H_
