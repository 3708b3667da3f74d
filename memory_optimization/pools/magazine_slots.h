// The lock-free part of the pools: one thread's idle items, taken and put back with plain loads and
// stores, from which other threads may steal. No read-modify-write, no fence on the owner's side.
//
// The items form a stack. One word holds its height and the number of takes, so a take and a put
// each store that word once.
//
// Stealing. The owner's taking side is half of Dekker's protocol: store the lower height, then look
// at `shut_`. A thief holds the depot's mutex, stores `shut_`, issues the process-wide barrier that
// pairs with the owner's missing fence, then reads the height. After the barrier every take of the
// owner sees `shut_`, so what the thief reads is either the state before the one attempted take or
// after it. The attempt learns which in Settle(), under the mutex: the thief took the items below
// `stolen_`, and the attempted take of item i counts unless i < stolen_.
//
// Puts need no look: while shut they write only at or above the height that the thief read. The
// slots stay shut until the owner settles, so a stale reading is never mistaken for a fresh one,
// and until then thieves may come again for what was put meanwhile, without another barrier.
//
// Closing takes the capacity away too, by the same protocol: a put stores `putting_`, then looks at
// `capacity_`. After the barrier, the thief sees any put that may still succeed. If there is none,
// the slots stay empty until the owner settles.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_POOLS_MAGAZINE_SLOTS_H_
#define BLIXARD_MEMORY_OPTIMIZATION_POOLS_MAGAZINE_SLOTS_H_

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "memory_optimization/threads/atomics.h"

namespace blixard::memory::internal {

// What the protocol rests on, in one place, so that a test can weaken one part and see it fail.
template <class Atomics>
struct MagazineSlotsOrders {
  static constexpr std::memory_order kPublish = std::memory_order_release;  // a put
  static constexpr std::memory_order kObserve = std::memory_order_acquire;  // a thief's reading
  // Also publishes what lies below: a thief may read the count from the attempted take itself.
  static constexpr std::memory_order kTake = Atomics::kAnnounce == std::memory_order_seq_cst
                                                 ? std::memory_order_seq_cst
                                                 : std::memory_order_release;
  static constexpr bool kBarrier = true;        // the thief's barrier
  static constexpr bool kLookAfterTake = true;  // the owner's look at `shut_`
  static constexpr bool kSettle = true;         // an attempted take learns what the thief did
};

// `Item` is a pointer type. One thread at a time is the owner; Owner calls are for it alone.
// Settled calls hold the depot's mutex; the owner's also come after its Settle(). Thief calls hold
// the mutex.
template <class Item, uint32_t kSlots, class Atomics = MachineAtomics,
          class Orders = MagazineSlotsOrders<Atomics>>
class MagazineSlots {
 public:
  // Owner. Null: nothing here, or shut; then Settle().
  Item TryTake() {
    const uint64_t word = word_.load(std::memory_order_relaxed);
    const uint32_t height = HeightOf(word);
    if (height <= lowest()) [[unlikely]] {
      if (height == 0) return nullptr;
      lowest_.store(height - 1, std::memory_order_relaxed);
    }
    word_.store(word + kOneTake - 1, Orders::kTake);
    if (IsShut()) [[unlikely]] {
      has_attempted_ = true;
      return nullptr;
    }
    Item item = items_[height];
    if (item == nullptr) __builtin_unreachable();  // spares the caller a test
    return item;
  }

  // Owner. False: no room, or the item is on top already; then Settle().
  [[gnu::always_inline]] bool TryPut(Item item) {
    const uint64_t word = word_.load(std::memory_order_relaxed);
    const size_t height = HeightOf(word);
    putting_.store(word + 1, Orders::kTake);  // also publishes the previous put
    Atomics::CompilerFence();
    if (height >= capacity_.load(Atomics::kLook) || items_[height] == item) [[unlikely]]
      return false;
    items_[height + 1] = item;
    word_.store(word + 1, Orders::kPublish);
    return true;
  }

  // Owner, holding the mutex, first thing on every slow path. Squares the books with what thieves
  // took and opens the slots again. Returns the item of the attempted take if that take counts.
  Item Settle() {
    putting_.store(0, std::memory_order_relaxed);
    if (shut_.load(std::memory_order_relaxed) == 0 && !has_attempted_) return nullptr;
    const uint32_t stolen = Orders::kSettle ? std::exchange(stolen_, 0) : 0;
    Item item = nullptr;
    if (std::exchange(has_attempted_, false)) {
      if (stacked() >= stolen) {
        item = items_[stacked() + 1];
      } else {
        Change(-kOneTake);
      }
    }
    DropColdest(std::min(stolen, stacked()));
    shut_.store(0, std::memory_order_relaxed);
    return item;
  }

  // Thief. False: this kernel has no such barrier.
  bool Shut() {
    if (stolen_ > 0) return true;
    shut_.store(1, Atomics::kAnnounce);
    return !Orders::kBarrier || Atomics::BarrierOnEveryThread();
  }

  // Thief. Like Shut(), but the caller issues the barrier, which may serve many magazines.
  void ShutWithoutBarrier() { shut_.store(1, Atomics::kAnnounce); }

