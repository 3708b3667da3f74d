// The pin slots of every thread. One block per running thread for all caches of the process; blocks
// are never freed but handed to the next thread, so a guard may be released anywhere and at any
// time, even after the thread that took it has ended.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_CACHE_ARC_CACHE_PIN_SLOTS_H_
#define BLIXARD_MEMORY_OPTIMIZATION_CACHE_ARC_CACHE_PIN_SLOTS_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "memory_optimization/cache/arc_cache_pin_protocol.h"
#include "memory_optimization/threads/this_thread.h"
#include "memory_optimization/threads/tls_model.h"

namespace blixard::memory::internal {

using PinWord = PinProtocol<>::Word;

// What a slot holds: the entry's address, which fits 48 bits, below the number of its cache. The
// number lets a cache find its own guards without touching what a slot points to.
inline constexpr int kEntryBits = 48;
inline constexpr uint64_t kEntryMask = (uint64_t{1} << kEntryBits) - 1;

struct alignas(64) PinBlock {
  // Guards one thread can hold at once by slots alone; more are counted in the entries.
  static constexpr size_t kSlots = 32;
  static constexpr uint32_t kFirstGroup = 16;

  PinBlock* next = nullptr;  // constant once published
  // Later slots were never used, so an eviction usually reads one cache line per thread. Raised
  // before the announcement, and as sequentially consistent.
  std::atomic<uint32_t> used_slots = 1;
  uint32_t last_used = 0;  // owner only
  // Blocks are numbered in the order of creation, and the numbers cut into groups: of kFirstGroup,
  // then twice as many each. So what is kept per block elsewhere grows without moving. Constant.
  uint32_t group = 0;
  uint32_t place_in_group = 0;
  std::atomic<bool> owned = true;
  std::array<PinWord, kSlots> slots = {};

  // Owner only. The slot to use now, or null if it is taken: then search for another. A slot once
  // seen empty stays so until its owner takes it.
  PinWord* EmptySlot() {
    PinWord* slot = &slots[last_used];
    return PinProtocol<>::IsEmpty(*slot) ? slot : nullptr;
  }
  // Owner only. Makes an empty slot the one to use now. Null: every slot is taken.
  PinWord* SearchEmptySlot();
};

// The calling thread's block, or null before its first visit and after its end has begun.
BLIXARD_FAST_TLS extern constinit thread_local PinBlock* this_thread_pin_block
    BLIXARD_TLS_SYMBOL(this_thread_pin_block);
inline PinBlock* FindPinBlock() { return BLIXARD_FAST_THREAD_LOCAL(this_thread_pin_block); }

// Makes or adopts the calling thread's block. Null: no memory, or the thread is ending. O(threads).
// Never inlined, because it uses thread-local variables directly (this_thread.h).
[[gnu::noinline]] PinBlock* FindOrAdoptPinBlock();

}  // namespace blixard::memory::internal

#endif  // BLIXARD_MEMORY_OPTIMIZATION_CACHE_ARC_CACHE_PIN_SLOTS_H_
