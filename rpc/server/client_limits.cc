#include "rpc/server/client_limits.h"

#include <algorithm>

#include "absl/hash/hash.h"

namespace blixard::rpc {
namespace {

double SecondsBetween(std::chrono::steady_clock::time_point from,
                      std::chrono::steady_clock::time_point to) {
  return std::chrono::duration<double>(to - from).count();
}

}  // namespace

void ClientLimits::Change(const ClientLimit& limit) {
  const std::lock_guard lock(mutex_);
  limit_ = limit;
}

ClientLimits::Decision ClientLimits::Admit(absl::string_view client, Place& place, Cost cost) {
  constexpr absl::Duration kUntilOneEnds = absl::Milliseconds(100);
  const uint64_t number = absl::Hash<absl::string_view>()(client);
  const std::lock_guard lock(mutex_);
  const auto [entry, is_new] = clients_.try_emplace(number);
  Client& known = entry->second;
  if (known.calls >= limit_.calls) return {Answer::kTooMany, kUntilOneEnds, limit_};
  if (limit_.calls_per_second > 0 && cost == Cost::kNewCall) {
    const double rate = limit_.calls_per_second;
    const auto now = clock_();
    const double earned = is_new ? rate : SecondsBetween(known.counted_at, now) * rate;
    known.credit = std::min(rate, known.credit + earned);
    known.counted_at = now;
    if (known.credit < 1) {
      return {Answer::kTooFast, absl::Seconds((1 - known.credit) / rate), limit_};
    }
    known.credit -= 1;
  }
  ++known.calls;
  place.limits_ = this;
  place.client_ = number;
  if (clients_.size() >= forget_at_) ForgetIdle();
  return {.limit = limit_};
}

void ClientLimits::Place::Leave() {
  if (limits_ != nullptr) limits_->Leave(client_);
}

void ClientLimits::Leave(uint64_t client) {
  const std::lock_guard lock(mutex_);
  --clients_.find(client)->second.calls;
}

// One that would be known anew as it is.
bool ClientLimits::IsIdle(const Client& client) const {
  const double rate = limit_.calls_per_second;
  return client.calls == 0 &&
         client.credit + SecondsBetween(client.counted_at, clock_()) * rate >= rate;
}

void ClientLimits::ForgetIdle() {
  for (auto client = clients_.begin(); client != clients_.end();) {
    const auto here = client++;
    if (IsIdle(here->second)) clients_.erase(here);
  }
  forget_at_ = std::max<size_t>(1024, 2 * clients_.size());
}

size_t ClientLimits::known_clients() const {
  const std::lock_guard lock(mutex_);
  return clients_.size();
}

}  // namespace blixard::rpc
