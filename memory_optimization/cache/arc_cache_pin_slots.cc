#include "memory_optimization/cache/arc_cache_pin_slots.h"

#include <bit>
#include <new>

namespace blixard::memory::internal {

[[gnu::used]] BLIXARD_FAST_TLS constinit thread_local PinBlock* this_thread_pin_block = nullptr;

namespace {

constinit std::atomic<PinBlock*> first_block = nullptr;
constinit std::atomic<uint32_t> next_number = PinBlock::kFirstGroup;
constinit thread_local bool this_thread_has_left = false;

// Gives the block to the next thread that asks. Slots of guards that are still out stay taken.
struct Janitor {
  ~Janitor() {
    PinBlock* block = this_thread_pin_block;
    this_thread_has_left = true;
    this_thread_pin_block = nullptr;
    if (block != nullptr) block->owned.store(false, std::memory_order_release);
  }
  bool armed = false;
};

PinBlock* Adopt() {
  for (PinBlock* block = first_block.load(std::memory_order_acquire); block != nullptr;
       block = block->next) {
    bool owned = false;
    if (!block->owned.load(std::memory_order_relaxed) &&
        block->owned.compare_exchange_strong(owned, true, std::memory_order_acquire)) {
      return block;
    }
  }
  return nullptr;
}

PinBlock* Create() {
  PinBlock* block = new (std::nothrow) PinBlock;
  if (block == nullptr) return nullptr;
  const uint32_t number = next_number.fetch_add(1, std::memory_order_relaxed);
  block->group = std::bit_width(number / PinBlock::kFirstGroup) - 1;
  block->place_in_group = number - std::bit_floor(number);
  while (!first_block.compare_exchange_weak(block->next, block, std::memory_order_acq_rel)) {
  }
  return block;
}

}  // namespace

PinWord* PinBlock::SearchEmptySlot() {
  for (uint32_t candidate = 0; candidate < kSlots; ++candidate) {
    if (!PinProtocol<>::IsEmpty(slots[candidate])) continue;
    if (candidate >= used_slots) used_slots = candidate + 1;
    last_used = candidate;
    return &slots[candidate];
  }
  return nullptr;
}

PinBlock* FindOrAdoptPinBlock() {
  if (this_thread_pin_block != nullptr || this_thread_has_left) return this_thread_pin_block;
  thread_local Janitor janitor;
  janitor.armed = true;
  PinBlock* block = Adopt();
  this_thread_pin_block = block != nullptr ? block : Create();
  return this_thread_pin_block;
}

}  // namespace blixard::memory::internal
