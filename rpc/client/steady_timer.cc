#include "rpc/client/steady_timer.h"

#include <algorithm>
#include <thread>

namespace blixard::rpc {

SteadyTime After(absl::Duration time) {
  constexpr absl::Duration kYear = absl::Hours(24 * 365);
  return std::chrono::steady_clock::now() + absl::ToChronoNanoseconds(std::min(time, kYear));
}

absl::Duration TimeUntil(SteadyTime when) {
  return absl::FromChrono(when - std::chrono::steady_clock::now());
}

void SleepUnlessStopped(absl::Duration time, const std::stop_token& stop) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait_until(lock, stop, After(time), [] { return false; });
}

SteadyTimer& SteadyTimer::Shared() {
  static SteadyTimer* const timer = [] {
    auto* const made = new SteadyTimer;
    std::thread([made] { made->Run(); }).detach();
    return made;
  }();
  return *timer;
}

SteadyTimer::Ticket SteadyTimer::Set(SteadyTime when, std::function<void()> act) {
  const std::lock_guard lock(mutex_);
  const Ticket ticket{when, ++set_};
  const auto added = waiting_.emplace(ticket, std::move(act)).first;
  if (added == waiting_.begin()) changed_.notify_one();
  return ticket;
}

void SteadyTimer::Forget(const Ticket& ticket) {
  const std::lock_guard lock(mutex_);
  waiting_.erase(ticket);
}

void SteadyTimer::Run() {
  std::unique_lock lock(mutex_);
  while (true) {
    if (waiting_.empty()) {
      changed_.wait(lock);
      continue;
    }
    const auto next = waiting_.begin();
    const SteadyTime when = next->first.first;
    if (std::chrono::steady_clock::now() < when) {
      changed_.wait_until(lock, when);
      continue;
    }
    std::function<void()> act = std::move(next->second);
    waiting_.erase(next);
    lock.unlock();
    act();
    act = nullptr;  // what it held may forget something else as it goes
    lock.lock();
  }
}

}  // namespace blixard::rpc
