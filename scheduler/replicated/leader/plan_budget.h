// Limits the time spent planning one entry, so that no request can stall the leader.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LEADER_PLAN_BUDGET_H_
#define BLIXARD_SCHEDULER_REPLICATED_LEADER_PLAN_BUDGET_H_

#include <atomic>
#include <chrono>
#include <utility>

#include "raft/runtime/log_clock.h"

namespace blixard::scheduler {

// Used by the planning thread, except for Cancel.
class PlanBudget {
 public:
  // Without a clock, or with a limit of zero, only Cancel exhausts the budget.
  PlanBudget(raft::LogClock::Source clock, std::chrono::nanoseconds limit)
      : clock_(limit.count() > 0 ? std::move(clock) : nullptr), limit_(limit) {}

  void BeginEntry() {
    if (clock_) begun_ = clock_();
  }

  // An entry takes further requests only early on, so that each has nearly the whole limit.
  bool AdmitsRequest() const { return !HasUsed(limit_ / 20); }
  bool IsExhausted() const { return HasUsed(limit_); }

  // Exhausts the budget of every entry until Resume. Thread-safe.
  void Cancel() { cancelled_.store(true, std::memory_order_relaxed); }
  void Resume() { cancelled_.store(false, std::memory_order_relaxed); }

 private:
  bool HasUsed(std::chrono::nanoseconds time) const {
    return cancelled_.load(std::memory_order_relaxed) || (clock_ && clock_() - begun_ >= time);
  }

  const raft::LogClock::Source clock_;
  const std::chrono::nanoseconds limit_;
  raft::LogClock::TimePoint begun_;
  std::atomic<bool> cancelled_{false};
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_LEADER_PLAN_BUDGET_H_
