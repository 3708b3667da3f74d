#include "tests/rpc/service/timer_hold.h"

#include <dlfcn.h>
#include <pthread.h>

#include <atomic>
#include <cerrno>
#include <ctime>

#include "absl/time/time.h"

namespace {

constexpr absl::Duration kMinHeldWait = absl::Milliseconds(250);
constexpr absl::Duration kPollInterval = absl::Milliseconds(20);
// A notification that races with a timeout is lost, so the delay must end by itself.
constexpr absl::Duration kMaxDelay = absl::Seconds(30);

std::atomic<int> holds = 0;

absl::Duration ReadClock(clockid_t clock) {
  timespec now{};
  clock_gettime(clock, &now);
  return absl::DurationFromTimespec(now);
}

}  // namespace

extern "C" int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                                      clockid_t clock, const timespec* deadline) {
  using Wait = int (*)(pthread_cond_t*, pthread_mutex_t*, clockid_t, const timespec*);
  static const auto wait = reinterpret_cast<Wait>(dlsym(RTLD_NEXT, "pthread_cond_clockwait"));
  const absl::Duration due = absl::DurationFromTimespec(*deadline);
  const bool is_long = due - ReadClock(clock) >= kMinHeldWait;
  int result = wait(condition, mutex, clock, deadline);
  while (result == ETIMEDOUT && is_long && holds > 0 && ReadClock(clock) < due + kMaxDelay) {
    const timespec next = absl::ToTimespec(ReadClock(clock) + kPollInterval);
    result = wait(condition, mutex, clock, &next);
  }
  return result;
}

namespace blixard::rpc {

TimerHold::TimerHold() { ++holds; }
TimerHold::~TimerHold() { --holds; }

}  // namespace blixard::rpc
