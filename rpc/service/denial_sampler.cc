#include "rpc/service/denial_sampler.h"

#include <utility>

namespace blixard::rpc {

std::optional<uint64_t> DenialSampler::Sample(const std::string& host, Time now) {
  const std::lock_guard lock(mutex_);
  if (now >= window_end_) {
    window_end_ = now + kWindow;
    sampled_by_host_.clear();
    sampled_ = 0;
  }
  if (sampled_ == kMaxTotal || sampled_by_host_[host] == kMaxPerHost) {
    ++suppressed_;
    return std::nullopt;
  }
  ++sampled_;
  ++sampled_by_host_[host];
  return std::exchange(suppressed_, 0);
}

}  // namespace blixard::rpc
