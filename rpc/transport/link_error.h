// The latest connection error of a peer link, and the rate limit for logging it.
#ifndef BLIXARD_RPC_TRANSPORT_LINK_ERROR_H_
#define BLIXARD_RPC_TRANSPORT_LINK_ERROR_H_

#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace blixard::rpc {

// Not thread-safe.
class LinkError {
 public:
  static constexpr size_t kMaxBytes = 512;
  static constexpr size_t kMaxLogsPerMinute = 4;

  // Returns whether to log the error. A link retries ten times a second, so each distinct error is
  // logged once a minute.
  bool Set(absl::string_view error, std::chrono::steady_clock::time_point now);
  void Clear() { text_.clear(); }

  // Truncated and reduced to printable ASCII, since it may quote the peer. Empty if there is none.
  const std::string& text() const { return text_; }

 private:
  std::string text_;
  std::vector<std::string> logged_;  // in the current minute
  std::chrono::steady_clock::time_point minute_end_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_TRANSPORT_LINK_ERROR_H_
