// Each waiting thread has one bit of a futex, and FUTEX_WAKE_BITSET wakes any set of those bits.
// Threads that share a bit only wake each other in vain.
#include "raft/runtime/replica/wake_up.h"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <bit>
#include <cerrno>
#include <climits>
#include <ctime>
#include <utility>

#include "raft/runtime/replica/deadline.h"

namespace blixard::raft {
namespace {

constexpr uint32_t kBitsPerFutex = 32;
constexpr uint32_t kFutexes = 64;

// A futex counts its wake-ups, so that one which precedes the sleep is not lost.
std::array<std::atomic<uint32_t>, kFutexes> futexes;

struct DeferredWakeUps {
  int bursts = 0;
  uint64_t futexes = 0;  // a bit for each that has `bits`
  std::array<uint32_t, kFutexes> bits = {};
};
thread_local DeferredWakeUps deferred_wake_ups;

uint32_t FutexOf(uint32_t slot) { return slot / kBitsPerFutex % kFutexes; }
uint32_t BitOf(uint32_t slot) { return uint32_t{1} << (slot % kBitsPerFutex); }

void WakeDeferred(DeferredWakeUps& deferred) {
  for (; deferred.futexes != 0; deferred.futexes &= deferred.futexes - 1) {
    const int index = std::countr_zero(deferred.futexes);
    ++futexes[index];
    syscall(SYS_futex, &futexes[index], FUTEX_WAKE_BITSET_PRIVATE, INT_MAX, nullptr, nullptr,
            std::exchange(deferred.bits[index], 0));
  }
}

}  // namespace

WakeUp::Burst::Burst() { ++deferred_wake_ups.bursts; }

WakeUp::Burst::~Burst() {
  if (--deferred_wake_ups.bursts == 0) WakeDeferred(deferred_wake_ups);
}

void WakeUp::Prepare() {
  static std::atomic<uint32_t> threads = 0;
  thread_local const uint32_t own_slot = threads++;
  slot_ = own_slot;
  is_signaled_.store(false, std::memory_order_relaxed);
}

bool WakeUp::Wait(absl::Duration limit) const {
  // A timer would cost a fifth of the sleep.
  const bool has_limit = limit != absl::InfiniteDuration();
  timespec end = {};  // on CLOCK_MONOTONIC
  if (has_limit) end = absl::ToTimespec(absl::FromChrono(DeadlineAfter(limit).time_since_epoch()));
  std::atomic<uint32_t>& futex = futexes[FutexOf(slot_)];
  for (uint32_t seen = futex; !is_signaled_; seen = futex) {
    if (syscall(SYS_futex, &futex, FUTEX_WAIT_BITSET_PRIVATE, seen, has_limit ? &end : nullptr,
                nullptr, BitOf(slot_)) != 0 &&
        errno != EAGAIN && errno != EINTR)
      return is_signaled_;
  }
  return true;
}

void WakeUp::Signal() {
  DeferredWakeUps& deferred = deferred_wake_ups;
  deferred.futexes |= uint64_t{1} << FutexOf(slot_);
  deferred.bits[FutexOf(slot_)] |= BitOf(slot_);
  is_signaled_ = true;
  if (deferred.bursts == 0) WakeDeferred(deferred);
}

}  // namespace blixard::raft
