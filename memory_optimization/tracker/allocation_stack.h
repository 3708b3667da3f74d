// Return addresses of the calling thread. The compiler runtime's unwinder, which C++ exceptions use
// too, finds them in the unwind tables, so no code needs frame pointers. A function without such a
// table ends the stack. Called from inside malloc.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_TRACKER_ALLOCATION_STACK_H_
#define BLIXARD_MEMORY_OPTIMIZATION_TRACKER_ALLOCATION_STACK_H_

#include <cstdint>

namespace blixard::memory::internal {

// Remembers the unwinder's steps on one thread, because a step costs over 1,000 instructions.
//
// A return address and the stack slot that holds it identify a call at one stack position. They
// determine the slot of the next return address, so a known stack is read slot by slot. Only alloca
// and over-aligned locals can move that slot. The old slot then holds no known call, and the
// unwinder runs again; or it still holds an earlier caller, which is reported instead. Only x86-64
// keeps every return address where the unwinder's results locate it. Elsewhere, most stacks are
// unwound every time.
//
// Zero-filled memory is an empty cache. Not thread-safe.
class UnwindCache {
 public:
  using Slot = const uintptr_t*;
  struct Step {
    Slot slot;  // null: unused
    uintptr_t address;
    Slot next;  // null: the outermost frame
  };

  // Returns null if the step is unknown.
  const Step* Find(Slot slot, uintptr_t address) {
    const Step& step = Probe(slot, address);
    return step.slot != nullptr ? &step : nullptr;
  }
  // Empties the cache when it is three quarters full.
  void Add(const Step& step);

 private:
  static constexpr int kIndexBits = 14;
  static constexpr uint32_t kSteps = 1 << kIndexBits;

  Step& Probe(Slot slot, uintptr_t address) {
    const uint64_t hash = (reinterpret_cast<uintptr_t>(slot) << 20 ^ address) * 0x9e3779b97f4a7c15;
    for (uint64_t index = hash >> (64 - kIndexBits);; index = (index + 1) % kSteps) {
      Step& step = steps_[index];
      if ((step.slot == slot && step.address == address) || step.slot == nullptr) return step;
    }
  }

  uint32_t size_;
  Step steps_[kSteps];
};

// Writes the return addresses from `frame` on, innermost first, and returns their number, from 1 to
// `capacity`. `frame` is the __builtin_frame_address(0) of a running function. `cache` may be null.
int CaptureStack(const void* frame, uintptr_t* addresses, int capacity,
                 UnwindCache* cache = nullptr);

}  // namespace blixard::memory::internal

#endif  // BLIXARD_MEMORY_OPTIMIZATION_TRACKER_ALLOCATION_STACK_H_