  // Thief, after Shut(). Calls `take` with up to half of the items (rounded up, at most
  // `max_items`), the coldest first. Returns how many.
  //
  // `earlier` is a word() that was read after the barrier. Any take since then is only attempted,
  // so the last item is stolen from that too. A result of 0 then means empty ever since `earlier`.
  template <class Take>
  uint32_t Steal(size_t max_items, Take take, std::optional<uint64_t> earlier = std::nullopt) {
    const uint64_t word = word_.load(Orders::kObserve);
    const bool is_last_attempted = earlier.value_or(word) != word && HeightOf(word) == stolen_;
    const uint32_t left = is_last_attempted ? 1 : Unstolen(HeightOf(word));
    const auto wanted = static_cast<uint32_t>(std::min<size_t>((left + 1) / 2, max_items));
    for (uint32_t i = 1; i <= wanted; ++i) take(static_cast<Item>(items_[stolen_ + i]));
    stolen_ = stolen_ + wanted;
    if (left - wanted < lowest()) lowest_.store(left - wanted, std::memory_order_relaxed);
    return wanted;
  }

  // Thief. The caller issues the barrier, which may serve many magazines.
  void Close() {
    capacity_.store(0, Atomics::kAnnounce);
    shut_.store(1, Atomics::kAnnounce);
  }
  // Thief, after that barrier. Calls `take` with every item. False: not closed, or a put is in
  // flight.
  template <class Take>
  bool TryDrain(Take take) {
    if (capacity_.load(std::memory_order_relaxed) != 0) return false;
    const uint64_t putting = putting_.load(Atomics::kLook);
    if (putting == word_.load(std::memory_order_relaxed) + 1) return false;
    while (idle() > 0) Steal(kSlots, take);
    return true;
  }
  // Thief. Whether the owner has neither taken nor put since the previous call.
  bool HasRested() {
    const uint64_t word = word_.load(std::memory_order_relaxed);
    return std::exchange(rested_at_, word) == word;
  }

  // Settled. Sets how many items may be stacked, at most kSlots.
  void SetCapacity(uint32_t capacity) { capacity_.store(capacity, std::memory_order_relaxed); }

  // Settled: plain stack operations.
  uint32_t stacked() const { return HeightOf(word_.load(std::memory_order_relaxed)); }
  Item top() const { return items_[stacked()]; }  // null if empty
  void Push(Item item) { PushAll(&item, 1); }
  // Pushes items[0] to items[count - 1], the last on top.
  void PushAll(const Item* items, uint32_t count) {
    const uint32_t height = stacked();
    for (uint32_t i = 0; i < count; ++i) items_[height + 1 + i] = items[i];
    Change(count);
  }
  Item Pop() {
    Item item = top();
    if (item != nullptr) Change(-1);
    return item;
  }
  // Calls `append(first, last)` with the `count` coldest, coldest first, and forgets them.
  template <class Append>
  void TakeColdest(uint32_t count, Append append) {
    append(items_.begin() + 1, items_.begin() + 1 + count);
    DropColdest(count);
  }
  // The stack as it is becomes the yardstick of lowest().
  void MarkLowest() { lowest_.store(stacked(), std::memory_order_relaxed); }

  // Holding the mutex, any thread; readings that may be out by the owner's operation under way.
  uint32_t idle() const { return Unstolen(stacked()); }
  // Grows with each take and put of the owner.
  uint64_t word() const { return word_.load(Orders::kObserve); }
  // Fewest items stacked since MarkLowest.
  uint32_t lowest() const { return lowest_.load(std::memory_order_relaxed); }
  // Takes that succeeded here, ever.
  uint64_t taken() const { return word_.load(std::memory_order_relaxed) / kOneTake; }

 private:
  static constexpr int64_t kOneTake = 256;
  static_assert(kSlots < kOneTake);
  static uint32_t HeightOf(uint64_t word) { return static_cast<uint32_t>(word % kOneTake); }

  bool IsShut() const {
    Atomics::CompilerFence();
    return Orders::kLookAfterTake && shut_.load(Atomics::kLook) != 0;
  }
  uint32_t Unstolen(uint32_t height) const { return height > stolen_ ? height - stolen_ : 0; }

  // Settled, so the mutex publishes the change.
  void Change(int64_t amount) {
    word_.store(word_.load(std::memory_order_relaxed) + static_cast<uint64_t>(amount),
                std::memory_order_relaxed);
  }
  void DropColdest(uint32_t dropped) {
    if (dropped == 0) return;
    for (uint32_t i = dropped + 1, height = stacked(); i <= height; ++i) {
      items_[i - dropped] = static_cast<Item>(items_[i]);
    }
    Change(-int64_t{dropped});
  }

  // Words of their own: a load next to a byte just stored waits for the store (3 ns a round
  // measured).
  typename Atomics::template Atomic<uint64_t> word_{0};  // takes * kOneTake + height
  typename Atomics::template Atomic<uint64_t> shut_{0};
  typename Atomics::template Atomic<uint64_t> putting_{0};  // `word_` after the latest put
  typename Atomics::template Atomic<uint32_t> capacity_{0};
  typename Atomics::template Atomic<uint32_t> lowest_{0};
  bool has_attempted_ = false;  // the owner's
  // Under the mutex: what thieves took since the slots were shut.
  typename Atomics::template Plain<uint32_t> stolen_{0};
  uint64_t rested_at_ = 0;  // likewise
  // The stack begins at 1. The null below it is the top of an empty stack.
  std::array<typename Atomics::template Plain<Item>, kSlots + 1> items_{};
};

}  // namespace blixard::memory::internal

#endif  // BLIXARD_MEMORY_OPTIMIZATION_POOLS_MAGAZINE_SLOTS_H_
