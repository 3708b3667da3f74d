// Lets a caller sleep until a replica has answered it. A wake-up costs more than an apply, so the
// callers of one entry share their system calls.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_WAKE_UP_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_WAKE_UP_H_

#include <atomic>
#include <cstdint>

#include "absl/time/time.h"

namespace blixard::raft {

// A signal for one thread. Does not allocate.
class WakeUp {
 public:
  // While one lives, the threads that this thread signals are woken only at its end. It must not
  // wait for them. Bursts nest.
  class Burst {
   public:
    Burst();
    ~Burst();

    Burst(const Burst&) = delete;
    Burst& operator=(const Burst&) = delete;
  };

  // Clears the signal. The thread that will wait calls it, before another one may call Signal.
  void Prepare();
  // Returns whether the signal came within `limit`.
  bool Wait(absl::Duration limit) const;
  // Any thread. The waiter may destroy the object before this returns.
  void Signal();

 private:
  uint32_t slot_ = 0;
  std::atomic<bool> is_signaled_ = false;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_WAKE_UP_H_
