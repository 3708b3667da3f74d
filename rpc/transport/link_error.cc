#include "rpc/transport/link_error.h"

#include <algorithm>

#include "absl/strings/ascii.h"

namespace blixard::rpc {

bool LinkError::Set(absl::string_view error, std::chrono::steady_clock::time_point now) {
  text_.assign(error.data(), std::min(error.size(), kMaxBytes));
  std::ranges::replace_if(text_, [](char byte) { return !absl::ascii_isprint(byte); }, '?');
  if (now >= minute_end_) {
    logged_.clear();
    minute_end_ = now + std::chrono::minutes(1);
  }
  if (logged_.size() == kMaxLogsPerMinute || std::ranges::contains(logged_, text_)) return false;
  logged_.push_back(text_);
  return true;
}

}  // namespace blixard::rpc
