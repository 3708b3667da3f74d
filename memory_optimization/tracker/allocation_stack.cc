#include "memory_optimization/tracker/allocation_stack.h"

#include <link.h>
#include <pthread.h>
#include <sched.h>
#include <unwind.h>

#include <atomic>
#include <cstring>

#include "memory_optimization/tracker/allocation_threads.h"

namespace blixard::memory::internal {
namespace {

using Slot = UnwindCache::Slot;

// A slot may be part of another object by now.
[[gnu::no_sanitize_address]] uintptr_t ReadSlot(Slot slot) { return *slot; }

struct Unwinding {
  Slot first;  // frames below it are the tracker's own
  uintptr_t* addresses;
  int capacity;
  UnwindCache* cache;
  int depth = 0;
  Slot previous = nullptr;  // holds addresses[depth - 1]; null if that is stored elsewhere

  void Link(Slot next) const {
    if (previous == nullptr) return;
    cache->Add({.slot = previous, .address = addresses[depth - 1], .next = next});
  }
};

_Unwind_Reason_Code TakeFrame(_Unwind_Context* context, void* argument) {
  Unwinding& unwinding = *static_cast<Unwinding*>(argument);
  const uintptr_t address = _Unwind_GetIP(context);
  // A call pushes its return address just below the canonical frame address.
  const Slot slot = reinterpret_cast<Slot>(_Unwind_GetCFA(context)) - 1;
  if (address == 0 || (unwinding.depth == 0 && slot < unwinding.first)) return _URC_NO_REASON;
  const bool cacheable = unwinding.cache != nullptr && ReadSlot(slot) == address;
  if (cacheable) unwinding.Link(slot);
  if (unwinding.depth == unwinding.capacity) {
    unwinding.previous = nullptr;
    return _URC_END_OF_STACK;
  }
  unwinding.previous = cacheable ? slot : nullptr;
  unwinding.addresses[unwinding.depth++] = address;
  return _URC_NO_REASON;
}

// libgcc calls malloc under the lock of its unwinder, for tables that a JIT compiler registered.
bool IsInLibgcc([[maybe_unused]] uintptr_t address) {
#ifdef DLFO_STRUCT_HAS_EH_DBASE  // glibc 2.35; dladdr would take the loader's lock
  dl_find_object object;
  return _dl_find_object(reinterpret_cast<void*>(address), &object) == 0 &&
         std::strstr(object.dlfo_link_map->l_name, "libgcc_s.so") != nullptr;
#else
  return false;
#endif
}

// A libgcc that was built for an older glibc unwinds under a lock of the loader, which would stay
// locked in a child. So a fork waits for the unwinders, and no new one starts meanwhile.
std::atomic<int> unwinders = 0;
std::atomic<int> pending_forks = 0;

void AwaitUnwinders() {
  ++pending_forks;
  while (unwinders > (this_thread.unwinding ? 1 : 0)) sched_yield();
}

void ResumeUnwindingInChild() {
  unwinders = this_thread.unwinding ? 1 : 0;
  pending_forks = 0;
}

[[gnu::constructor(101)]] void WatchForks() {
  pthread_atfork(AwaitUnwinders, [] { --pending_forks; }, ResumeUnwindingInChild);
}

[[gnu::noinline]] int Unwind(Slot first, uintptr_t* addresses, int capacity, UnwindCache* cache) {
  addresses[0] = *first;
  if (this_thread.unwinding || IsInLibgcc(*first)) return 1;
  Unwinding unwinding = {
      .first = first, .addresses = addresses, .capacity = capacity, .cache = cache};
  this_thread.unwinding = true;
  ++unwinders;
  if (pending_forks == 0) _Unwind_Backtrace(TakeFrame, &unwinding);
  --unwinders;
  this_thread.unwinding = false;
  unwinding.Link(nullptr);
  return unwinding.depth == 0 ? 1 : unwinding.depth;
}

}  // namespace

void UnwindCache::Add(const Step& step) {
  if (size_ == kSteps / 4 * 3) std::memset(this, 0, sizeof(*this));
  Step& place = Probe(step.slot, step.address);
  if (place.slot == nullptr) ++size_;
  place = step;
}

int CaptureStack(const void* frame, uintptr_t* addresses, int capacity, UnwindCache* cache) {
  const Slot first = static_cast<Slot>(frame) + 1;  // above the saved frame pointer
  if (cache == nullptr) return Unwind(first, addresses, capacity, nullptr);
  int depth = 0;
  for (Slot slot = first; slot != nullptr && depth < capacity; ++depth) {
    addresses[depth] = ReadSlot(slot);
    const UnwindCache::Step* const step = cache->Find(slot, addresses[depth]);
    if (step == nullptr) return Unwind(first, addresses, capacity, cache);
    slot = step->next;
  }
  return depth;
}

}  // namespace blixard::memory::internal
