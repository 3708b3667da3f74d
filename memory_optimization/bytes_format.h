// Formatting without temporaries: text goes straight into the pooled block of a BytesMut.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_BYTES_FORMAT_H_
#define BLIXARD_MEMORY_OPTIMIZATION_BYTES_FORMAT_H_

#include <fmt/format.h>

#include "absl/status/status.h"
#include "memory_optimization/bytes_mut.h"

namespace blixard::memory {
namespace internal {

absl::Status FormatTo(BytesMut& out, fmt::string_view format, fmt::format_args args);

}  // namespace internal

// Appends as fmt::format_to does: FormatTo(line, "{} of {}\n", done, all). The text is formatted
// once when there is room for it, twice when not. Errors as BytesMut::Reserve, and `out` is as it
// was.
template <class... Args>
absl::Status FormatTo(BytesMut& out, fmt::format_string<Args...> format, const Args&... args) {
  return internal::FormatTo(out, format, fmt::make_format_args(args...));
}

}  // namespace blixard::memory

#endif  // BLIXARD_MEMORY_OPTIMIZATION_BYTES_FORMAT_H_
