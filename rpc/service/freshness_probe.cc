#include "rpc/service/freshness_probe.h"

namespace blixard::rpc {

FreshnessProbe::Freshness FreshnessProbe::Poll(Clock::time_point now) {
  constexpr auto kReadInterval = std::chrono::seconds(1);
  std::unique_lock lock(mutex_);
  if (!is_reading_ && now >= read_at_ + kReadInterval) {
    is_reading_ = true;
    read_at_ = now;
    waiting_since_ = waiting_since_.value_or(now);
    lock.unlock();  // the read may end inline
    const bool is_accepted = read_({.listener = this}).ok();
    lock.lock();
    if (!is_accepted) is_reading_ = false;
  }
  freshness_.is_waiting = waiting_since_.has_value();
  freshness_.is_cut_off = now - waiting_since_.value_or(now) >= timeout_;
  return freshness_;
}

void FreshnessProbe::OnReadEnd(uint64_t /*token*/, raft::ReadEnd end, raft::LogIndex index) {
  const std::lock_guard lock(mutex_);
  is_reading_ = false;
  if (end != raft::ReadEnd::kReady) return;
  waiting_since_.reset();
  freshness_ = {.committed = index, .confirmed_at = read_at_};
}

}  // namespace blixard::rpc
