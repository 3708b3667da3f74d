// How a reader keeps an entry alive without a lock or a shared write, and how the evictor finds
// out: hazard pointers (Michael, "Hazard Pointers: Safe Memory Reclamation for Lock-Free Objects",
// 2004).
//
// A cell of the table names an entry; a pin slot belongs to one thread and names the entry that a
// guard of it holds. The reader announces in its slot, then looks at the cell again. The evictor
// takes the entry out of the cell, then looks at the slots. All four accesses are sequentially
// consistent, so the reader sees the change or the evictor sees the slot.
//
// The evictor looks only at the slots of listed readers. It unlists one by the same protocol, with
// the reader's `is_listed` in place of the cell.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_CACHE_ARC_CACHE_PIN_PROTOCOL_H_
#define BLIXARD_MEMORY_OPTIMIZATION_CACHE_ARC_CACHE_PIN_PROTOCOL_H_

#include <atomic>
#include <cstdint>

#include "memory_optimization/threads/atomics.h"

namespace blixard::memory::internal {

// Tests weaken these one by one.
struct PinOrders {
  // A slot may have been emptied by another thread than its owner, who must have seen the end of
  // that pin before it takes the slot again.
  static constexpr std::memory_order kFindSlot = std::memory_order_acquire;
  static constexpr std::memory_order kAnnounce = std::memory_order_seq_cst;
  static constexpr std::memory_order kHide = std::memory_order_seq_cst;
  static constexpr std::memory_order kLook = std::memory_order_seq_cst;
  static constexpr std::memory_order kUnpin = std::memory_order_release;
  static constexpr std::memory_order kPublish = std::memory_order_release;
  static constexpr bool kLooksAgain = true;      // the reader, after its announcement
  static constexpr bool kLooksAtListing = true;  // likewise
};

// Stateless. All words are Atomics::Atomic<uint64_t>; 0 is "empty" in cells and in slots.
template <class Atomics = MachineAtomics, class Orders = PinOrders>
struct PinProtocol {
  using Word = typename Atomics::template Atomic<uint64_t>;

  // Owner of the slot. True stays true until the owner itself pins with it.
  static bool IsEmpty(const Word& slot) { return slot.load(Orders::kFindSlot) == 0; }

  // Reader, owner of the empty `slot`: `cell` was just seen to hold `seen`, which names what `pin`
  // names. True: that entry stays until Unpin. False: the cell changed or the reader is not listed;
  // the slot is empty again.
  static bool TryPin(Word& slot, const Word& is_listed, const Word& cell, uint64_t seen,
                     uint64_t pin) {
    slot.store(pin, Orders::kAnnounce);
    if ((!Orders::kLooksAgain || cell.load(Orders::kLook) == seen) &&
        (!Orders::kLooksAtListing || is_listed.load(Orders::kLook) != 0)) [[likely]] {
      return true;
    }
    Unpin(slot);
    return false;
  }

  // Whoever holds the guard, on any thread.
  static void Unpin(Word& slot) { slot.store(0, Orders::kUnpin); }

  // Writers, one at a time (the cache's mutex). Publish makes a complete entry visible; Hide puts
  // anything into the cell that no reader takes for the entry.
  static void Publish(Word& cell, uint64_t value) { cell.store(value, Orders::kPublish); }
  static void Hide(Word& cell, uint64_t value) { cell.store(value, Orders::kHide); }

  // Evictor: a hidden entry is free of lock-free pins once no slot shows it.
  static uint64_t Look(const Word& slot) { return slot.load(Orders::kLook); }

  // Writers.
  static void List(Word& is_listed) { is_listed.store(1, std::memory_order_relaxed); }
  // `has_pins` looks at the reader's slots. False: the reader stays listed.
  static bool TryUnlist(Word& is_listed, auto has_pins) {
    Hide(is_listed, 0);
    if (!has_pins()) return true;
    List(is_listed);
    return false;
  }
};

}  // namespace blixard::memory::internal

#endif  // BLIXARD_MEMORY_OPTIMIZATION_CACHE_ARC_CACHE_PIN_PROTOCOL_H_
