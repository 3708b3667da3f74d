#include "bench/service/unary_load.h"

#include <algorithm>

#include "absl/status/status.h"

namespace blixard::bench {

absl::StatusOr<Measured> UnaryLoad::Run(int outstanding, std::chrono::milliseconds time) {
  const Clock::time_point begin = Clock::now();
  {
    const std::lock_guard lock(mutex_);
    latencies_us_.clear();
    end_ = begin + time;
    under_way_ = outstanding;
  }
  for (int i = 0; i < outstanding; ++i) Next();
  std::unique_lock lock(mutex_);
  ended_.wait(lock, [this] { return under_way_ == 0; });
  const std::chrono::duration<double> taken = Clock::now() - begin;
  if (!failure_.ok()) {
    return absl::Status(static_cast<absl::StatusCode>(failure_.error_code()),
                        failure_.error_message());
  }
  const auto p99 =
      latencies_us_.begin() + static_cast<std::ptrdiff_t>(latencies_us_.size() * 99 / 100);
  std::nth_element(latencies_us_.begin(), p99, latencies_us_.end());
  const auto calls = static_cast<double>(latencies_us_.size());
  return Measured{.calls = calls, .calls_per_second = calls / taken.count(), .p99_us = *p99};
}

void UnaryLoad::Next() {
  uint64_t number = 0;
  {
    const std::lock_guard lock(mutex_);
    number = ++calls_;
  }
  start_(number, [this, begin = Clock::now()](const grpc::Status& status) { End(begin, status); });
}

void UnaryLoad::End(Clock::time_point begin, const grpc::Status& status) {
  const Clock::time_point now = Clock::now();
  {
    const std::lock_guard lock(mutex_);
    latencies_us_.push_back(std::chrono::duration<double, std::micro>(now - begin).count());
    if (failure_.ok()) failure_ = status;
    if (now >= end_ || !failure_.ok()) {
      if (--under_way_ == 0) ended_.notify_all();
      return;
    }
  }
  Next();
}

}  // namespace blixard::bench
