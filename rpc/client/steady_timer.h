// Does things at moments of the monotonic clock. gRPC's alarms and deadlines do not: their thread
// sleeps until a moment of the wall clock, and whoever sets that back by an hour makes it sleep an
// hour longer.
#ifndef BLIXARD_RPC_CLIENT_STEADY_TIMER_H_
#define BLIXARD_RPC_CLIENT_STEADY_TIMER_H_

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <stop_token>
#include <utility>

#include "absl/time/time.h"

namespace blixard::rpc {

using SteadyTime = std::chrono::steady_clock::time_point;

// So long from now; a year for whatever is longer.
SteadyTime After(absl::Duration time);

// What is left until `when`; negative once it is over.
absl::Duration TimeUntil(SteadyTime when);

void SleepUnlessStopped(absl::Duration time, const std::stop_token& stop);

// Thread-safe. One thread, from the first Set on, does one thing after the other.
class SteadyTimer {
 public:
  // The process's; it lasts as long.
  static SteadyTimer& Shared();

  using Ticket = std::pair<SteadyTime, uint64_t>;
  // `act` must not block; it may set and forget.
  Ticket Set(SteadyTime when, std::function<void()> act);

  // It will not begin any more; if it has begun, it goes on.
  void Forget(const Ticket& ticket);

 private:
  SteadyTimer() = default;
  void Run();

  std::mutex mutex_;
  std::condition_variable changed_;
  // All below guarded by mutex_.
  std::map<Ticket, std::function<void()>> waiting_;
  uint64_t set_ = 0;  // so far: tells those of one moment apart
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLIENT_STEADY_TIMER_H_
