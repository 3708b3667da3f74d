// Counts finished calls by their status code.
#ifndef BLIXARD_RPC_SERVER_CALL_COUNTS_H_
#define BLIXARD_RPC_SERVER_CALL_COUNTS_H_

#include <grpcpp/support/status.h>

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace blixard::rpc {

struct CallCount {
  std::string method;  // e.g. "blixard.v1.Placement/GetVm", or "unknown"
  absl::StatusCode code = absl::StatusCode::kOk;
  uint64_t count = 0;
};

// What a follower has sent to the leader.
struct ForwardingCounts {
  uint64_t single_calls = 0;
  uint64_t batched_calls = 0;
  uint64_t batches = 0;
};

// The calls of one method. Thread-safe and lock-free.
class CallCounter {
 public:
  // Does not allocate.
  void Count(grpc::StatusCode code) {
    const auto index = static_cast<size_t>(code);
    counts_[index < counts_.size() ? index : size_t{grpc::StatusCode::UNKNOWN}].fetch_add(
        1, std::memory_order_relaxed);
  }

  // Omits the codes that have not occurred.
  void AppendTo(std::vector<CallCount>& all, absl::string_view method) const {
    for (size_t code = 0; code < counts_.size(); ++code) {
      const uint64_t count = counts_[code].load(std::memory_order_relaxed);
      if (count > 0)
        all.push_back({std::string(method), static_cast<absl::StatusCode>(code), count});
    }
  }

 private:
  std::array<std::atomic<uint64_t>, grpc::StatusCode::UNAUTHENTICATED + 1> counts_{};
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_CALL_COUNTS_H_
