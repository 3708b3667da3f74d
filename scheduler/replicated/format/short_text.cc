#include "scheduler/replicated/format/short_text.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace blixard::scheduler {

std::string ShortenText(absl::string_view text, size_t max_bytes) {
  constexpr absl::string_view kGap = " ... ";
  if (text.size() <= max_bytes) return std::string(text);
  const auto is_continuation = [&](size_t at) { return (text[at] & 0xC0) == 0x80; };
  const size_t kept = max_bytes - kGap.size();
  size_t begin = kept / 3;
  size_t end = text.size() - (kept - begin);
  while (begin > 0 && is_continuation(begin)) --begin;
  while (end < text.size() && is_continuation(end)) ++end;
  return absl::StrCat(text.substr(0, begin), kGap, text.substr(end));
}

absl::string_view DropClauses(absl::string_view text, size_t max_bytes) {
  if (text.size() <= max_bytes) return text;
  return text.substr(0, std::min(text.rfind("; ", max_bytes), max_bytes));
}

}  // namespace blixard::scheduler
