// Limits the audit records of denied calls, which callers can cause without credentials.
#ifndef BLIXARD_RPC_SERVICE_DENIAL_SAMPLER_H_
#define BLIXARD_RPC_SERVICE_DENIAL_SAMPLER_H_

#include <chrono>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>

#include "absl/container/flat_hash_map.h"

namespace blixard::rpc {

// Samples the first denials of each minute. The limit per host keeps one flood from hiding the
// denials of other hosts. Thread-safe.
class DenialSampler {
 public:
  using Time = std::chrono::steady_clock::time_point;

  static constexpr std::chrono::minutes kWindow{1};
  static constexpr uint32_t kMaxPerHost = 60;
  static constexpr uint32_t kMaxTotal = 600;

  // Returns nullopt to suppress the denial. Otherwise returns how many denials of all hosts were
  // suppressed since the previous sampled one.
  std::optional<uint64_t> Sample(const std::string& host, Time now);

 private:
  std::mutex mutex_;
  // Guarded by mutex_.
  Time window_end_ = Time::min();
  absl::flat_hash_map<std::string, uint32_t> sampled_by_host_;  // at most kMaxTotal entries
  uint32_t sampled_ = 0;
  uint64_t suppressed_ = 0;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_DENIAL_SAMPLER_H_
