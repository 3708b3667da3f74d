// Fits messages into records.
#ifndef BLIXARD_SCHEDULER_REPLICATED_FORMAT_SHORT_TEXT_H_
#define BLIXARD_SCHEDULER_REPLICATED_FORMAT_SHORT_TEXT_H_

#include <cstddef>
#include <string>

#include "absl/strings/string_view.h"
#include "scheduler/replicated/format/lifecycle_limits.h"

namespace blixard::scheduler {

// Cuts the middle, at UTF-8 boundaries: an error starts with what failed, and ends with the cause.
// `max_bytes` is at least 5.
std::string ShortenText(absl::string_view text, size_t max_bytes = kMaxStatusMessageBytes);

// Cuts the end, if possible before a "; ". A part of a command could name another VM or node.
absl::string_view DropClauses(absl::string_view text, size_t max_bytes);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_FORMAT_SHORT_TEXT_H_
